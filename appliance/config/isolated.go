package config

import "errors"

// ErrIsolated is the reason why a node with [Config.Isolated] does not contact a server.
var ErrIsolated = errors.New("this registry runs with --isolated, so it contacts no other server")

// isolationConflicts returns the settings by which an isolated node would contact others, or write to their backups.
// They are probably those of the original registry.
func (c Config) isolationConflicts() (found []Conflict) {
	if !c.Isolated {
		return nil
	}
	for _, s := range []struct {
		key string
		set bool
	}{
		{"join", c.Join != ""},
		{"peers", len(c.Peers.Addresses) > 0},
		{"tls", c.TLS == TLSACME},
		{"oidc-issuer", c.OIDC.Issuer != ""},
		{"oidc-issuer-files", len(c.OIDC.IssuerFiles) > 0},
		{"kubeconfig", c.Kubeconfig != ""},
		{"storage", c.Storage.Kind != StorageLocal},
		{"backup-dir", c.Backup.Dir != ""},
	} {
		if s.set {
			found = append(found, Conflict{
				[]string{s.key, "isolated"},
				"an isolated registry uses only its data directory; remove " + s.key + ", or set SKERRY_CONFIG=/dev/null",
			})
		}
	}
	return found
}
