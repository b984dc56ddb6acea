package naming_test

import (
	"testing"

	"skerry.dev/skerry/appliance/oci/naming"
)

func TestEachHostHasItsOwnCAKey(t *testing.T) {
	keys := map[string]string{
		"r.example": "r.example", "r.example:5000": "r.example..5000",
		"[fd00::2]:5000": "ipv6_fd00__2..5000", "[fd00::2:5000]": "ipv6_fd00__2_5000",
	}
	for host, key := range keys {
		if got := naming.CAKey(host); got != key {
			t.Errorf("%s has the key %s, want %s", host, got, key)
		}
		for other := range keys {
			if got := naming.IsCAKeyOf(key, other); got != (other == host) {
				t.Errorf("%s is the key of %s: %t", key, other, got)
			}
		}
	}
}
