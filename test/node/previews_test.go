package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// previewedBytes is the size of a layer of a previewWorld.
const previewedBytes = 100_000

// A previewWorld has the builds 1 to 4 and the immutable tag v1 in team/app, and a quota with room for two more tags.
// build-1 was promoted to prod/app. The tags of team/old and web/old are deleted. The upstream has other images.
type previewWorld struct {
	*node
	far      *node
	upstream string
}

func newPreviewWorld(t *testing.T) previewWorld {
	far, n, l := startCache(t, "")
	for i, tag := range []string{"v1", "build-1", "build-2", "build-3", "build-4"} {
		image := n.pushImage("team/app", tag, ocitest.NewImage(tag, layer(byte(i), previewedBytes)))
		if tag == "build-1" {
			n.pushImage("prod/app", tag, image)
		}
		far.pushImage("far/app", tag, ocitest.NewImage("far "+tag))
		n.pushImage("team/old", tag, ocitest.NewIndex("old "+tag))
	}
	n.pushImage("web/old", "v1", ocitest.NewImage("web"))

	_, err := n.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"*/old:*"}}, ignoreProgress)
	n.noError(err)
	n.noError(n.client().ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
		return []meta.TagRule{{Repositories: "team/app", Tags: "v*"}}, nil
	}))
	n.quota("{openshift.io/image-tags: 7}")
	n.apply("{apiVersion: skerry.dev/v1, kind: RetentionPolicy, metadata: {name: builds}, " +
		"spec: {rules: [{repositories: [team/app], keep: {mostRecentlyPushedCount: 1}}]}}")
	return previewWorld{n, far, l.host}
}

// A previewedCommand runs a command, and returns its report without the fields that name the kind or the time of a run.
type previewedCommand func(w previewWorld, dryRun bool) (report any, err error)

func TestEachDryRunEqualsItsRun(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		run  previewedCommand
		want string // an expression for the report, so that two empty reports fail
	}{
		"rm":                     {previewedRm("team/app:*"), `build-4.*team/app:v1","reason":"the tag is protected`},
		"undelete of tags":       {previewedUndelete("*/old:*"), `"web/old".*team/old:[^"]+","reason":"exceeded quota`},
		"undelete of all":        {previewedUndelete("team/old", "web/old"), `"web/old".*exceeded quota`},
		"retention":              {previewedRetention, `"deleted":3`},
		"gc":                     {previewedCollection, `^\[16,`},
		"mv of an immutable tag": {previewedMove("team/app", "web/app"), `the tag is protected`},
		"mv into a quota":        {previewedMove("prod/app", "team/new"), `"target":"team/new"`},
		"mv into a full quota":   {afterQuota(5, previewedMove("prod/app", "team/new")), `exceeded quota`},
		"import of a list":       {afterImportOfV2(previewedImport("", "*")), `"tag":"new".*team/app:v2 is immutable`},
		"import of one tag":      {previewedImport(":v1"), `team/app:v1 is immutable`},
		"import without trust":   {afterPolicy(previewedImport(":build-1")), `(?i)signature`},
	} {
		faketime.Run(t, name, func(t *testing.T) {
			w := newPreviewWorld(t)
			preview, run := describeOutcome(c.run(w, true)), describeOutcome(c.run(w, false))
			if preview != run || !regexp.MustCompile(c.want).MatchString(run) {
				t.Errorf("the dry run gives\n%s\nand the run\n%s\nwant both with %s", preview, run, c.want)
			}
		})
	}
}

// failedStep matches the part of a message that names the command of the log, which a dry run does not have.
var failedStep = regexp.MustCompile(`import manifest \S+ from \S+ into \S+ `)

func describeOutcome(report any, err error) string {
	text, _ := json.Marshal(report) // reports are JSON already
	return failedStep.ReplaceAllString(fmt.Sprintf("%s %v", text, err), "")
}

func previewedRm(images ...string) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		r, err := w.client().DeleteImages(w.t.Context(), api.ImagesRequest{Images: images, DryRun: dryRun}, ignoreProgress)
		r.DryRun, r.Until = false, time.Time{}
		return r, err
	}
}

func previewedUndelete(images ...string) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		r, err := w.client().UndeleteImages(w.t.Context(), api.ImagesRequest{Images: images, DryRun: dryRun}, ignoreProgress)
		r.DryRun = false
		return r, err
	}
}

func previewedRetention(w previewWorld, dryRun bool) (any, error) {
	r := w.retain(dryRun)
	r.DryRun, r.Until = false, time.Time{}
	return r, nil
}

func previewedCollection(w previewWorld, dryRun bool) (any, error) {
	r := w.collectNow(dryRun)
	return []int64{r.Manifests, r.Bytes}, nil
}

func previewedMove(from, to string) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		r, err := w.client().MoveRepository(w.t.Context(), api.MoveRequest{Source: from, Target: to, DryRun: dryRun})
		r.DryRun = false
		return r, err
	}
}

func previewedImport(tag string, patterns ...string) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		q := api.ImportRequest{Source: w.upstream + "/far/app" + tag, Repository: "team/app", DryRun: dryRun}
		q.Filter.Tags = patterns
		r, err := w.client().Import(w.t.Context(), q, func(api.ImportReport) {})
		if len(r.Images) == 0 { // a report of the progress may have preceded the error
			r.Images = nil
		}
		return []any{r.Images, r.Lacking, r.Notes}, err
	}
}

func afterQuota(tags int, run previewedCommand) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		w.quota(fmt.Sprintf("{openshift.io/image-tags: %d}", tags))
		return run(w, dryRun)
	}
}

// afterImportOfV2 first imports an immutable tag, which then moves at the upstream.
func afterImportOfV2(run previewedCommand) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		if dryRun {
			w.far.pushImage("far/app", "v2", ocitest.NewImage("first"))
			_, err := previewedImport(":v2")(w, false)
			w.noError(err)

			w.far.pushImage("far/app", "v2", ocitest.NewImage("second"))
			w.far.pushImage("far/app", "new", ocitest.NewImage("new"))
		}
		return run(w, dryRun)
	}
}

func afterPolicy(run previewedCommand) previewedCommand {
	return func(w previewWorld, dryRun bool) (any, error) {
		if dryRun {
			w.requires(newSigner(w.t), w.upstream)
		}
		return run(w, dryRun)
	}
}

func TestPagesAndCommandsPromiseTheSameBytes(t *testing.T) {
	faketime.Parallel(t)
	w := newPreviewWorld(t)
	freed := w.retain(true).FreedBytes
	if freed/previewedBytes != 2 {
		t.Fatalf("retention frees %d bytes, want those of two builds that were not promoted", freed)
	}

	session := w.signIn("admin", w.password)
	for _, path := range []string{"images/team/app", "images/team/app/-/preview", "teams/team"} {
		_, page := w.browse(session, http.MethodGet, "/console/"+path, nil)
		if want := "will delete 3 tags and free " + human.Size(freed); !strings.Contains(page, want) {
			t.Errorf("%s lacks %q", path, want)
		}
	}
}

func TestDeletingARepositoryFreesNoBlobThatOnlyItsUpstreamHas(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startCache(t, "")
	far.pushImage("far/app", "1", ocitest.NewImage("app", layer(1, previewedBytes)))
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/far/app/manifests/1", "", nil)

	page, err := near.client().Repositories(t.Context(), api.RepositoriesQuery{})
	near.noError(err)
	if r := page.Items[0]; r.Bytes < previewedBytes || r.FreedBytes >= previewedBytes {
		t.Errorf("the repository has %d bytes, and its deletion would free %d", r.Bytes, r.FreedBytes)
	}
}
