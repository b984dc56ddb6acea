package resource_test

import (
	"slices"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestListsOfRegistriesHoldForAllSpellings(t *testing.T) {
	for _, c := range []struct {
		entry, repository string
		covers            bool
	}{
		{"quay.io", "Quay.io/team/app", true},
		{"Quay.io", "quay.io./team/app", true},
		{"quay.io", "quay.io:5000/team/app", true},
		{"quay.io/team", "quay.io:443/team/app", true},
		{"quay.io:443", "quay.io/team/app", true},
		{"quay.io:443", "quay.io:5000/team/app", false},
		{"lab.test:5000", "lab.test:05000/app", true},
		{"*.Example", "a.example./app", true},
		{"192.0.2.1", "[::ffff:c000:201]/app", true},
		{"docker.io/library", "Index.docker.io/nginx", true},
		{"docker.io/nginx", "index.docker.io/library/nginx", true},
		{"docker.io/nginx", "index.docker.io/nginx/ingress", true},
		{"docker.io/nginx", "index.docker.io/library/redis", false},
	} {
		read := func(list string) resource.Sources {
			s, err := resource.ReadSources([]byte(`{"spec": {"registrySources": {"` + list + `": ["` + c.entry + `"]}}}`))
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		blocked, allowed := read("blockedRegistries").Block(c.repository), !read("allowedRegistries").Block(c.repository)
		insecure := read("insecureRegistries").Insecure(c.repository)
		if blocked != c.covers || allowed != c.covers || insecure != c.covers {
			t.Errorf("%+v: blocked %t, allowed %t, insecure %t", c, blocked, allowed, insecure)
		}
	}
}

func TestUsersImportByAllSpellings(t *testing.T) {
	s, err := resource.ReadSources([]byte(
		`{"spec": {"allowedRegistriesForImport": [{"domainName": "Quay.io:443"}, {"domainName": "lab*"}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	for repository, want := range map[string]bool{
		"quay.io/app": true, "QUAY.io:443/app": true, "quay.io:5000/app": false, "Lab.test/app": true,
		"lab/app": false, // an image of Docker Hub
	} {
		if got := s.MayImport(repository); got != want {
			t.Errorf("%s: %t, want %t", repository, got, want)
		}
	}
}

func TestMirrorSetsHoldForAllSpellings(t *testing.T) {
	m, err := resource.ReadMirrors([]byte(`{"spec": {"imageDigestMirrors": [{"source": "Quay.io/team",
		"mirrors": ["lab.test/team"], "mirrorSourcePolicy": "NeverContactSource"}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"quay.io/team/app", "QUAY.io.:443/team/app"} {
		if got := m.Of(name, false); !slices.Equal(got, []string{"lab.test/team/app"}) {
			t.Errorf("%s is looked for in %q", name, got)
		}
	}
}

func TestThePort80IsNoWayPastABlock(t *testing.T) {
	s, err := resource.ReadSources([]byte(`{"spec": {"registrySources": {"insecureRegistries": ["*.test"],
		"blockedRegistries": ["p.test/team", "q.test:80", "tls.example:80"]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for repository, want := range map[string]bool{
		"p.test:80/team/app": true, "q.test/app": true, "p.test:80/other": false, "q.test:81/app": false,
		"tls.example/app": false,
	} {
		if got := s.Block(repository); got != want {
			t.Errorf("%s is blocked: %t, want %t", repository, got, want)
		}
	}
}
