package node_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/faketime"
)

// warningsOf sends a request that changes tags, and returns its warnings.
func (n *node) warningsOf(request any) string {
	n.t.Helper()
	ctx, client := outcome.WithWarnings(n.t.Context()), n.client()
	client.HTTP = &http.Client{Transport: warningTransport{http.DefaultTransport}}

	n.noError(changeTags(ctx, client, request))
	return strings.Join(outcome.Warnings(ctx), "\n")
}

type undeletion api.ImagesRequest

func changeTags(ctx context.Context, client *api.Client, request any) (err error) {
	switch q := request.(type) {
	case api.RevertRequest:
		_, err = client.RevertTag(ctx, q)
	case api.CopyRequest:
		_, err = client.CopyImage(ctx, q)
	case api.ImportRequest:
		_, err = client.Import(ctx, q, func(api.ImportReport) {})
	case api.ImagesRequest:
		_, err = client.DeleteImages(ctx, q, func(api.ImagesReport) {})
	case undeletion:
		_, err = client.UndeleteImages(ctx, api.ImagesRequest(q), func(api.ImagesReport) {})
	default:
		err = fmt.Errorf("unknown request %T", q)
	}
	return err
}

func (n *node) wantNoWarning(request any) {
	n.t.Helper()
	if got := n.warningsOf(request); got != "" {
		n.t.Errorf("%v has the warning %q", request, got)
	}
}

func TestAChangeThatACacheWillUndoGetsAWarning(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	host := n.cacheOfOrigin(origin, "freshFor: 0s")
	good, broken := ocitest.NewImage("good"), ocitest.NewImage("broken")
	for _, i := range []ocitest.Image{good, broken} {
		origin.Add("app", "stable", i)
		n.wantNoWarning(api.ImportRequest{Source: host + "/app:stable"})
	}

	source, culprit := "far/app@"+good.Digest.String(), "far/app@"+broken.Digest.String()
	pin := api.CopyRequest{Source: source, Target: "far/app:stable"}
	deletion := api.ImagesRequest{Images: []string{pin.Target}}
	for _, q := range []any{ // all these are reverts, which last
		api.RevertRequest{Image: pin.Target},
		pin,
		api.ImportRequest{Source: host + "/app@" + good.Digest.String(), Tag: "stable"},
	} {
		n.wantNoWarning(q)
		n.wantTag(pin.Target, good)
		n.wantNoWarning(api.CopyRequest{Source: culprit, Target: pin.Target})
	}

	n.wantNoWarning(pin)
	wantText(t, n.warningsOf(deletion), "skerry block")
	n.wantNoWarning(undeletion(deletion))
	n.wantTag(pin.Target, good)

	n.wantNoWarning(api.CopyRequest{Source: source, Target: "far/app:own"})
	n.wantNoWarning(api.CopyRequest{Source: source, Target: "team/app:stable"})
	n.wantNoWarning(api.ImagesRequest{Images: []string{"team/app:stable"}})

	origin.Add("app", "latest", broken)
	copied := api.CopyRequest{Source: source, Target: "far/app:latest"}
	wantText(t, n.warningsOf(copied), "skerry block "+culprit)

	n.block(culprit)
	n.wantNoWarning(copied)
	n.wantTag(copied.Target, good)

	n.wantTag(pin.Target, origin.Add("app", "stable", ocitest.NewImage("fixed")))
}

func TestAMoveGetsNoWarningIfTheScheduledImportKeepsIt(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	host := n.cacheOfOrigin(origin, "")
	origin.Add("app", "1", ocitest.NewImage("theirs"))
	n.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\nspec: {registrySources: " +
		"{insecureRegistries: ['" + host + "']}, allowedRegistriesForImport: [{domainName: '" + host + "'}]}\n")

	for tag, scheduled := range map[string]bool{"follows": true, "once": false} {
		n.want(http.StatusCreated, http.MethodPost, "/apis/image.openshift.io/v1/namespaces/team/imagestreamimports",
			"application/json", fmt.Appendf(nil, `{"metadata":{"name":"app"},"spec":{"import":true,"images":[{"to":{"name":%q},
			"from":{"kind":"DockerImage","name":"%s/app:1"},"importPolicy":{"scheduled":%t}}]}}`, tag, host, scheduled))
	}
	n.pushImage("team/app", "own", ocitest.NewImage("own"))

	n.wantNoWarning(api.CopyRequest{Source: "team/app:own", Target: "team/app:once"})
	n.wantNoWarning(api.CopyRequest{Source: "team/app:own", Target: "team/app:follows"})
}

func TestAStreamReplacesAPushOnlyForAChangedSpec(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	var down atomic.Bool
	host := n.cacheOfOrigin(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		origin.ServeHTTP(w, r)
	}), "")
	n.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\nspec: {registrySources: " +
		"{insecureRegistries: ['" + host + "']}, allowedRegistriesForImport: [{domainName: '" + host + "'}]}\n")
	n.pushImage("team/app", "1", ocitest.NewImage("own"))
	n.want(http.StatusOK, http.MethodPatch, "/apis/image.openshift.io/v1/namespaces/team/imagestreams/app",
		"application/merge-patch+json", fmt.Appendf(nil, `{"spec":{"tags":[{"name":"1",
		"from":{"kind":"DockerImage","name":"%s/app:1"},"importPolicy":{"scheduled":true}}]}}`, host))
	wait.For(faketime.Context(t.Context()), time.Minute) // the first import fails

	theirs := origin.Add("app", "1", ocitest.NewImage("theirs"))
	wait.For(faketime.Context(t.Context()), scheduledImportsWithin)
	n.wantTag("team/app:1", theirs)

	patch := ocitest.NewImage("patch")
	n.pushImage("team/app", "1", patch)
	wait.For(faketime.Context(t.Context()), scheduledImportsWithin)
	n.wantTag("team/app:1", patch)

	for _, fails := range []bool{true, false} {
		down.Store(fails)
		wait.For(faketime.Context(t.Context()), scheduledImportsWithin)
		_, stream := n.do(http.MethodGet, "/apis/image.openshift.io/v1/namespaces/team/imagestreams/app", "", nil)
		if strings.Contains(stream, "ImportSuccess") != fails {
			t.Errorf("the import fails: %t, but the stream is %s", fails, stream)
		}
		n.wantTag("team/app:1", patch)
	}
}

const scheduledImportsWithin = 20 * time.Minute
