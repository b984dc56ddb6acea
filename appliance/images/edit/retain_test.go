package edit_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// retained is a registry with one retention rule for all tags.
type retained struct {
	*edit.Editor
	tb      testing.TB
	configs map[digest.Digest][]byte
}

func unused(context.Context) (meta.InUse, error) { return nil, nil }

func (permissive) RetentionGuard(time.Duration) keep.Guard { return unused }
func (permissive) OfRollouts() (meta.InUse, error)         { return nil, nil }

func newRetained(tb testing.TB, store *meta.Store, newest int) *retained {
	tb.Helper()
	r := &retained{tb: tb, configs: map[digest.Digest][]byte{}}
	stored := objects.New(objects.Config{Meta: store})
	rule := resource.RetentionRule{
		Newest: newest, Repos: []string{"*"}, Tag: func(string) bool { return true },
	}
	r.Editor = edit.New(edit.Config{
		Meta: store, Now: time.Now, Open: r.open,
		Keep: &keep.List{
			Kubernetes: permissive{}, Rollouts: permissive{}, GraphData: stored.GraphData, ScanDatabase: stored.ScanDatabase,
			Components: func(keep.Search) keep.Guard { return unused },
			Mirrors:    keep.Mirrors{Meta: store, Effective: stored.Effective},
		},
		Confirm:    func(context.Context) error { return nil },
		ClockWrong: func() error { return nil },
		Grace:      func() time.Duration { return time.Hour },
		Rules:      func() ([]resource.RetentionRule, error) { return []resource.RetentionRule{rule}, nil },
	})
	return r
}

func (r *retained) open(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	if r.configs[d] == nil {
		return nil, blobstore.ErrUnavailable
	}
	return struct {
		io.ReadSeeker
		io.Closer
	}{bytes.NewReader(r.configs[d]), io.NopCloser(nil)}, nil
}

// put stores an image in the repository app, and returns the digest of its configuration.
func (r *retained) put(tag, actor string, built time.Time) digest.Digest {
	config := fmt.Appendf(nil, `{"author":%q,"created":%q}`, tag, built.Format(time.RFC3339))
	d := digest.FromBytes(config)
	r.configs[d] = config
	if err := r.Meta.LinkBlob(r.tb.Context(), "app", d, int64(len(config)), actor); err != nil {
		r.tb.Fatal(err)
	}
	payload := fmt.Appendf(nil, `{"schemaVersion":2,"config":{"mediaType":%q,"digest":%q,"size":%d},"layers":[]}`,
		ocispec.MediaTypeImageConfig, d, len(config))
	err := r.Meta.PutManifest(r.tb.Context(), meta.PutManifest{
		Repo: "app", Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest, Payload: payload,
		Tags: []meta.Tag{meta.Tag(tag)}, Blobs: []digest.Digest{d}, Actor: actor,
	})
	if err != nil {
		r.tb.Fatal(err)
	}
	return d
}

func (r *retained) preview() api.RetentionReport {
	request := httptest.NewRequestWithContext(r.tb.Context(), http.MethodPost, "/", http.NoBody)
	report, err := r.Retain(request, api.RetentionRequest{DryRun: true}, "ann")
	if err != nil {
		r.tb.Fatal(err)
	}
	return report
}

// wantReasons checks a part of the reason for each tag. Only the reasons for deletions begin with "not".
func (r *retained) wantReasons(want map[meta.Tag]string) {
	r.tb.Helper()
	all := r.preview().Images
	if len(all) != len(want) {
		r.tb.Errorf("the preview has %d tags, want %d", len(all), len(want))
	}
	for _, t := range all {
		if !strings.Contains(t.Reason, want[t.Tag]) || t.Delete != strings.HasPrefix(want[t.Tag], "not") {
			r.tb.Errorf("%s: delete %t, %q; want %q", t.Tag, t.Delete, t.Reason, want[t.Tag])
		}
	}
}

func january(day int) time.Time { return time.Date(2020, 1, day, 0, 0, 0, 0, time.UTC) }

