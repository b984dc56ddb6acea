package centre_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A forecastFleet is a centre with one site. Its repositories a and b have the tags 1, 2 and 3.
type forecastFleet struct {
	*sitestest.World
	ship *sitestest.Site
}

func newForecastFleet(w *sitestest.World) forecastFleet {
	for _, repo := range []meta.RepoName{"a", "b"} {
		for _, tag := range []meta.Tag{"1", "2", "3"} {
			w.Must(w.Centre.Push(repo, ocitest.NewImage(string(tag)), tag))
		}
	}
	f := forecastFleet{w, w.NewSite("ship", nil)}
	f.ship.Join(false)
	return f
}

// An objectChange is the next document of an object. An empty one deletes a rollout.
type objectChange struct{ Kind, Name, Document string }

func siteChange(kind string, managed bool) objectChange {
	return objectChange{Kind: resource.SiteKind, Name: "ship", Document: fmt.Sprintf(`{"apiVersion":"skerry.dev/v1",`+
		`"kind":"Site","metadata":{"name":"ship","labels":{"kind":%q}},"spec":{"every":"1h","managed":%t}}`, kind, managed)}
}

func rolloutChange(name, kind, repo, tags string) objectChange {
	return objectChange{Kind: resource.RolloutKind, Name: name, Document: fmt.Sprintf(`{"apiVersion":"skerry.dev/v1",`+
		`"kind":"Rollout","metadata":{"name":%q},"spec":{"sites":{"matchLabels":{"kind":%q}},`+
		`"images":[{"repository":%q,"tagRegex":"[%s]"}]}}`, name, kind, repo, tags)}
}

func randomChange(r *rand.Rand) objectChange {
	one := func(all ...string) string { return all[r.IntN(len(all))] }
	kind := one("ship", "ship", "shop")
	switch r.IntN(6) {
	case 0, 1:
		return siteChange(kind, r.IntN(3) > 0)
	case 2:
		return objectChange{Kind: resource.RolloutKind, Name: one("x", "y")}
	}
	return rolloutChange(one("x", "y"), kind, one("a", "b"), one("1", "12", "23", "123"))
}

// forecast returns the lines of a forecast that have a text.
func (f forecastFleet) forecast(q objectChange, text string) string {
	if q.Document == "" {
		q = rolloutChange(q.Name, "none", "a", "1")
	}
	got, err := f.Centre.Forecast(f.T.Context(), meta.Resource{Kind: q.Kind, Doc: []byte(q.Document)})
	f.Must(err)
	other := func(line string) bool { return !strings.Contains(line, text) }
	return strings.Join(slices.DeleteFunc(got.Lines, other), "\n")
}

// apply makes a change, and accepts it if a guard stops it.
func (f forecastFleet) apply(q objectChange) {
	ctx := f.T.Context()
	switch {
	case q.Document == "":
		if err := f.Centre.Meta.DeleteResource(ctx, q.Kind, "", q.Name); !meta.Absent(err) {
			f.Must(err)
		}
	case q.Kind == resource.SiteKind:
		next, err := resource.ReadSite([]byte(q.Document))
		f.Must(err)
		f.Centre.EditSite(q.Name, func(o *resource.SiteObject) { o.Labels, o.Spec = next.Labels, next.Spec })
	default:
		var next resource.RolloutObject
		f.Must(json.Unmarshal([]byte(q.Document), &next))
		f.Centre.EditRollout(q.Name, func(s *resource.RolloutSpec) { *s = next.Spec })
		_, err := f.Centre.Rollouts(ctx, q.Name)
		f.Must(err)
		_, err = f.Centre.ChangeRollout(ctx, api.RolloutChange{Name: q.Name})
		f.Must(err)
	}
}

// sync updates the site and its report, and returns its images.
func (f forecastFleet) sync() (images []string) {
	for range 2 {
		_, err := f.ship.Agent.Change(f.T.Context(), api.CentreChange{Action: api.CentreResume})
		f.Must(err)
		f.Pass(2 * syncTakes)
	}
	for _, repo := range []meta.RepoName{"a", "b"} {
		tags, _ := f.ship.Meta.LastPushes(repo) // the repository may not exist
		for tag := range tags {
			images = append(images, string(repo)+":"+string(tag))
		}
	}
	return images
}

