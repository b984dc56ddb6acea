package node_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// wantKept waits until an image has exactly these reasons.
func (n *node) wantKept(repo, reference string, want ...string) {
	n.t.Helper()
	succeeds(n.t, "the reasons", func() error {
		image, err := n.client().Image(n.t.Context(), repo, reference)
		matches := func(r api.KeepReason, pattern string) bool { return meta.MatchGlob(pattern, r.String()) }
		if err == nil && !slices.EqualFunc(image.Kept, want, matches) {
			return fmt.Errorf("%s of %s is kept by %q, want %q", reference, repo, image.Kept, want)
		}
		return err
	})
}

func TestAnImageNamesTheReasonsToKeepIt(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	const tagged = "the image has a tag (from pruning)"
	platform := runnable("platform")
	n.pushImage("team/app", "multi", ocitest.Index(platform))
	loose := n.pushImage("team/app", runnable("loose").Digest.String(), runnable("loose"))
	_, operator, _ := strings.Cut(n.pushPart("operator", ""), "@")
	n.pushMade("vendor/any", "stable", catalogWith(t, "parts@"+operator))
	old := n.pushTwoReleases()
	n.noError(n.a.Parts().Meta.SetTagRules(t.Context(), []meta.TagRule{{Repositories: "team/*", Tags: "v2"}}, "admin"))

	n.wantKept("team/app", "v1", tagged)
	n.wantKept("team/app", "v2", "a rule protects its tag (from retention, rm)", tagged)
	n.wantKept("team/app", platform.Digest.String(), "the image is a part of team/app:multi (from pruning, retention, rm)")
	n.wantKept("site/parts", operator, "an operator catalog * lists the image (from pruning, retention)")
	n.wantKept("team/app", loose.Digest.String())

	n.want(http.StatusOK, http.MethodGet, old, "", nil)
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/"+loose.Digest.String(), "", nil)
	n.wantKept("team/app", "v1", "the image was pulled by digest * (from retention)", tagged)
	n.wantKept("team/app", loose.Digest.String(), "the image was pulled by digest * (from pruning, retention)")

	for _, asked := range []bool{false, true} {
		page, err := n.client().Tags(t.Context(), api.TagsQuery{Repository: "team/app", Match: "v2", KeepReasons: asked})
		if err != nil || len(page.Items) != 1 || asked != (len(page.Items[0].Kept) == 2) {
			t.Errorf("asked %t: the list is %+v (%v)", asked, page, err)
		}
	}
}

func TestOnlyAnAdministratorLearnsWhichPodUsesAnImage(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, fakeKubernetes(t, "team/app:v1"))})
	n.pushTwoReleases()
	n.wantKept("team/app", "v1", "pod * uses the image (from pruning, retention, rm)", "the image has a tag*")

	machine := n.robot("machine", "system:image-puller on team")
	answer := n.wantAs(http.StatusOK, machine, http.MethodGet, pullsPath+"&kept=true", nil).body
	if strings.Contains(answer, "pod ") || !strings.Contains(answer, "the Kubernetes cluster uses the image") {
		t.Errorf("a puller sees %s", answer)
	}
}

func TestAReasonIsUnknownWhileItsSourceFails(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, unreachableURL(t))})
	n.pushTwoReleases()
	n.wantKept("team/app", "v1", "it is not known whether the Kubernetes cluster uses the image*", "the image has a tag*")
}

func TestAnyCatalogKeepsItsOperators(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	database, err := os.ReadFile("testdata/catalog.db") // catalog.py has written it
	n.noError(err)
	labels := map[string]string{olm.DatabaseLabel: "/database/index.db"}
	n.pushMade("vendor/a", "stable", releasetest.NewImage(t, "amd64", labels, map[string]string{
		"database/index.db": string(database),
	}))
	n.pushMade("vendor/b", "stable", catalogWith(t, n.pushPart("listed", "")))
	n.pushMade("vendor/broken", "stable", releasetest.NewImage(t, "amd64", labels, map[string]string{"other": "file"}))

	unlisted := n.pushPart("unlisted", "")
	if got := n.pruned(api.PruneRequest{}); !slices.Equal(got, []string{unlisted}) {
		t.Errorf("pruned %v, want %s", got, unlisted)
	}

	for _, tag := range []string{"bundle", "operator", "unlisted", "newest"} {
		n.pushPart("tag "+tag, tag)
	}
	n.apply(retentionHead + `  - {repositories: [site/parts], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	if gone := retentionTags(n.retain(false), true); len(gone) != 1 || !strings.HasSuffix(gone[0], "unlisted") {
		t.Errorf("retention has deleted %v, want the unlisted tag", gone)
	}
}

func TestABundlePullsOnlyTheImagesThatItCarries(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.push("team/app", "sent", []byte("sent"))
	n.push("team/app", "new", []byte("new"))
	socket := socketTransport{socketClient(n.data)}
	transport := func(string, bool, bool) (http.RoundTripper, error) { return socket, nil }
	client, err := remote.New(remote.Config{Name: "test", Transport: transport})
	n.noError(err)

	c := bundle.Creator{From: bundle.Registries{Client: client}}
	for _, b := range imageOfBlob([]byte("sent")).Blobs {
		c.Have.Blobs = append(c.Have.Blobs, b.Digest)
	}
	slices.Sort(c.Have.Blobs)
	base := &bundle.Base{Digest: digest.FromString("base")}
	q := bundle.Request{Images: []string{"team/app:*"}, PartSize: 1 << 20, Base: base}
	_, err = c.Create(t.Context(), t.TempDir(), q)
	n.noError(err)

	n.a.Parts().Meta.SavePulls(t.Context())
	for tag, want := range map[string]int64{"sent": 0, "new": 1} {
		if image, err := n.client().Image(t.Context(), "team/app", tag); err != nil || image.Pulls != want {
			t.Errorf("%s has %d pulls, want %d (%v)", tag, image.Pulls, want, err)
		}
	}
}
