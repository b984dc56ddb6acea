package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

func (n *node) tags(repo string) string {
	n.t.Helper()
	return n.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/tags/list", "", nil)
}

// Of 800 builds, the newest stay, and all releases.
func TestRetentionKeepsTheNewestBuildsAndAllReleases(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data"), AuditLog: audit})
	const kept = 10
	builds := rounds.Of(40, 800)
	for i := 1; i <= builds; i++ {
		n.push("team/app", fmt.Sprintf("build-%d", i), fmt.Appendf(nil, "build %d", i))
	}
	for i := range 5 {
		n.push("team/app", fmt.Sprintf("v%d", i), fmt.Appendf(nil, "build %d", i+1)) // some are releases
	}
	n.push("other/app", "build-1", []byte("other"))
	if r := n.retain(false); len(r.Images) != 0 || strings.Contains(n.tags("team/app"), `"build-1",`) == false {
		t.Fatalf("without a policy: %+v", r)
	}
	n.apply(retentionHead + `
  - {repositories: [team/*], tags: [v*]}
  - {repositories: ["*/app"], tags: ["*"], keep: {mostRecentlyPushedCount: 10}}`)
	dry := n.retain(true)
	if got := n.tags("team/app"); !strings.Contains(got, `"build-1",`) {
		t.Errorf("a dry run deletes: %s", got)
	}
	did := n.retain(false)
	if !slices.Equal(retentionTags(dry, true), retentionTags(did, true)) ||
		!slices.Equal(retentionTags(dry, false), retentionTags(did, false)) ||
		dry.Deleted != did.Deleted || dry.FreedBytes != did.FreedBytes || did.Deleted != builds-kept || did.FreedBytes == 0 {
		t.Errorf("the dry run has %d tags and %d bytes, the run %d and %d",
			dry.Deleted, dry.FreedBytes, did.Deleted, did.FreedBytes)
	}
	want := []string{}
	for i := builds - kept + 1; i <= builds; i++ {
		want = append(want, fmt.Sprintf("team/app:build-%d", i))
	}
	want = append(want, "other/app:build-1", "team/app:v0", "team/app:v1", "team/app:v2", "team/app:v3", "team/app:v4")
	slices.Sort(want)
	if got := retentionTags(did, false); !slices.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
	for _, name := range want {
		repo, tag, _ := strings.Cut(name, ":")
		n.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/manifests/"+tag, "", nil)
	}
	n.want(http.StatusNotFound, http.MethodGet, "/v2/team/app/manifests/build-9", "", nil)
	text, err := os.ReadFile(audit)
	if err != nil || strings.Count(string(text), `"how":"builds, rule 2"`) < builds-kept {
		t.Errorf("not all deletions are recorded: %v", err)
	}

	// What was restored stays, and does not push out others.
	q := api.ImagesRequest{Images: []string{"team/app:build-9", "team/app:build-1"}}
	if r, err := n.client().UndeleteImages(t.Context(), q, silent); err != nil || len(r.Refused) > 0 {
		t.Fatalf("undelete: %+v, %v", r, err)
	}
	if r := n.retain(false); r.Deleted != 0 {
		t.Errorf("the next run deletes %v", retentionTags(r, true))
	}
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/build-9", "", nil)
}

