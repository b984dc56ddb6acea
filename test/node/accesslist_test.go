package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/peers"
)

func TestTheListOfAccessAgreesWithPullsWithoutAnAccount(t *testing.T) {
	t.Parallel()
	issuer := peers.NewIssuer(t, peers.Certify(t, t.TempDir()))
	n := start(t, appliance.Config{Data: t.TempDir(), OIDC: config.OIDC{
		Issuer: issuer.URL(), Audience: "skerry", GroupsClaim: "groups", UsernamePrefix: "idp:", CAFile: issuer.CA,
	}})
	n.grant(meta.SubjectUser, "idp:ann", "registry-viewer on own")
	n.grant(meta.SubjectUser, "idp:Bob", "registry-viewer on own")
	n.grant(meta.SubjectGroup, "dev", "registry-viewer on group")
	n.grant(meta.SubjectGroup, "system:authenticated", "registry-viewer on shared")
	n.grant(meta.SubjectGroup, "system:unauthenticated", "registry-viewer on public")
	_, err := n.client().EditUser(t.Context(), "idp:Bob", api.UserEdit{Disabled: new(true)})
	wantStatus(t, http.StatusOK, err)

	token := func(name string, groups ...string) string {
		return issuer.Token(t, map[string]any{"aud": "skerry", "sub": name, "groups": groups})
	}
	eventually(t, "the keys are fetched", func() bool {
		return n.doAs(token("ann"), http.MethodGet, "/v2/", nil).status == http.StatusOK
	})
	clients := map[string]string{ // the subjects of each client, and its token
		"system:unauthenticated":                          "",
		"system:unauthenticated system:authenticated":     token("eve"),
		"system:unauthenticated system:authenticated dev": token("joe", "dev"),

		"system:unauthenticated system:authenticated idp:ann": token("ann"),
		"idp:Bob": token("Bob"),
	}

	for _, repo := range []string{"own/app", "group/app", "shared/app", "public/app"} {
		n.push(repo, "v1", []byte(repo))
		list, err := n.client().Access(t.Context(), repo)
		wantStatus(t, http.StatusOK, err)

		for subjects, bearer := range clients {
			listed := slices.ContainsFunc(list, func(a api.Access) bool {
				return slices.Contains(strings.Fields(subjects), a.Subject) && slices.Contains(a.Allows, "pull")
			})
			status := n.doAs(bearer, http.MethodGet, "/v2/"+repo+"/manifests/v1", nil).status
			if listed != (status == http.StatusOK) {
				t.Errorf("%s: the list allows %s to pull: %t, and the status is %d", repo, subjects, listed, status)
			}
		}
	}

	got := n.wantAs(http.StatusOK, n.robot("ops", "cluster-admin on *"), http.MethodGet, api.Prefix+"/grants?on=own", nil)
	if warnings := fmt.Sprint(got.head.Values(outcome.WarningHeader)); !strings.Contains(warnings, issuer.URL()) {
		t.Errorf("the warnings %s omit the issuer", warnings)
	}
}
