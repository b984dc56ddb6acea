// Package mirror is the wing that gets images from other registries over the network. It has no code of its own.
//
//	cache     serves repositories of upstreams, keeps what was pulled, and evicts it
//	importer  copies images from upstreams, on demand and on a schedule
//	setup     creates an upstream with its credentials and its CA, after a connection test
//	delta     transfers a layer as its difference from an older one, between two Skerry registries
//
// README.md has the rules for outages and slow links.
package mirror
