package sites_test

import (
	"errors"
	"maps"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta/metatest"
)

// signed returns a list of images with so many referrers each.
func signed(images, referrers int) sites.List {
	list := sites.List{}
	for n := range images {
		d, a := digest.FromString(strconv.Itoa(n)), new(api.Attachments)
		for r := range referrers {
			of := digest.FromString(d.String() + strconv.Itoa(r))
			a.Manifests = append(a.Manifests, api.Attachment{Digest: digest.FromString(of.String()), Subject: of})
		}
		list[sites.Ref{Repository: "app", Digest: d}] = a
	}
	return list
}

func encode(t *testing.T, list sites.List) (digest.Digest, sites.Documents) {
	t.Helper()
	d, docs, err := list.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return d, docs
}

func TestAListLargerThanARecordChangesInOnePart(t *testing.T) {
	lists, list := sites.NewRevisions(metatest.Open(t), "Revision").Lists, signed(1000, 17)
	before, docs := encode(t, list)
	if err := lists.Store(t.Context(), before, docs); err != nil {
		t.Fatal(err)
	}
	list[sites.Ref{Repository: "app", Digest: digest.FromString("7")}].Truncated = "changed"
	after, docs := encode(t, list)
	maps.DeleteFunc(docs, func(d digest.Digest, _ []byte) bool { return lists.Has(d) })
	if len(docs) != 2 {
		t.Errorf("%d documents have changed, want the root and one part", len(docs))
	}
	err := errors.Join(lists.Store(t.Context(), after, docs), lists.Keep(t.Context(), []digest.Digest{after}))
	if err != nil || lists.Has(before) {
		t.Fatalf("the earlier list is still stored, or: %v", err)
	}
	if got, err := sites.Reader(lists.JSON).List(after); err != nil || !reflect.DeepEqual(got, list) {
		t.Errorf("the stored list differs, or: %v", err)
	}
}

func TestOnlyACompleteAndValidListIsStored(t *testing.T) {
	lists := sites.NewRevisions(metatest.Open(t), "Revision").Lists
	if d, _ := encode(t, nil); d != sites.EmptyList {
		t.Errorf("the empty list is %s", d)
	}
	d, docs := encode(t, signed(200, 1))
	for lost := range docs {
		rest := maps.Clone(docs)
		rest[lost] = []byte("null")
		if err := lists.Store(t.Context(), d, rest); !errors.Is(err, sites.ErrList) {
			t.Errorf("with a changed document: %v", err)
		}
	}
	d, docs = encode(t, sites.List{{Digest: d}: {Manifests: []api.Attachment{{Digest: d, Tag: "latest"}}}})
	if err := lists.Store(t.Context(), d, docs); !errors.Is(err, sites.ErrList) {
		t.Errorf("with an ordinary tag: %v", err)
	}
}

func TestARowShowsWhichListTheSiteHasChecked(t *testing.T) {
	revisions := sites.NewRevisions(metatest.Open(t), "Revision")
	now, list := revision(t, revisions, "a"), digest.FromString("list")
	for name, c := range map[string]struct {
		want, got      digest.Digest
		state, problem string
	}{
		"the present list":        {list, list, api.StateReady, ""},
		"an earlier list":         {list, sites.EmptyList, api.StateWaiting, "latest changes"},
		"no list":                 {list, "", api.StateWaiting, "latest changes"},
		"no list, nothing signed": {sites.EmptyList, "", api.StateReady, ""},
	} {
		wanted := &sites.DesiredState{Rollouts: []sites.Rollout{{Revision: now, Attached: c.want}}}
		r := &sites.Report{Rollouts: []sites.RolloutReport{{Revision: now, Attached: c.got}}}
		row := sites.NewJudge(revisions, nil).Row(wanted, "", r, time.Time{})
		if row.State != c.state || !strings.Contains(row.Problem, c.problem) || c.problem == "" && row.Problem != "" {
			t.Errorf("%s: %s (%s), want %s (%s)", name, row.State, row.Problem, c.state, c.problem)
		}
	}
}
