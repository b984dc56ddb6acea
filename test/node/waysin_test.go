package node_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/files"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

// A way in has had its effect when machines get the bad image by the tag stable.
func TestEachWayInObeysEachRule(t *testing.T) {
	t.Parallel()
	rules := []wayRule{
		immutableRule, blockRule, imageIDRule, gateRule, readOnlyRule,
		{name: "guarded tag", says: "vulnerability", gate: "failOn: high, pushes: true"},
		{name: "quota", says: "quota", set: func(w *wayWorld) {
			w.apply("apiVersion: skerry.dev/v1\nkind: ResourceQuota\nmetadata: {name: tiny}\n" +
				"spec: {namespace: " + w.repo.Namespace() + ", hard: {storage: 1}}")
		}},
		{name: "signature", says: "sign", set: func(w *wayWorld) {
			w.requireForPushes(newSigner(w.t), cmp.Or(w.origin, "localhost/team"))
		}},
	}
	checkWays(t, waysIn(), rules, func(w *wayWorld) (bool, string) {
		got := w.pullStable()
		return got.body == string(w.bad.Payload), got.head.Get("Warning") + got.body
	})
}

func waysIn() []way {
	push := cells{
		"immutable": obeys, "quota": obeys, "signature": obeys, "block": obeys, "image ID": obeys, "gate": obeys,
		"guarded tag": obeys, "read-only": obeys,
	}
	retag := push.except(cells{"quota": exempt("the repository has the image already")})
	fetched := push.except(cells{
		"quota":     exempt("only administrators choose these images"),
		"read-only": exempt("registries that take no pushes must stay up to date"),
	})
	noMove := unrelated("it replaces no tag")
	restored := push.except(cells{"immutable": noMove, "guarded tag": noMove})
	artifact := unrelated("files are no container image")
	followed := testedBy("kube/imagestream", "TestATagFollowsOnlyIfItsRepositoryAllowsIt")
	promoted := testedBy("kube/imagestream", "TestAPromotionWaitsUntilItsImageIsAdmitted")
	return []way{
		{name: "push", prepare: inByPush, cells: push},
		{name: "copy", prepare: inByCopy("lab/app"), cells: push},
		{name: "tag", prepare: inByCopy("team/app"), cells: retag},
		{name: "tag revert", prepare: inByRevert, cells: retag},
		{name: "oc tag", prepare: inByStreamTag, cells: push},
		{name: "bundle load", prepare: inByLoad, cells: push.except(cells{
			"signature": exempt("on the node itself, the command checks the signatures for the source"),
		})},
		{name: "upload", prepare: inByUpload, cells: push.except(cells{
			"image ID": artifact, "gate": exempt(artifact.reason), "guarded tag": exempt(artifact.reason),
			"signature": exempt("on the node itself, files need no signature"),
		})},
		{name: "import", prepare: inByImport, cells: fetched},
		{name: "oc import-image", prepare: inByStreamImport, cells: push},
		{name: "cache", repo: "plant/team/app", prepare: inByCache, cells: fetched},
		{name: "mirror", repo: "plant/team/app", prepare: inByMirror, cells: fetched},
		{name: "site", prepare: inByRollout, cells: push.except(cells{"quota": fetched["quota"]})},
		{name: "mv", prepare: inByMove, cells: restored},
		{name: "undelete", prepare: inByUndelete, cells: restored.except(cells{
			"signature": exempt("the image had this tag before"),
			"read-only": exempt("the grace period goes on in that mode"),
		})},
		{name: "oc tag in OpenShift", cells: cells{
			"immutable": followed, "signature": followed, "guarded tag": followed,
			"block": promoted, "image ID": promoted, "gate": promoted,
			"quota":     unrelated("the API server has admitted the tag by its own quotas"),
			"read-only": unrelated("the tag has changed in the API server, and pods name its image already"),
		}},
	}
}

func inByPush(w *wayWorld) attempt {
	w.runGood()
	to := ocitest.Registry{URL: w.url, Client: w.over, User: "admin", Password: w.password}
	return func() any { return w.bad.TryPush(w.t.Context(), to, "team/app", "stable") }
}

func inByCopy(from string) func(*wayWorld) attempt {
	return func(w *wayWorld) attempt {
		w.runGood()
		w.pushImage(from, "next", w.bad)
		q := api.CopyRequest{Source: from + ":next", Target: w.stable()}
		return func() any { return both(w.client().CopyImage(w.t.Context(), q)) }
	}
}

func inByRevert(w *wayWorld) attempt {
	w.pushImage("team/app", "stable", w.bad)
	w.runGood()
	q := api.RevertRequest{Image: w.stable(), Revision: 1}
	return func() any { return both(w.client().RevertTag(w.t.Context(), q)) }
}

// toStreams returns an attempt that sends a request of oc.
func (w *wayWorld) toStreams(method, path, body string) attempt {
	return func() any {
		_, told := w.do(method, "/apis/image.openshift.io/v1/namespaces/team/"+path, "application/json", []byte(body))
		return told
	}
}

func inByStreamTag(w *wayWorld) attempt {
	w.runGood()
	w.pushImage("lab/app", "next", w.bad)
	return w.toStreams(http.MethodPut, "imagestreamtags/app:stable", `{"metadata":{"name":"app:stable"},
		"tag":{"from":{"kind":"ImageStreamImage","namespace":"lab","name":"app@`+w.bad.Digest.String()+`"}}}`)
}

// socketTarget is the target of commands that run on the node itself.
func (n *node) socketTarget() bundle.Target {
	over := socketOf(n.data)
	over.ExpectContinueTimeout = time.Minute // the registry may not read a body
	return bundle.Target{HTTP: &http.Client{Transport: faketime.Transport(over)}, Base: "http://skerry"}
}

