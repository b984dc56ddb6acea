// Package server controls which requests the registry accepts. It applies the limits of the Config object, reads the
// addresses that trusted proxies report, refuses changes that other web sites ask for, and refuses new requests when
// the node stops. It also answers the probes, and keeps the listening sockets while the node reopens.
//
// The packages registry and api handle the accepted requests.
package server
