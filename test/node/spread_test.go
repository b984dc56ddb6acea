package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A load balancer may send the next request of a script to any node. Accounts and roles hold there at once.
func TestAccountsAndRolesHoldOnAllNodesAtOnce(t *testing.T) {
	faketime.Parallel(t)
	nodes, client, password := startThree(t)
	at := func(i int) string { return "https://" + nodes[i%3].Addr().String() }
	admin := api.Client{HTTP: client, Base: at(0), User: "admin", Password: password}
	n := &node{t: t, url: at(0), password: password, over: client}
	n.putImage("team/app", "1", []byte("{}"), []byte("layer"))
	// A change waits this long for the other nodes. On a busy machine that may not be enough, and nothing is promised.
	const waitsFor = 250 * time.Millisecond
	for i := range 30 {
		name := fmt.Sprint("user-", i)
		admin.Base = at(i)
		began := time.Now()
		secret, err := admin.AddUser(t.Context(), name, api.UserRequest{})
		if err != nil {
			t.Fatal(err)
		}
		late := time.Since(began) >= waitsFor
		get := func(path string, want int) {
			t.Helper()
			if late {
				return
			}
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, at(i+1+i%2)+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.SetBasicAuth(name, secret)
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			if _ = resp.Body.Close(); resp.StatusCode != want {
				t.Errorf("%s: status %d for %s, want %d", name, resp.StatusCode, path, want)
			}
		}
		get("/v2/", http.StatusOK)
		get("/v2/team/app/manifests/1", http.StatusForbidden)
		grant := api.Grant{Role: "registry-viewer", On: "team", Kind: meta.SubjectUser, Subject: name}
		began = time.Now()
		if err := admin.Grant(t.Context(), grant); err != nil {
			t.Fatal(err)
		}
		late = time.Since(began) >= waitsFor
		get("/v2/team/app/manifests/1", http.StatusOK)
	}
}

// Each blob is on two of three nodes, so each node lacks the configurations of some images.
func TestAllNodesListThePlatformsOfAllImages(t *testing.T) {
	faketime.Parallel(t)
	nodes, client, password := startThree(t)
	at := func(i int) string { return "https://" + nodes[i].Addr().String() }
	const images = 12
	for i := range images {
		n := &node{t: t, url: at(i % 3), password: password, over: client}
		config := fmt.Appendf(nil, `{"os":"linux","architecture":"arm64","id":%d}`, i)
		n.putImage("team/app", fmt.Sprint(i), config, []byte("layer"))
	}
	for i := range nodes {
		admin := api.Client{HTTP: client, Base: at(i), User: "admin", Password: password}
		// A node may learn of the last image a moment later, and leaves out the platforms that it cannot read in time.
		eventually(t, fmt.Sprintf("node %d lists all images with their platforms", i), func() bool {
			p, err := admin.Tags(t.Context(), api.TagsQuery{Repository: "team/app"})
			return err == nil && len(p.Items) == images && !slices.ContainsFunc(p.Items, func(image api.TaggedImage) bool {
				return !slices.Equal(image.Platforms, []string{"linux/arm64"})
			})
		})
	}
}