// Protected tags stay, and so does what a pod runs. A signature goes with its image only.
func TestRetentionSparesWhatIsNeeded(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{
		Data: filepath.Join(t.TempDir(), "data"), Kubeconfig: kubeconfig(t, fakeKubernetes(t, "team/app:runs")),
	})
	n.pushIndex("team/signed", "1")
	for _, tag := range []string{"runs", "protected", "rests", "newest"} {
		n.push("team/app", tag, []byte(tag))
	}
	n.want(http.StatusOK, http.MethodPut, api.Prefix+"/tagrules", "application/json",
		[]byte(`[{"Repositories": "team/app", "Tags": "protected"}]`))
	n.apply(retentionHead + `  - {repositories: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	var r api.RetentionReport
	var err error
	for range 200 { // until the cluster was looked at
		if r, err = n.client().Retain(t.Context(), api.RetentionRequest{}); err == nil {
			break
		}
		if !strings.Contains(err.Error(), "nothing is pruned") {
			t.Fatal(err)
		}
		synctest.Sleep(100 * time.Millisecond)
	}
	want := []string{"team/app:newest", "team/app:protected", "team/app:runs", "team/signed:1"}
	if got := retentionTags(r, false); err != nil || !slices.Equal(got, want) || r.Deleted != 1 {
		t.Errorf("kept %v, deleted %v, %v, want %v", got, retentionTags(r, true), err, want)
	}
	if got := n.tags("team/signed"); !strings.Contains(got, ".sig") {
		t.Errorf("the signature is gone: %s", got)
	}
}

// Images that are pulled stay. Before pulls were counted for the time of the rule, all stay.
func TestRetentionKeepsWhatIsPulled(t *testing.T) {
	faketime.Parallel(t)
	const day = 24 * time.Hour
	var passed atomic.Int64
	cfg := appliance.Config{
		Data:  filepath.Join(t.TempDir(), "data"),
		Clock: func() time.Time { return time.Now().Add(time.Duration(passed.Load())) },
	}
	n := start(t, cfg)
	if err := countPulls(t, n.a); err != nil {
		t.Fatal(err)
	}
	n.push("team/app", "used", []byte("used"))
	n.push("team/app", "unused", []byte("unused"))
	n.apply(retentionHead + `  - {repositories: ["*"], keep: {pulledWithin: 720h}}`)
	pull := func() {
		n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/used", "", nil)
		n.stop() // writes the pulls
		n = start(t, cfg)
	}
	runUntil := func(d time.Duration) { // without the record, the leap would count as time off
		passed.Store(int64(d))
		uptime := fmt.Appendf(nil, `{"creationTimestamp":%q}`, cfg.Clock().UTC().Format(time.RFC3339))
		_, err := n.a.Parts().Meta.PutResource(t.Context(), meta.Resource{Kind: "Uptime", Name: "cluster", Doc: uptime})
		n.noError(err)
	}
	pull()
	runUntil(29 * day)
	if r := n.retain(true); r.Deleted != 0 || !strings.HasPrefix(r.Images[0].Reason, "pushed within") {
		t.Errorf("%+v", r)
	}
	pull()
	runUntil(31 * day)
	if r := n.retain(false); !slices.Equal(retentionTags(r, true), []string{"team/app:unused"}) || r.Deleted != 1 {
		t.Errorf("%+v", r)
	}
}

// A field that the registry does not know could keep images, so it is refused.
func TestRetentionPoliciesAreChecked(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	for rule, want := range map[string]string{
		`{repositories: ["*"], keep: {scannedWithin: 24h}}`:            "scannedWithin",
		`{repositories: ["*"], keep: {mostRecentlyPushedCount: 0}}`:    "spec.rules[0].keep.mostRecentlyPushedCount: 0",
		`{repositories: ["*"], keep: {pushedWithin: -1h}}`:             `spec.rules[0].keep.pushedWithin: \"-1h\"`,
		`{repositories: ["*"], keep: {pulledWithin: 0s}}`:              "spec.rules[0].keep.pulledWithin: 0s",
		`{repositories: ["*"], tags: ["["]}`:                           "spec.rules[0]: tags",
		`{tags: ["build-*"], keep: {mostRecentlyPushedCount: 1}}`:      "spec.rules[0].repositories: name at least one",
		`{repositories: ["Team"], keep: {mostRecentlyPushedCount: 1}}`: "spec.rules[0].repositories[0]",
	} {
		if code, _, answer := n.tryApply(retentionHead+"  - "+rule, false); code != http.StatusBadRequest &&
			code != http.StatusUnprocessableEntity || !strings.Contains(answer, want) {
			t.Errorf("%s: %d %s, want %s", rule, code, answer, want)
		}
	}
}
