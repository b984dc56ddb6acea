package tls

import (
	"strings"
	"testing"
)

func TestFullHostNamesComeFromFiles(t *testing.T) {
	for name, c := range map[string]struct{ host, hosts, resolver, want string }{
		"Debian":           {"n1", "127.0.0.1 localhost\n127.0.1.1\tn1.plant.test n1\n", "search b.test", "n1.plant.test"},
		"short name first": {"N1", "10.0.0.1 n1 N1.Plant.Test. quay.io # n1.old.test\r\n", "", "n1.plant.test"},
		"canonical name":   {"n1", "10.0.0.1 rack7.plant.test n1", "", "rack7.plant.test"},
		"full host name":   {"n1.plant.test", "10.0.0.1 n1.plant.test n1", "search b.test", "n1"},
		"loopback":         {"n1", "127.0.0.1 localhost.localdomain localhost n1", "", ""},
		"another machine":  {"n1", "10.0.0.2 n1.ship.test\n#10.0.0.1 n1.old.test n1", "", ""},
		"only in DNS":      {"n1", "127.0.1.1 n1", "domain old.test\nsearch a.test b.test.", "n1.a.test n1.b.test"},
		"no search domain": {"n1", "", "search .", ""},
		"invalid names":    {"n1", "10.0.0.1 *.test n1 n1..test n1.büro", "", ""},
	} {
		if got := strings.Join(fullHostNames(c.host, c.hosts, c.resolver), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
