package node_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
)

// A way out has had its effect when its receiver has the bad image. Except for machines, all receivers have an
// administrator's credentials.
func TestEachWayOutObeysEachRule(t *testing.T) {
	t.Parallel()
	all := cells{"gate": obeys, "block": obeys, "image ID": obeys}
	examined := exempt("administrators may examine a blocked image")
	signed := exempt("pushers must be able to sign and repair an image")
	shared := exempt("other images share layers, and deltas are made of layers")
	files := cells{"gate": exempt("files are not scanned"), "block": obeys, "image ID": unrelated("files have none")}
	const manifestPath = "/v2/team/app/manifests/stable"
	ways := []way{
		{name: "pull", prepare: outByGet("system:image-puller", manifestPath), cells: all},
		{name: "pull by a pusher", prepare: outByGet("registry-editor", manifestPath), cells: all.except(cells{
			"gate": signed,
		})},
		{name: "pull by an administrator", prepare: outToAdministrator, cells: cells{
			"gate": signed, "block": examined, "image ID": examined,
		}},
		{name: "layer", prepare: outByGet("system:image-puller", blobPath("team/app", []byte("bad"))), cells: cells{
			"gate": shared, "block": shared, "image ID": shared,
		}},
		{name: "file", prepare: outByFile, cells: files},
		{name: "upload to the same tag", prepare: outByMerge, cells: files},
		{name: "copy", prepare: outByCopy, cells: all.except(cells{
			"gate": exempt("a pusher could pull and push it; the command warns, and the target's gate judges it again"),
		})},
		{name: "bundle", prepare: outByBundle, cells: all},
		{name: "cache", prepare: outByCache, cells: all},
		{name: "mirror", prepare: outByMirror, cells: all},
		{name: "import", prepare: outByImport, cells: all},
		{name: "rollout", prepare: outByRollout, cells: all},
	}
	checkWays(t, ways, []wayRule{gateRule, blockRule, imageIDRule}, func(w *wayWorld) (bool, string) {
		if w.receiver == nil {
			return w.received, ""
		}
		known, err := w.receiver.a.Parts().Meta.KnowsManifest(w.bad.Digest)
		w.noError(err)
		return known, ""
	})
}

// offerBad pushes the bad image, and waits for its verdict.
func (w *wayWorld) offerBad() {
	w.pushImage("team/app", "stable", w.bad)
	w.pullStable()
}

func (w *wayWorld) getAs(secret, path string) attempt {
	return func() any {
		got := w.doAs(secret, http.MethodGet, path, nil)
		w.received = got.status == http.StatusOK
		return got.body
	}
}

// unlessError returns an attempt that passes the image on if it succeeds.
func (w *wayWorld) unlessError(try func() (any, error)) attempt {
	return func() any {
		_, err := try()
		w.received = err == nil
		return err
	}
}

func outByGet(role, path string) func(*wayWorld) attempt {
	return func(w *wayWorld) attempt {
		w.offerBad()
		return w.getAs(w.robot("client", role+" on team"), path)
	}
}

func outToAdministrator(w *wayWorld) attempt {
	w.offerBad()
	return func() any {
		status, body := w.do(http.MethodGet, "/v2/team/app/manifests/stable", "", nil)
		w.received = status == http.StatusOK
		return body
	}
}

func outByFile(w *wayWorld) attempt {
	w.uploadBad("team/app")
	return w.getAs(w.machine, "/files/team/app:stable/bad")
}

func outByMerge(w *wayWorld) attempt {
	w.uploadBad("team/app")
	return w.unlessError(func() (any, error) { return w.uploadFile("team/app", "more", false) })
}

func outByCopy(w *wayWorld) attempt {
	w.offerBad()
	q := api.CopyRequest{Source: w.stable(), Target: "lab/app"}
	return w.unlessError(func() (any, error) { return w.client().CopyImage(w.t.Context(), q) })
}

// bundleStable is skerry bundle create for team/app:stable.
func (n *node) bundleStable() (*bundle.Bundle, error) {
	socket := func(string, bool, bool) (http.RoundTripper, error) { return socketTransport{socketClient(n.data)}, nil }
	client, err := remote.New(remote.Config{Name: "skerry-bundle", Transport: socket})
	n.noError(err)
	dir, q := n.t.TempDir(), bundle.Request{Images: []string{"team/app:stable"}, PartSize: mib}
	if _, err := (bundle.Creator{From: bundle.Registries{Client: client}}).Create(n.t.Context(), dir, q); err != nil {
		return nil, err
	}
	return bundle.Open(dir, nil)
}

func outByBundle(w *wayWorld) attempt {
	w.offerBad()
	return w.unlessError(func() (any, error) { return w.bundleStable() })
}

// downstream starts the receiver as a cache.
func (w *wayWorld) downstream() *upstreamProxy {
	w.offerBad()
	w.receiver = newNode(w.t)
	return w.receiver.cacheOf(w.node)
}

func outByCache(w *wayWorld) attempt {
	w.downstream()
	return func() any {
		_, body := w.receiver.do(http.MethodGet, "/v2/plant/team/app/manifests/stable", "", nil)
		return body
	}
}

func outByMirror(w *wayWorld) attempt {
	l := w.downstream()
	return func() any { return w.receiver.mirrorStable(l) }
}

func outByImport(w *wayWorld) attempt {
	q := api.ImportRequest{Source: w.downstream().host + "/" + w.stable(), Repository: "own/app"}
	return func() any { return both(w.receiver.client().Import(w.t.Context(), q, func(api.ImportReport) {})) }
}

func outByRollout(w *wayWorld) attempt {
	w.offerBad()
	w.receiver = newNode(w.t)
	w.receiver.join(w.node)
	return func() any {
		w.rollOut()
		return both(w.client().Rollouts(w.t.Context(), "base"))
	}
}
