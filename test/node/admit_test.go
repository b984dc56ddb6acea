package node_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// The policy for what comes over the network holds for what comes on a disk, with the signatures that are there.
func TestOnlyWhatIsSignedIsLoaded(t *testing.T) {
	faketime.Parallel(t)
	records := filepath.Join(t.TempDir(), "audit")
	near := start(t, appliance.Config{Data: t.TempDir()})
	far := start(t, appliance.Config{Data: t.TempDir(), AuditLog: records})
	team := newSigner(t)
	near.putImage("org/app", "unsigned", []byte("{}"), layer(1, 1000))
	d := near.putImage("org/app", "signed", []byte("{}"), layer(2, 1000))
	team.sign(near, d, "quay.io/org/app")
	d = near.putImage("org/app", "other", []byte("{}"), layer(3, 1000))
	newSigner(t).sign(near, d, "quay.io/org/app")
	far.requires(team, "quay.io")
	b := bundleOf(t, near, "quay.io/org/app:unsigned", "quay.io/org/app:signed", "quay.io/org/app:other")

	client := socketClient(far.data)
	r, err := bundle.Loader{
		To: bundle.Target{HTTP: client.HTTP, Base: client.Base},
		Admit: func(ctx context.Context, a bundle.Arrival) (string, error) {
			q := api.AdmitRequest{Repository: a.Repository, Tag: meta.Tag(a.Tag), Digest: a.Digest, Into: meta.RepoName(a.Into)}
			for _, s := range a.Signatures {
				q.Signatures = append(q.Signatures, api.Signature(s))
			}
			answer, err := client.Admit(ctx, q)
			return answer.Refused, err
		},
	}.Load(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(r.Refused)
	for _, want := range []string{
		"quay.io/org/app:unsigned: A signature was required, but no signature exists",
		"quay.io/org/app:other: ", "not by a key that is accepted",
	} {
		if !strings.Contains(got, want) || len(r.Refused) != 2 {
			t.Errorf("refused are %s, want %s", got, want)
		}
	}
	for tag, want := range map[string]int{
		"signed": http.StatusOK, "unsigned": http.StatusNotFound, "other": http.StatusNotFound,
	} {
		far.want(want, http.MethodGet, "/v2/quay.io/org/app/manifests/"+tag, "", nil)
	}
	ledger, err := os.ReadFile(records)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"act":"load"`, `"result":"admitted"`, `"result":"denied"`, `"signed_by":["key sha256:`,
	} {
		if !strings.Contains(string(ledger), want) {
			t.Errorf("the audit log has no %s:\n%s", want, ledger)
		}
	}
}

// networkTransport sends requests to a node as any client does, over the network.
type networkTransport struct{ *node }

func (l networkTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r.SetBasicAuth("admin", l.password)
	return http.DefaultClient.Transport.RoundTrip(r)
}

// Where tags are for what is signed, a bundle brings signatures before the tags that need them.
func TestSignedImagesAreLoadedWhereOnlyTheseHaveTags(t *testing.T) {
	faketime.Parallel(t)
	near, far := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	team := newSigner(t)
	near.putImage("org/app", "1", []byte("{}"), layer(1, 1000))
	signed := near.putImage("org/app", "stable", []byte("{}"), layer(1, 1000))
	team.sign(near, signed, "localhost/org/app")
	unsigned := near.putImage("org/app", "next", []byte("{}"), layer(2, 1000))
	other := near.putImage("org/app", "other", []byte("{}"), layer(3, 1000))
	team.sign(near, other, "quay.example:5000/org/app")
	far.apply(strings.Replace(team.policyFor(t, "localhost"), "{policy.json:", `{pushes: "true", policy.json:`, 1))
	b := bundleOf(t, near, "org/app:1", "org/app:next", "org/app:stable", "quay.example:5000/org/app:other")
	load := func() bundle.LoadReport {
		t.Helper()
		to := bundle.Target{HTTP: &http.Client{Transport: networkTransport{far}}, Base: far.url}
		r, err := bundle.Loader{To: to}.Load(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	path := "/v2/org/app/manifests/"
	r := load()
	if len(r.Untagged) != 1 || r.Untagged[0].Name != "org/app:next" ||
		!strings.Contains(r.Untagged[0].Why, "sign it there") {
		t.Errorf("without a tag are %+v, want org/app:next", r.Untagged)
	}
	far.want(http.StatusOK, http.MethodGet, path+"1", "", nil)
	far.want(http.StatusOK, http.MethodGet, path+"stable", "", nil)
	far.want(http.StatusOK, http.MethodGet, "/v2/quay.example-5000/org/app/manifests/other", "", nil)
	far.want(http.StatusNotFound, http.MethodGet, path+"next", "", nil)
	far.want(http.StatusOK, http.MethodGet, path+unsigned.String(), "", nil)

	team.sign(far, unsigned, "localhost/org/app") // or its signature comes with another bundle
	if r = load(); len(r.Untagged) > 0 || r.Tags != 1 || r.Blobs > 0 {
		t.Errorf("when it is signed %+v are changed, want one tag", r)
	}
	far.want(http.StatusOK, http.MethodGet, path+"next", "", nil)
}
