package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func forPushes(policy string) string {
	return strings.Replace(policy, "{policy.json:", `{pushes: "true", policy.json:`, 1)
}

// awaitRejected waits until the review has exactly these tags, and checks that only a note names them.
func awaitRejected(t *testing.T, c *api.Client, tags ...string) {
	t.Helper()
	var s api.Status
	eventuallySlow(t, "the review rejects "+strings.Join(tags, ", "), func() bool {
		var err error
		if s, err = c.Status(t.Context()); err != nil || s.Policy == nil || s.Policy.Review == nil {
			return false
		}
		return slices.Equal(s.Policy.Review.Rejected.Names, tags) && s.Policy.Review.Unknown.Count == 0
	})
	named := slices.ContainsFunc(s.Problems, func(p problem.Problem) bool {
		return p.Reason == problem.StoredImagesFailPolicy && p.Level == problem.Note &&
			strings.HasPrefix(p.Text, strings.Join(tags, ", "))
	})
	if named != (len(tags) > 0) {
		t.Errorf("the problems are %+v, want a note only for %q", s.Problems, tags)
	}
}

func (n *node) wantSignature(repo, tag, text string) {
	n.t.Helper()
	image, err := n.client().Image(n.t.Context(), repo, tag)
	if err != nil || !strings.Contains(image.SignatureText(), text) {
		n.t.Errorf("the signature of %s:%s is %q (%v), want %q", repo, tag, image.SignatureText(), err, text)
	}
}

func TestStoredImagesThatFailAStricterPolicyAreNamedAndServed(t *testing.T) {
	faketime.Parallel(t)
	n, team, stolen := newNode(t), newSigner(t), newSigner(t)
	image := n.pushImage("org/app", "1", ocitest.NewImage("app"))
	stolen.sign(n, image.Digest, "localhost/org/app")
	n.wantSignature("org/app", "1", "present, but not verified")

	n.apply(forPushes(stolen.policyFor(t, "localhost/org")))
	n.wantSignature("org/app", "1", "signed by key sha256:")
	awaitRejected(t, n.client())

	n.apply(forPushes(team.policyFor(t, "localhost/org")))
	n.wantSignature("org/app", "1", "not by a key that is accepted")
	awaitRejected(t, n.client(), "org/app:1")
	n.want(http.StatusOK, http.MethodGet, "/v2/org/app/manifests/1", "", nil)
	n.wantAs(http.StatusForbidden, n.robot("other"), http.MethodGet, api.Prefix+"/status", nil)

	n.stop()
	n = start(t, appliance.Config{Data: n.data})
	if !strings.Contains(n.status(), "org/app:1") {
		t.Errorf("the restart has lost the review: %s", n.status())
	}
	team.sign(n, image.Digest, "localhost/org/app")
	awaitRejected(t, n.client())
}

func TestCachedAndImportedImagesAreReviewedWithoutTheirOrigin(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	team := newSigner(t)
	far.pushImage("org/app", "unsigned", ocitest.NewImage("unsigned"))
	team.sign(far, far.pushImage("org/app", "signed", ocitest.NewImage("signed")).Digest, l.host+"/org/app")
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/unsigned", "", nil)
	q := api.ImportRequest{Source: l.host + "/org/app", Repository: "team/app"}
	q.Filter.Tags = []string{"*signed"}
	_, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	near.noError(err)

	near.requires(team, l.host)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/signed", "", nil)
	requests := l.gets("")
	awaitRejected(t, near.client(), "plant/org/app:unsigned", "team/app:unsigned")
	near.wantSignature("plant/org/app", "signed", "signed by key")
	near.wantSignature("team/app", "signed", "signed by key")

	near.requires(newSigner(t), l.host)
	awaitRejected(t, near.client(),
		"plant/org/app:signed", "plant/org/app:unsigned", "team/app:signed", "team/app:unsigned")
	if more := l.gets("") - requests; more != 0 {
		t.Errorf("the upstream got %d requests", more)
	}
}

func TestEachNodeShowsTheReviewOfTheNextLeader(t *testing.T) {
	faketime.Parallel(t)
	s, team := startCluster(t, freeAddresses(t, 3)), newSigner(t)
	s.takesPush(0, "first")
	image := s.public(0).pushImage("org/app", "1", ocitest.NewImage("app"))
	s.public(0).apply(forPushes(team.policyFor(t, "localhost/org")))
	for i := range 3 {
		awaitRejected(t, s.local(i), "org/app:1")
	}

	leader := slices.IndexFunc(s.cfgs, func(c appliance.Config) bool { return c.Node == s.reports(0).Cluster.Leader })
	unsettled(t)
	s.stops[leader]()
	other := (leader + 1) % 3
	s.takesPush(other, "second")
	team.sign(s.public(other), image.Digest, "localhost/org/app")
	awaitRejected(t, s.local(other))
}
