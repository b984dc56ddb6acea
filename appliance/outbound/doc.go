// Package outbound prepares HTTP clients for the networks of companies (ADR 189). It handles three faults:
//
//   - A firewall loses its state, and silently drops the packets of open connections. See [Configure].
//   - One of a host's addresses is dead. See [Dial].
//   - The proxy fails, or its variable is invalid. See [Proxies] and [ProxyError].
//
// It knows neither TLS settings, nor which hosts a client may contact.
package outbound
