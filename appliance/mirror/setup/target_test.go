package setup_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/mirror/setup"
)

func TestAnAddressGivesTheNameAndTheScheme(t *testing.T) {
	for given, want := range map[[2]string]setup.Target{
		{"r.example"}:                 {Name: "r.example"},
		{"https://r.example:5000/v2"}: {Name: "r.example-5000", Registry: "r.example:5000"},
		{"HTTP://r.example/"}:         {Name: "r.example", Registry: "r.example", Plain: true},
		{"near", "http://[::1]:5000"}: {Name: "near", Registry: "[::1]:5000", Plain: true},
	} {
		if got, err := setup.ParseTarget(given[0], given[1]); got != want || err != nil {
			t.Errorf("%q: %+v, %v; want %+v", given, got, err, want)
		}
	}
	for _, name := range []string{"ftp://r.example", "http://", "r.example/team", "[::1]:5000", "ann:hunter2@r.example"} {
		if _, err := setup.ParseTarget(name, ""); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want an error without a password", name, err)
		}
	}
}

func TestANexusAddressComesWithWhatToDo(t *testing.T) {
	for _, given := range [][2]string{
		{"https://n.example/repository/images/"}, {"near", "n.example/nexus3/repository/images/v2"},
	} {
		_, err := setup.ParseTarget(given[0], given[1])
		if err == nil || !strings.HasSuffix(err.Error(), "upstream create n.example, and begin image names with images/") {
			t.Errorf("%q: %v", given, err)
		}
	}
}
