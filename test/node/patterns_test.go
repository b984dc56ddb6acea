package node_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

var patternTags = []string{"1.2.14", "2.14.0", "PR-3", "pr-1", "pr-22", "release-pr-1", "v2.0"}

// rejectedPattern stands in a table for the selection of a pattern that is an error.
const rejectedPattern = "an error"

// A patternWorld has patternTags in team/app, as deleted tags in gone/app, and in far/app of its upstream.
type patternWorld struct {
	*node
	upstream string
	session  *http.Cookie
}

func newPatternWorld(t *testing.T) patternWorld {
	far, near, l := startCache(t, "")
	for _, tag := range patternTags {
		image := ocitest.NewImage(tag)
		far.pushImage("far/app", tag, image)
		near.pushImage("team/app", tag, image)
		near.pushImage("gone/app", tag, image)
	}

	_, err := near.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"gone/app"}}, ignoreProgress)
	near.noError(err)
	return patternWorld{near, l.host, near.signIn("admin", near.password)}
}

func ignoreProgress(api.ImagesReport) {}

// A patternPlace is a command, an object or a form that takes a pattern.
type patternPlace struct {
	name     string
	isSearch bool // a word without wildcards is any part of a tag
	selects  func(w patternWorld, pattern string) ([]string, error)
}

var patternPlaces = []patternPlace{
	{"ls", false, patternWorld.listed},
	{"rm", false, patternWorld.removed},
	{"undelete", false, patternWorld.restored},
	{"deleted", false, patternWorld.listedAsDeleted},
	{"import", false, patternWorld.imported},
	{"bundle create", false, patternWorld.bundled},
	{"a retention rule", false, patternWorld.retained},
	{"a rollout", false, patternWorld.rolledOut},
	{"a mirror", false, patternWorld.mirrored},
	{"activity", true, patternWorld.inActivities},
	{"the filter of a repository", true, patternPage("images/team/app", `href="/console/images/team/app:([^"]+)"`)},
	{"All that match", true, patternPage("images/team/app/-/delete", `name="tags" value="([^"]*)"`)},
	{"the search for images", true, patternPage("images/", `href="/console/images/team/app:([^"]+)"`)},
	{"the page Deleted", true, patternPage("deleted/", `value="gone/app:([^@"]+)@`)},
	{"the page Activity", true, patternPage("activity/", `href="/console/images/team/app:([^"]+)"`)},
}

func TestEachCommandAndFormSelectsTheSameTags(t *testing.T) {
	faketime.Parallel(t)
	w := newPatternWorld(t)

	for _, c := range []struct{ pattern, want, inSearch string }{
		{pattern: "pr-*", want: "pr-1 pr-22"},
		{pattern: "PR-*", want: "PR-3"},
		{pattern: "2.14*", want: "2.14.0"},
		{pattern: "pr-?", want: "pr-1"},
		{pattern: "*-1", want: "pr-1 release-pr-1"},
		{pattern: "[0-9]*", want: "1.2.14 2.14.0"},
		{pattern: "[^v]*.*", want: "1.2.14 2.14.0"},
		{pattern: "pr-[0-9]", want: "pr-1"},
		{pattern: `v2\.0`, want: "v2.0"},
		{pattern: "pr-1", want: "pr-1", inSearch: "pr-1 release-pr-1"},
		{pattern: "[!v]*", want: rejectedPattern},
		{pattern: "v[", want: rejectedPattern},
		{pattern: "^v.*", want: rejectedPattern},
		{pattern: "{v,r}*", want: rejectedPattern},
	} {
		for _, place := range patternPlaces {
			want := c.want
			if place.isSearch && c.inSearch != "" {
				want = c.inSearch
			}

			tags, err := place.selects(w, c.pattern)
			got := strings.Join(slices.Compact(slices.Sorted(slices.Values(tags))), " ")
			if err != nil {
				got = rejectedPattern
			}
			if got != want {
				t.Errorf("%s: %s gives %q (%v), want %q", place.name, c.pattern, got, err, want)
			}
		}

		w.wantProtected(c.pattern, c.want)
		w.wantReady(c.pattern, c.want != rejectedPattern)
	}
}

