package tour

import (
	"crypto/rand"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

// upstream creates a cache of another Skerry, which has its own CA and no public images.
func upstream(w *tour) {
	w.upstream = w.prepareRegistry("--name", w.use.IP)
	w.upstream.Restart()
	w.upstreamAddr = w.use.Expose(w.upstream.Addr)
	w.cache = strings.Replace(w.upstreamAddr, ":", "-", 1)
	w.await(push(w.upstream, "base/os:cached"))

	create := w.manual("skerry upstream create r.plant.example:5000",
		"r.plant.example:5000", w.upstreamAddr, "ca.crt", w.upstream.CA) + " --upstream-password-file site-password"
	w.write("site-password", "wrong")
	w.output(1, "credentials", create)
	w.run(at(w.upstream, "skerry token create site --role registry-viewer --on '*' >site-password"))
	w.run(create)
	w.await(pull(w.admin, w.cache+"/base/os:cached"))
}

// plainNames lets a pushed image stand for that of a registry behind an air gap.
func plainNames(w *tour) {
	w.await(push(w.admin, "rancher/pause:3"))
	w.awaitRejection(http.StatusNotFound, "", pull(w.admin, "vendor.example/rancher/pause:3"))
	w.runManual("skerry upstream create docker.io", "docker.io", "vendor.example")
	w.await(pull(w.admin, "vendor.example/rancher/pause:3"))
	w.run("skerry delete upstream vendor.example")
}

func imagePolicy(w *tour) {
	signer := releasetest.NewSigner(w.t)
	image := releasetest.NewImage(w.t, "amd64", nil, map[string]string{"app": "signed"})
	u := w.upstream
	to := releasetest.Target{URL: u.URL, Client: u.Client(), User: u.User, Password: u.Password}
	releasetest.Push(w.t, to, "team/app", "signed", image)
	releasetest.Push(w.t, to, "team/app", "sha256-"+image.Digest.Encoded()+".sig",
		signer.Sign(w.t, w.upstreamAddr+"/team/app", image))

	w.write("team.pub", string(signer.PublicKey(w.t)))
	w.run(w.block("cat > policy.json", "quay.io", w.upstreamAddr, "/etc/pki/containers", w.home))
	w.awaitOutput("in force", "skerry status")
	w.await(func() error { return w.admin.Pull(w.cache+"/team/app", "signed", image.Blobs[1]) })
	w.awaitRejection(http.StatusForbidden, "A signature was required", func() error {
		unsigned := "team/app:" + rand.Text() // a node that lags keeps the image of an earlier attempt
		w.must(push(u, unsigned)())
		return pull(w.admin, w.cache+"/"+unsigned)()
	})
	w.awaitOutput("signed by key", "skerry show "+w.cache+"/team/app:signed")
}

// site makes the registry the centre of a ship, and a site of the upstream.
func site(w *tour) {
	ship := w.prepareRegistry()
	ship.Restart()
	create := w.manual("skerry site create ship-7") + " --every 10s"
	join := func(centre, token string) string {
		return w.manual("skerry site join", "centre.example:5000", centre, "sks1.…", token)
	}
	w.runManual("skerry rollout create base team/app")
	w.run(at(ship, join(w.registry.Address, w.run(create))))
	w.await(pull(ship, "team/app:v1"))
	w.awaitOutput("Ready", w.manual("skerry site list"))
	w.awaitRejection(http.StatusNotFound, "", pull(ship, "team/web:build-11"))

	w.await(push(w.upstream, "fleet/app:replicated"))
	w.run(at(w.upstream, w.manual("skerry rollout create base", "team/app", "fleet/app")))
	w.run(join(w.upstreamAddr, w.run(at(w.upstream, create))))
	w.await(pull(w.admin, "fleet/app:replicated"))
}

// bundle carries one image into the registry, and another one out of it.
func bundle(w *tour) {
	const others = "quay.io/team/app:'v1.*' docker.io/library/debian:12 own/tool:1"
	w.await(push(w.upstream, "team/carried:in"))
	w.runManual("skerry bundle have have.json")
	w.run(at(w.upstream, w.manual("skerry bundle create", "/media/disk", "in", others, "team/carried:in")))
	w.runManual("skerry bundle verify", "/media/disk", "in")
	w.runManual("skerry bundle load", "/media/disk", "in")
	w.await(pull(w.ann, "team/carried:in"))
	w.awaitEvent("dev.skerry.push team/carried:in")

	w.run("skerry bundle create out team/web:build-11")
	w.run(at(w.upstream, w.manual("skerry bundle load", "/media/disk", "out")))
	w.await(pull(w.upstream, "team/web:build-11"))
}
