package access

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
)

// withTags returns the event of a request that has changed n tags through a digest.
func withTags(action registry.Action, n int) registry.Event {
	d := digest.FromString("image")
	e := registry.Event{
		Action: action, Object: registry.ObjectManifest, Repo: "team/app", Reference: d.String(), Digest: d,
		Status: http.StatusAccepted,
	}
	for i := range n {
		e.Tags = append(e.Tags, fmt.Sprintf("build-%05d", i))
	}
	return e
}

// search returns the first page of an administrator, and whether tags were not searched.
func (a *Control) search(t *testing.T, text string) (items []api.NamedActivity, lacks bool) {
	t.Helper()
	history, err := a.History()
	if err != nil {
		t.Fatal(err)
	}
	reader, q := activityReader{admin: true}, api.ActivityQuery{Search: text, Limit: 50}
	if items, _, err = selectActivities(t.Context(), history.Activities, reader, q); err != nil {
		t.Fatal(err)
	}
	return items, history.lacksTags(t.Context(), reader, q)
}

func TestASearchFindsEachTagOfARequest(t *testing.T) {
	for _, action := range []registry.Action{registry.Push, registry.Delete, "undelete"} {
		_, start := activityWorld(t)
		a, e := start("first"), withTags(action, 3000)
		a.Audit.recent.add(api.Activity{Act: "push", Repository: "web/shop", Reference: "earlier", Result: "done"})
		a.Audit.addEvent("", "ann", e)
		a.saveActivities(t.Context())

		other := start("second")
		for _, tag := range []string{e.Tags[0], e.Tags[20], e.Tags[2999]} {
			for _, text := range []string{tag, "docker://registry.example:5000/team/app:" + tag} {
				items, lacks := other.search(t, text)
				if len(items) != 1 || items[0].Target != "team/app:"+tag || items[0].OtherTags != "" || lacks {
					t.Errorf("%s: %q finds %d activities; tags are lacking: %t", action, text, len(items), lacks)
				}
			}
		}
		if items, _ := other.search(t, "team/app@"+e.Digest.String()); len(items) != activityTags {
			t.Errorf("%s: the digest finds %d activities", action, len(items))
		}

		items, _ := other.search(t, "")
		if len(items) != activityTags+1 || items[activityTags].Reference != "earlier" {
			t.Fatalf("%s: the first page has %d activities", action, len(items))
		}
		if details := strings.Join(items[activityTags-1].Details(), ""); !strings.Contains(details, "2,980 more tags") {
			t.Errorf("%s: the last tag has the details %q", action, details)
		}
	}
}

func TestASearchKnowsThatARecordLacksTags(t *testing.T) {
	_, start := activityWorld(t)
	a, e := start("first"), withTags(registry.Delete, 50_000)
	a.Audit.recent.add(api.Activity{Act: "push", Repository: "web/shop", Reference: "earlier", Result: "done"})
	a.Audit.addEvent("", "ann", e)
	a.saveActivities(t.Context())

	other := start("second")
	if items, lacks := other.search(t, e.Tags[49_999]); len(items) != 0 || !lacks {
		t.Errorf("the last tag finds %d activities; tags are lacking: %t", len(items), lacks)
	}
	for _, text := range []string{"earlier", e.Tags[1]} {
		if items, _ := other.search(t, text); len(items) != 1 {
			t.Errorf("%q finds %d activities", text, len(items))
		}
	}
}