func TestASiteDeletesWhatTheForecastNames(t *testing.T) {
	for seed := range rounds.Of(4, 40) {
		sitestest.Run(t, func(w *sitestest.World) {
			f, r := newForecastFleet(w), rand.New(rand.NewPCG(uint64(seed), 0))
			before := f.sync()
			for step := range 25 {
				q := randomChange(r)
				will, may := f.forecast(q, "will delete"), f.forecast(q, "may delete")
				f.apply(q)
				after := f.sync()
				for _, image := range before {
					gone, sure := !slices.Contains(after, image), strings.Contains(will, image)
					if gone != sure && (!gone || !strings.Contains(may, image)) {
						w.T.Fatalf("seed %d, step %d: %+v has the forecast %v, and turns %v into %v",
							seed, step, q, will+may, before, after)
					}
				}
				before = after
			}
		})
	}
}

func TestASiteDeletesATagThatARolloutHasDroppedWhenTheLastOneGoes(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f := newForecastFleet(w)
		for _, q := range []objectChange{
			siteChange("ship", false), rolloutChange("x", "ship", "a", "12"),
			rolloutChange("y", "ship", "a", "1"), rolloutChange("y", "ship", "b", "1"),
		} {
			f.apply(q)
			f.sync()
		}

		deletion := objectChange{Kind: resource.RolloutKind, Name: "x"}
		got := f.forecast(deletion, "delete")
		if got != "1 site (ship) may delete 1 image that another rollout has dropped: a:1" {
			w.T.Errorf("the forecast is %q", got)
		}
		f.apply(deletion)
		if images := f.sync(); !slices.Equal(images, []string{"a:2", "b:1"}) {
			w.T.Errorf("the site has %v", images)
		}
	})
}

func TestTheLeftoversOfASiteAreUnknownUntilItReports(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f := newForecastFleet(w)
		f.apply(siteChange("ship", true))
		f.apply(rolloutChange("x", "ship", "a", "12"))
		f.sync()
		f.apply(objectChange{Kind: resource.RolloutKind, Name: "x"})

		next := rolloutChange("y", "ship", "a", "3")
		if got := f.forecast(next, ""); !strings.Contains(got, "which ones is unknown") {
			w.T.Errorf("before the report, the forecast is %q", got)
		}
		f.sync()
		if got := f.forecast(next, ""); got != "1 site (ship) may delete 2 images of former rollouts: a:1, a:2" {
			w.T.Errorf("after the report, the forecast is %q", got)
		}
	})
}

func TestAForecastDoesNotCompareAllImagesForEachSite(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		const bits, images = 6, 200
		f := newForecastFleet(w)
		for n := range images {
			w.Must(w.Centre.Push("large", ocitest.NewImage("one"), meta.Tag(fmt.Sprint("v", n))))
		}
		store := func(kind, name, labels, spec string) meta.Resource {
			doc := fmt.Sprintf(`{"apiVersion":"skerry.dev/v1","kind":%q,"metadata":{"name":%q,"labels":{%s}},"spec":{%s}}`,
				kind, name, labels, spec)
			object := meta.Resource{Kind: kind, Name: name, Doc: []byte(doc)}
			_, err := f.Centre.Meta.PutResource(w.T.Context(), object)
			w.Must(err)
			return object
		}
		base := store(resource.RolloutKind, "base", "", `"images":[{"repository":"large"}]`)
		for bit := range bits {
			store(resource.RolloutKind, fmt.Sprint("r", bit), "",
				fmt.Sprintf(`"sites":{"matchLabels":{"b%d":"1"}},"images":[{"repository":"a"}]`, bit))
		}

		var site meta.Resource
		for n := range 1 << bits { // no two sites have the same rollouts
			var labels []string
			for bit := range bits {
				labels = append(labels, fmt.Sprintf(`"b%d":"%d"`, bit, n>>bit&1))
			}
			site = store(resource.SiteKind, fmt.Sprint("s", n), strings.Join(labels, ","), "")
		}

		for _, object := range []meta.Resource{base, site} {
			allocations := testing.AllocsPerRun(1, func() {
				_, err := f.Centre.Forecast(w.T.Context(), object)
				w.Must(err)
			})
			if allocations > 3*images<<bits {
				w.T.Errorf("the forecast for %s takes %.0f allocations", object.Name, allocations)
			}
		}
	})
}
