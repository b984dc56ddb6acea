package config_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/config"
)

func TestSettingsForTLSThatCannotWorkAreConflicts(t *testing.T) {
	for words, change := range map[string]func(*config.Config){
		"only for tls acme":     func(c *config.Config) { c.TLS, c.ACME.Profile = config.TLSSelf, "short" },
		"both acme-eab-id":      func(c *config.Config) { c.ACME.EABID = "id" },
		"both acme-dns-server":  func(c *config.Config) { c.ACME.DNSServer = "ns.example" },
		"either DNS-01":         func(c *config.Config) { c.ACME.DNSServer, c.ACMEHTTP = "ns.example", ":80" },
		"expected at most":      func(c *config.Config) { c.ACME.DNSWait = time.Hour },
		"expected p256":         func(c *config.Config) { c.ACME.KeyType = "rsa" },
		"must start with https": func(c *config.Config) { c.ACMEDirectory = "ca.example" },
		"prove a wildcard":      func(c *config.Config) { c.Names = []string{"*.example"} },
		"set acme-addresses":    func(c *config.Config) { c.Names = []string{"[fd00::1]"} },
		"read client CA":        func(c *config.Config) { c.ClientCA = t.TempDir() },
	} {
		c := config.Defaults()
		c.TLS, c.Names = config.TLSACME, []string{"registry.example"}
		change(&c)
		if got := fmt.Sprint(c.Conflicts(), c.TLSFileConflicts()); !strings.Contains(got, words) {
			t.Errorf("%s, want %q", got, words)
		}
	}
}