func inByLoad(w *wayWorld) attempt {
	w.runGood()
	far := newNode(w.t)
	far.pushImage("team/app", "stable", w.bad)
	disk, err := far.bundleStable()
	w.noError(err)
	return func() any { return both(bundle.Loader{To: w.socketTarget()}.Load(w.t.Context(), disk)) }
}

// uploadFile adds a file to the tag stable.
func (n *node) uploadFile(repo, name string, replace bool) (files.Report, error) {
	path := filepath.Join(n.t.TempDir(), name)
	n.noError(os.WriteFile(path, []byte(name), 0o600))
	n.noError(os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
	selected, err := files.Collect(n.t.Context(), []string{path})
	n.noError(err)
	uploader := files.Uploader{To: n.socketTarget(), Repository: repo, Tag: "stable", Replace: replace}
	return uploader.Upload(n.t.Context(), selected)
}

// uploadBad makes a tag with one file the bad image.
func (w *wayWorld) uploadBad(repo string) {
	report, err := w.uploadFile(repo, "bad", true)
	w.noError(err)
	w.bad.Digest = report.Digest
	w.bad.Payload = []byte(w.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/manifests/stable", "", nil))
}

func inByUpload(w *wayWorld) attempt {
	w.uploadBad("lab/app")
	_, err := w.uploadFile("team/app", "good", true)
	w.noError(err)
	return func() any { return both(w.uploadFile("team/app", "bad", true)) }
}

// badSource returns the name of the bad image in another registry.
func (w *wayWorld) badSource() string {
	far := newNode(w.t)
	far.pushImage("org/app", "stable", w.bad)
	return w.cacheOf(far).host + "/org/app:stable"
}

func inByImport(w *wayWorld) attempt {
	w.runGood()
	q := api.ImportRequest{Source: w.badSource(), Repository: w.repo}
	return func() any { return both(w.client().Import(w.t.Context(), q, func(api.ImportReport) {})) }
}

func inByStreamImport(w *wayWorld) attempt {
	w.runGood()
	return w.toStreams(http.MethodPost, "imagestreamimports", `{"metadata":{"name":"app"},"spec":{"import":true,
		"images":[{"to":{"name":"stable"},"from":{"kind":"DockerImage","name":"`+w.badSource()+`"}}]}}`)
}

// cacheGood lets machines run the good image of an upstream.
func (w *wayWorld) cacheGood() (far *node, l *upstreamProxy) {
	far = newNode(w.t)
	far.pushImage("team/app", "stable", w.good)
	l = w.cacheOf(far)
	w.origin = l.host
	w.awaitServed(w.good)
	return far, l
}

func inByCache(w *wayWorld) attempt {
	far, _ := w.cacheGood()
	far.pushImage("team/app", "stable", w.bad)
	return func() any { // a held tag may not give the reason
		return w.doAs(w.machine, http.MethodGet, fmt.Sprint("/v2/", w.repo, "/manifests/", w.bad.Digest), nil).body
	}
}

func inByMirror(w *wayWorld) attempt {
	far, l := w.cacheGood()
	w.upstream(l, "freshFor: 1h")
	w.awaitServed(w.good)
	far.pushImage("team/app", "stable", w.bad)
	return func() any { return w.mirrorStable(l) }
}

// mirrorStable starts a mirror, and returns its status.
func (n *node) mirrorStable(l *upstreamProxy) string {
	n.upstream(l, "freshFor: 1h, mirror: [{repository: team/app}]")
	s, err := n.client().Status(n.t.Context())
	n.noError(err)
	return fmt.Sprintf("%+v", s.Upstreams)
}

// join makes n the site ship of a centre.
func (n *node) join(centre *node) {
	centre.apply("apiVersion: skerry.dev/v1\nkind: Site\nmetadata: {name: ship}\nspec: {every: 1s}\n")
	token, err := centre.client().SiteToken(n.t.Context(), api.SiteTokenRequest{Site: "ship"})
	n.noError(err)
	_, err = n.client().ChangeCentre(n.t.Context(), api.CentreChange{Action: "join", URL: centre.url, Token: token.Token})
	n.noError(err)
}

// rollOutGood lets machines run the good image of a centre.
func (w *wayWorld) rollOutGood() (centre *node) {
	centre = newNode(w.t)
	centre.pushImage("team/app", "stable", w.good)
	centre.rollOut()
	w.join(centre)
	w.origin = strings.TrimPrefix(centre.url, "http://")
	w.awaitServed(w.good)
	return centre
}

func (w *wayWorld) siteStatus() string {
	return w.want(http.StatusOK, http.MethodGet, api.Prefix+"/centre", "", nil)
}

func inByRollout(w *wayWorld) attempt {
	centre := w.rollOutGood()
	release := sync.OnceFunc(func() { centre.pushImage("team/app", "stable", w.bad) })
	return func() any {
		release()
		return w.siteStatus()
	}
}

func inByMove(w *wayWorld) attempt {
	w.pushImage("lab/app", "stable", w.bad)
	q := api.MoveRequest{Source: "lab/app", Target: "team/app"}
	return func() any { return both(w.client().MoveRepository(w.t.Context(), q)) }
}

func inByUndelete(w *wayWorld) attempt {
	w.pushImage("team/app", "stable", w.bad)
	w.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+w.bad.Digest.String(), "", nil)
	q := api.UndeleteRequest{Repository: w.repo, Digest: w.bad.Digest}
	return func() any { return w.client().Undelete(w.t.Context(), q) }
}