func TestThePreviewExplainsEachImportedTag(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	var warning string
	r.Warned = func(text string) { warning = text }
	signature := meta.AttachedTags(digest.FromString("elsewhere"))[1]
	r.put("mine", "ann", january(1))
	r.put("mine", "ann", january(2))
	r.put(string(signature), "import", january(20))
	r.put("build-10", "import", january(3))
	r.put("1.0", "import", january(1))
	r.put("abcdef0", "import", january(9))
	r.put("abcdef1", "import", january(8))
	r.put("reproducible", "import", time.Unix(0, 0))
	r.put("future", "import", time.Now().Add(time.Hour))
	delete(r.configs, r.put("build-1", "import", january(1)))
	r.configs[r.put("build-2", "import", january(1))] = []byte(`{"created":"2021-01-01T00:00:00Z"}`)
	r.put("build-8", "import", january(1))
	r.put("build-9", "import", january(2))
	r.wantReasons(map[meta.Tag]string{
		"mine": "the last 1 pushes", "1.0": "the newest 1 versions", "abcdef0": "the latest 1 by build date",
		"reproducible": "age is unknown", "future": "age is unknown", "build-1": "cannot be read", "build-2": "corrupt",
		"build-9": "the last 1 that were imported or pushed", signature: "imported signature",
		"abcdef1": "not among", "build-8": "not among", "build-10": "not among",
	})
	if !strings.Contains(warning, "kept: 2, such as app:future") {
		t.Errorf("the warning is %q", warning)
	}
	if hint := r.preview().Hint; !strings.Contains(hint, "have 1. An ImagePruner") {
		t.Errorf("the hint is %q", hint)
	}
}

// The actors are spelled as in stored data.
func TestEachRouteOfArrivalKeepsTheHighestBuild(t *testing.T) {
	const arrived, pushed = "highest", "not among"
	for actor, want := range map[string]string{
		"import": arrived, "token:ci: import": arrived, "local: load": arrived, "ann: load for image streams": arrived,
		"ann: bundle of 2026-01-02T03:04:05Z": arrived, "system:rollout": arrived, "ann: disk of a rollout": arrived,
		"image stream": arrived, "ann: merge": arrived,
		"ann": pushed, "user:import": pushed, "token:import": pushed, "load": pushed, "": pushed,
	} {
		t.Run(actor, func(t *testing.T) {
			r := newRetained(t, metatest.Open(t), 1)
			r.put("build-10", actor, time.Time{})
			r.put("build-9", actor, time.Time{})
			r.wantReasons(map[meta.Tag]string{"build-10": want, "build-9": "among the"})
			if report := r.preview(); report.Warning+report.Hint != "" {
				t.Errorf("needless advice: %+v", report)
			}
		})
	}
}

func TestEqualDatesWithoutNumbersAreNamed(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	r.put("abcdef0", "import", january(1))
	r.put("abcdef1", "import", january(1))
	r.wantReasons(map[meta.Tag]string{"abcdef0": "age is unknown", "abcdef1": "the last 1"})
}

func TestALockedRepositoryHasOnlyCentralRules(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	r.put("1", "ci", time.Now())
	r.put("2", "ci", time.Now())
	rules, err := r.Rules()
	r.Rules = func() ([]resource.RetentionRule, error) { return rules, err }
	for _, row := range []struct {
		team    string
		locked  bool
		deleted int
	}{{"", true, 1}, {"app", false, 1}, {"app", true, 0}, {"other", false, 0}} {
		rules[0].Team = row.team
		r.Locked = func(meta.RepoName) (bool, error) { return row.locked, nil }
		if got := r.preview().Deleted; got != row.deleted {
			t.Errorf("%+v: %d tags are deleted", row, got)
		}
	}
}

// Decoding a rule takes several allocations, so their number shows whether the rules are decoded.
func TestAPreviewDoesNotDecodeTheTagRulesForEachRepository(t *testing.T) {
	const repositories, others = 20, 300
	r, payload := newRetained(t, metatest.Open(t), 1), []byte(`{"schemaVersion":2}`)
	for n := range repositories {
		err := r.Meta.PutManifest(t.Context(), meta.PutManifest{
			Repo: meta.RepoName(fmt.Sprint("app", n)), Digest: digest.FromBytes(payload), Payload: payload,
			MediaType: ocispec.MediaTypeImageManifest, Tags: []meta.Tag{"v1"},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	work := func() float64 { return testing.AllocsPerRun(3, func() { r.preview() }) }

	alone := work()
	rules := slices.Repeat([]meta.TagRule{{Repositories: "other/*", Tags: "v*"}}, others)
	if err := r.Meta.SetTagRules(t.Context(), rules, "ann"); err != nil {
		t.Fatal(err)
	}
	if beside := work(); beside > alone+others {
		t.Errorf("%.0f allocations beside %d tag rules, %.0f without", beside, others, alone)
	}
}
