package remote_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

func TestANameIsCleanedWhereItIsRead(t *testing.T) {
	for name, want := range map[string]string{
		"Quay.io./team/app": "quay.io/team/app", "LocalHost/app": "localhost/app", "lab.test:05000/app": "lab.test:5000/app",
		"Registry-1.docker.io:443/nginx": "index.docker.io/library/nginx", "lab.test:443/app": "lab.test:443/app",
		"[2001:DB8:0::1]:5000/app": "[2001:db8::1]:5000/app", "lab./app": "lab:443/app",
	} {
		if got, err := remote.Parse(name); got != want || err != nil {
			t.Errorf("%s is read as %q, %v; want %s", name, got, err, want)
		}
	}
}

func TestANameThatLeadsElsewhereIsNotAsked(t *testing.T) {
	c, err := remote.New(remote.Config{Name: "test", Transport: func(host string, _, _ bool) (http.RoundTripper, error) {
		t.Errorf("%s is asked", host)
		return nil, errors.ErrUnsupported
	}})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"up.test//team/app", "up.test/x/../team/app", "up.test/./team/app", "up.test/team/app/", "ｕp.test/team/app",
	} {
		if _, err := c.Resolve(t.Context(), remote.Repository{Name: name}, "1"); err == nil {
			t.Errorf("%s is resolved", name)
		}
	}
}

func TestImagesUnderAnotherSpellingAreFound(t *testing.T) {
	for host, want := range map[string][]string{
		"quay.io": {"quay.io"}, "Lab.test:443": {"lab.test-443", "lab.test"},
		"lab.test:05000": {"lab.test-5000", "lab.test-05000"},
	} {
		if got := remote.Places(host); !slices.Equal(got, want) {
			t.Errorf("the places of %s are %q, want %q", host, got, want)
		}
	}
}

func TestLoginsFitAllSpellings(t *testing.T) {
	for _, c := range []struct {
		entry, host string
		fits        bool
	}{
		{"Quay.io", "quay.io", true},
		{"https://quay.io:443/v2/", "quay.io", true},
		{"quay.io", "quay.io:443", true},
		{"*.Lab.test", "a.lab.test:443", true},
		{"*.docker.io", "index.docker.io", true},
		{"[2001:db8:0::1]:5000", "[2001:db8::1]:5000", true},
		{"quay.io", "quay.io:5000", false},
		{"lab.*:443", "lab.test:5000", false},
	} {
		text := `{"auths": {"` + c.entry + `": {"username": "u", "password": "p"}}}`
		k, err := remote.ReadKeyring(map[string][]byte{".dockerconfigjson": []byte(text)})
		if got := len(k.Of(c.host, "app")) > 0; got != c.fits || err != nil {
			t.Errorf("a login for %s fits %s: %t, %v", c.entry, c.host, got, err)
		}
	}
}

func TestAPlaceLeadsBackToItsPort(t *testing.T) {
	for place, want := range map[string]string{
		"my-vendor.test-7001": "my-vendor.test:7001", "10.0.0.1-443": "10.0.0.1:443", "nexus-8082": "nexus:8082",
		"localhost-1234": "localhost:1234", "release-2024": "", "team-1": "", "eu-1.test": "", "a.test-70000": "",
		"a_b-5000": "", "a--5000": "", "quay.io": "", "pr-5123": "", "build-8214": "", "ticket-31877": "",
	} {
		if got := remote.HostWithPort(place); got != want {
			t.Errorf("%s stands for %q, want %q", place, got, want)
		}
	}
}
