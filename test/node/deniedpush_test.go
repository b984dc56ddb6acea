package node_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// Clients begin a push with a read, and give up if that is denied.
func TestAPushWithoutAnyRoleIsADeniedPush(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	secret := n.robot("ci")
	n.awaitTokens()
	client := &api.Client{HTTP: n.over, Base: n.url, Password: secret}
	blob := "/blobs/" + digest.FromString("layer").String()
	for _, c := range []struct{ repo, asked, method, path, want string }{
		{"shop/a", "pull,push", http.MethodHead, blob, "push"},
		{"shop/b", "push,pull", http.MethodHead, "/manifests/1", "push"},
		{"shop/c", "pull,push", http.MethodPost, "/blobs/uploads/", "push"},
		{"shop/d", "pull", http.MethodHead, "/manifests/1", "pull"},
		{"shop/e", "pull", http.MethodHead, blob, "pull"},
		{"shop/f", "", http.MethodHead, blob, "push"},
		{"shop/g", "", http.MethodGet, blob, "pull"},
		{"shop/h", "", http.MethodHead, "/manifests/1", "pull"},
	} {
		bearer := secret
		if c.asked != "" {
			bearer = n.token(secret, "repository:"+c.repo+":"+c.asked)
		}
		n.wantAs(http.StatusForbidden, bearer, c.method, "/v2/"+c.repo+c.path, nil)
		page, err := client.Activities(t.Context(), api.ActivityQuery{Search: c.repo, Kind: "denied"})
		if err != nil || len(page.Items) != 1 {
			t.Fatalf("%v: %v, %v", c, page, err)
		}
		if got := page.Items[0]; got.Act != c.want || !strings.Contains(got.Why, "account to "+c.want) {
			t.Errorf("%v is a denied %s: %s", c, got.Act, got.Why)
		}
	}
}