// wantProtected checks a rule for immutable tags, which rejects classes and escapes.
func (w patternWorld) wantProtected(pattern, want string) {
	if strings.ContainsAny(pattern, `[\`) {
		want = rejectedPattern
	}

	rule := meta.TagRule{Repositories: "team/app", Tags: pattern}
	setRules := func(rules ...meta.TagRule) error {
		return w.client().ChangeTagRules(w.t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) { return rules, nil })
	}
	got := rejectedPattern
	if setRules(rule) == nil {
		deletable, err := w.removed("*")
		w.noError(errors.Join(err, setRules()))
		got = strings.Join(matchingTags(func(tag string) bool { return !slices.Contains(deletable, tag) }), " ")
	}
	if got != want {
		w.t.Errorf("tag protect: %s gives %q, want %q", pattern, got, want)
	}
}

func (w patternWorld) wantReady(pattern string, valid bool) {
	q := api.ReadyRequest{Images: []api.NeededImage{{Name: "/team/app:" + pattern}}}
	if r, err := w.client().Ready(w.t.Context(), q); (err == nil) != valid || valid && !r.Ready {
		w.t.Errorf("ready: %s gives %+v, %v", pattern, r, err)
	}
}

func TestEachListSelectsTheRepositoriesOfRm(t *testing.T) {
	faketime.Parallel(t)
	w, ctx := newPatternWorld(t), t.Context()
	w.pushImage("steam/app", "1", ocitest.NewImage("other"))

	for pattern, want := range map[string]string{
		"team/*": "team/app", "?team/*": "steam/app", "*eam/a??": "steam/app team/app", "team//*": rejectedPattern,
	} {
		check := func(name string, repos []string, err error) {
			got := strings.Join(slices.Compact(slices.Sorted(slices.Values(repos))), " ")
			if err != nil {
				got = rejectedPattern
			}
			if got != want {
				t.Errorf("%s: %s gives %q (%v), want %q", name, pattern, got, err, want)
			}
		}

		q := api.ImagesRequest{Images: []string{pattern}, DryRun: true}
		removed, err := w.client().DeleteImages(ctx, q, ignoreProgress)
		check("rm", namesIn(removed.Images, func(i api.ChangedImage) meta.RepoName { return i.Repository }), err)

		listed, err := w.client().Repositories(ctx, api.RepositoriesQuery{Match: pattern})
		check("ls", namesIn(listed.Items, func(r api.Repository) meta.RepoName { return r.Name }), err)

		did, err := w.client().Activities(ctx, api.ActivityQuery{Search: pattern})
		check("activity", namesIn(did.Items, func(a api.NamedActivity) meta.RepoName { return a.Repository }), err)

		q.DryRun = false
		_, _ = w.client().DeleteImages(ctx, q, ignoreProgress) // the dry run has shown the error
		deleted, err := w.client().Deleted(ctx, pattern)
		check("deleted", namesIn(deleted, func(d meta.Deleted) meta.RepoName { return d.Repo }), err)

		restored, err := w.client().UndeleteImages(ctx, q, ignoreProgress)
		check("undelete", namesIn(restored.Images, func(i api.ChangedImage) meta.RepoName { return i.Repository }), err)
	}

	for _, q := range []api.RepositoriesQuery{{Match: "Team/*"}, {Within: "Team"}} {
		_, err := w.client().Repositories(ctx, q)
		wantStatus(t, http.StatusBadRequest, err)
	}
}

func namesIn[T any, Name ~string](all []T, name func(T) Name) (names []string) {
	for _, one := range all {
		names = append(names, string(name(one)))
	}
	return names
}

func matchingTags(matches func(tag string) bool) []string {
	return slices.DeleteFunc(slices.Clone(patternTags), func(tag string) bool { return !matches(tag) })
}

func firstTag(i api.ChangedImage) meta.Tag { return i.Tags[0] }

func (w patternWorld) listed(pattern string) ([]string, error) {
	page, err := w.client().Tags(w.t.Context(), api.TagsQuery{Repository: "team/app", Match: pattern})
	return namesIn(page.Items, func(i api.TaggedImage) meta.Tag { return i.Tag }), err
}

func (w patternWorld) removed(pattern string) ([]string, error) {
	q := api.ImagesRequest{Images: []string{"team/app:" + pattern}, DryRun: true}
	r, err := w.client().DeleteImages(w.t.Context(), q, ignoreProgress)
	return namesIn(r.Images, firstTag), err
}

func (w patternWorld) restored(pattern string) ([]string, error) {
	q := api.ImagesRequest{Images: []string{"gone/app:" + pattern}, DryRun: true}
	r, err := w.client().UndeleteImages(w.t.Context(), q, ignoreProgress)
	return namesIn(r.Images, firstTag), err
}

func (w patternWorld) listedAsDeleted(pattern string) ([]string, error) {
	all, err := w.client().Deleted(w.t.Context(), "gone/*:"+pattern)
	return namesIn(all, func(d meta.Deleted) meta.Tag { return d.Tags[0] }), err
}

func (w patternWorld) imported(pattern string) ([]string, error) {
	q := api.ImportRequest{Source: w.upstream + "/far/app", DryRun: true}
	q.Filter.Tags = []string{pattern}
	r, err := w.client().Import(w.t.Context(), q, func(api.ImportReport) {})
	return namesIn(r.Images, func(i api.ImportedImage) meta.Tag { return i.Tag }), err
}

func (w patternWorld) bundled(pattern string) (tags []string, err error) {
	client, err := remote.New(remote.Config{Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) {
		return socketTransport{socketClient(w.data)}, nil
	}})
	w.noError(err)

	q := bundle.Request{Images: []string{"registry.test/team/app:" + pattern}, PartSize: 1 << 20}
	index, err := bundle.Creator{From: bundle.Registries{Client: client}}.Create(w.t.Context(), w.t.TempDir(), q)
	for _, repo := range index.Repositories {
		for _, m := range repo.Manifests {
			tags = append(tags, m.Tags...)
		}
	}
	return tags, err
}

func patternObject(kind, spec string, values ...any) string {
	return "{apiVersion: skerry.dev/v1, kind: " + kind + ", metadata: {name: p}, spec: " +
		fmt.Sprintf(spec, values...) + "}"
}

func (w patternWorld) retained(pattern string) ([]string, error) {
	draft := patternObject(resource.RetentionKind, "{rules: [{repositories: [team/app], tags: [%q]}]}", pattern)
	r, err := w.client().Retain(w.t.Context(), api.RetentionRequest{DryRun: true, Draft: draft})
	return namesIn(r.Images, func(t api.RetainedTag) meta.Tag { return t.Tag }), err
}

func (w patternWorld) rolledOut(pattern string) ([]string, error) {
	doc := patternObject(resource.RolloutKind, "{images: [{repository: team/app, tags: [%q]}]}", pattern)
	applied, err := w.client().ApplyObject(w.t.Context(), api.ApplyRequest{Document: doc, DryRun: true})
	if err != nil {
		return nil, err
	}

	rollout, err := resource.ReadRollout(applied.Document)
	w.noError(err)
	return matchingTags(rollout.Fits[0]), nil
}

func (w patternWorld) mirrored(pattern string) ([]string, error) {
	doc := patternObject(resource.UpstreamKind, "{registry: up.test, mirror: [{repository: app, tags: [%q]}]}", pattern)
	applied, err := w.client().ApplyObject(w.t.Context(), api.ApplyRequest{Document: doc, DryRun: true})
	if err != nil {
		return nil, err
	}

	upstream, err := resource.ReadUpstream(applied.Document)
	w.noError(err)
	return matchingTags(upstream.Mirror[0].Tags), nil
}

func (w patternWorld) inActivities(pattern string) ([]string, error) {
	page, err := w.client().Activities(w.t.Context(), api.ActivityQuery{Search: "team/app:" + pattern, Kind: "push"})
	return namesIn(page.Items, func(a api.NamedActivity) string { return a.Reference }), err
}

// patternPage returns the selection of a page with a search. The group of the expression finds tags in the page.
func patternPage(path, expression string) func(patternWorld, string) ([]string, error) {
	return func(w patternWorld, pattern string) (tags []string, err error) {
		resp, page := w.browse(w.session, http.MethodGet, "/console/"+path+"?q="+url.QueryEscape(pattern), nil)
		explains := strings.Contains(page, "can match no tag") || strings.Contains(page, "to exclude them")
		if explains || resp.StatusCode == http.StatusBadRequest {
			return nil, errors.New("the page shows an error")
		}

		for _, found := range regexp.MustCompile(expression).FindAllStringSubmatch(page, -1) {
			tags = append(tags, strings.Fields(found[1])...)
		}
		return tags, nil
	}
}
