// Package setup creates an upstream with its credentials, its CA and plain HTTP, after a connection test.
//
// These settings are in three objects that all upstreams share, as in OpenShift: the pull secret, the ConfigMap of
// trusted CAs, and image.config. A [Setup] changes only the entries of one registry. It validates all objects before it
// stores the first. It stores a registry's first Upstream last, so an interrupted request can be repeated. It records
// the entries that it has stored, and removes them with the registry's last upstream (ADR 293).
package setup
