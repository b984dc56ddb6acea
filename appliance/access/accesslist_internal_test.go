package access

import (
	"fmt"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

func TestTheListOfAccessNamesWhatItCannotEnumerate(t *testing.T) {
	o, _ := departureWorld(t)
	issuer, err := auth.NewOIDC(auth.OIDCConfig{Issuer: "https://issuer.invalid", Audience: "skerry", Name: "firm"})
	if err != nil {
		t.Fatal(err)
	}
	o.access.oidc, o.access.Settings.ClientCA = auth.Issuers{issuer}, "ca.crt"
	o.access.HasSites = func() bool { return true }

	_, notes, err := o.Access(t.Context(), "web/shop")
	wantNamed(t, notes, err, "the OIDC issuer firm", "client certificates", "sites")
}

func TestRolesForEverybodyAllowNothingInAWithheldRepository(t *testing.T) {
	o, _ := departureWorld(t)
	o.access.HasSites = func() bool { return false }
	var err error
	o.access.Authority, err = auth.New(auth.Config{
		Source: o.access.Meta.DB, Key: make([]byte, signingKeyBytes),
		Withholds: func(repo string) bool { return repo != "hub/acme/public" },
	})
	for _, on := range []string{"hub", "hub/acme/shared"} {
		if err == nil {
			everybody := api.Grant{Role: "registry-viewer", Kind: meta.SubjectGroup, Subject: auth.GroupUnauthenticated, On: on}
			err = o.Grant(t.Context(), everybody, "admin")
		}
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, repo := range []meta.RepoName{"hub/acme/public", "hub/acme/shared", "hub/acme/private"} {
		list, _, err := o.Access(t.Context(), repo)
		listed := slices.ContainsFunc(list, func(a api.Access) bool {
			return a.Subject == auth.GroupUnauthenticated && fmt.Sprint(a.Allows) == "[pull]"
		})
		if err != nil || listed != o.access.Public(repo) {
			t.Errorf("%s: the list says that everybody may pull: %t (%v)", repo, listed, err)
		}
	}
}
