package ready_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/ready"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const (
	here          = "registry.test:5000"
	home          = releasetest.Repository
	componentRepo = releasetest.ComponentRepository
)

// A world is a Checker with real metadata, a real update service, and blobs in memory.
type world struct {
	ready.Checker
	t     testing.TB
	meta  *meta.Store
	blobs map[digest.Digest][]byte
	key   *releasetest.Key
	uses  []usage.Use
	setup usage.Setup
}

func newWorld(t testing.TB) *world {
	t.Helper()
	w := &world{t: t, meta: metatest.Open(t), blobs: map[digest.Digest][]byte{}, key: releasetest.NewKey(t)}
	w.Whole = whole.Checker{
		Meta: w.meta.DB,
		Stat: func(context.Context, digest.Digest) (blobstore.Info, error) { return blobstore.Info{}, nil },
		Read: func(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
			return w.blobs[d], nil
		},
	}
	w.Updates = updates.New(updates.Config{
		Meta: w.meta.DB, Stat: w.Whole.Stat, Read: w.Whole.Read, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Admit: func(*http.Request) int { return 0 },
	})
	w.Ours = func(host string) bool { return host == here }
	w.Places = func(host string, repo meta.RepoName) []meta.RepoName {
		if host == "" || host == here {
			return []meta.RepoName{repo}
		}
		return []meta.RepoName{meta.RepoName(host) + "/" + repo, repo}
	}
	w.TagPlaces = func(host string, repo meta.RepoName) []meta.RepoName { return w.Places(host, repo) }
	w.PlainNameAdvice = func(string, meta.RepoName) (meta.RepoName, string) { return "", "" }
	w.Others = func() []meta.Node { return nil }
	w.CA = func(string) []byte { return nil }
	w.Confirm = func(context.Context) error { return nil }
	return w
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) push(repo meta.RepoName, tag string, i releasetest.Image) releasetest.Image {
	w.t.Helper()
	for _, b := range i.Blobs {
		w.blobs[digest.FromBytes(b)] = b
		w.must(w.meta.LinkBlob(w.t.Context(), repo, digest.FromBytes(b), int64(len(b)), "test"))
	}
	refs := manifest.Stored(i.Manifest).References()
	put := meta.PutManifest{
		Repo: repo, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Manifest, Blobs: refs.Blobs,
		Subject: refs.Subject, ArtifactType: refs.ArtifactType,
	}
	if tag != "" {
		put.Tags = []meta.Tag{meta.Tag(tag)}
	}
	w.must(w.meta.PutManifest(w.t.Context(), put))
	return i
}

// publish pushes a signed release with its components, under the names of the vendor.
func (w *world) publish(version string, previous ...string) releasetest.Release {
	w.t.Helper()
	r := releasetest.New(w.t, releasetest.Spec{Version: version, Previous: previous})
	for _, c := range r.Components {
		w.push(componentRepo, "", c)
	}
	w.push(home, version+"-x86_64", r.Image)
	w.push(home, "", releasetest.Of(payload.Signature(r.Descriptor, w.key.Sign(w.t, r.Digest))))
	w.setup.Signed = append(w.setup.Signed, r.Digest.String())
	return r
}

// pushData pushes graph data. Each channel is NAME VERSION VERSION...
func (w *world) pushData(channels ...string) digest.Digest {
	w.t.Helper()
	versions := map[string][]string{}
	for _, c := range channels {
		words := strings.Fields(c)
		versions[words[0]] = words[1:]
	}
	archive := releasetest.GraphData(w.t, versions, nil)
	return w.push(payload.GraphDataRepository, payload.GraphDataTag, releasetest.Of(payload.GraphData(archive))).Digest
}

// turnOn pushes graph data, and applies the object.
func (w *world) turnOn(channels ...string) {
	w.t.Helper()
	doc, err := json.Marshal(resource.UpdateGraphObject{Spec: resource.UpdateGraphSpec{
		Repositories: []string{home}, Keys: []string{w.key.Public},
		GraphData: payload.GraphDataRepository + "@" + w.pushData(channels...).String(),
	}})
	w.must(err)
	_, err = w.meta.PutResource(w.t.Context(), meta.Resource{Kind: resource.UpdateGraphKind, Name: "cluster", Doc: doc})
	w.must(err)
}

// runs gives the world an OpenShift that runs a release, and mirrors quay.io. The tests of logins need a real node, so
// its pull secret cannot be read.
func (w *world) runs(r releasetest.Release, channel string) {
	w.setup.Version = &usage.Version{
		Version: r.Spec.Version, Image: home + "@" + r.Digest.String(), Channel: channel,
		Upstream: "https://" + here + "/api/upgrades_info/graph",
	}
	w.setup.Unread = map[usage.Part]error{usage.PartLogins: context.Canceled}
	w.setup.MirrorSets = [][]byte{mirrorSet("quay.io", here+"/quay.io")}
	w.Cluster = func(context.Context) ([]usage.Use, usage.Setup, error) { return w.uses, w.setup, nil }
}

func mirrorSet(source, mirror string) []byte {
	return fmt.Appendf(nil, `{"kind": "ImageDigestMirrorSet", "metadata": {"name": %q},
		"spec": {"imageDigestMirrors": [{"source": %q, "mirrors": [%q]}]}}`, path.Base(mirror), source, mirror)
}

// summary returns the answer for an administrator, with one line for each item.
func (w *world) summary(q api.ReadyRequest) string {
	w.t.Helper()
	r, err := w.Ready(w.t.Context(), api.Viewer{Admin: true}, q)
	w.must(err)
	if r.Ready != (len(r.Missing)+len(r.Problems) == 0) {
		w.t.Errorf("ready is %v with %v and %v", r.Ready, r.Missing, r.Problems)
	}
	var lines []string
	for _, versions := range r.Paths {
		lines = append(lines, "path "+strings.Join(versions, " "))
	}
	for _, p := range r.Parts {
		lines = append(lines, fmt.Sprintf("%s %d/%d", p.Name, p.Here, p.Needed))
	}
	for _, m := range r.Missing {
		name, _, _ := strings.Cut(m.Name, "@")
		line := "missing " + m.Kind + " " + name
		for _, c := range m.Releases.Channels {
			line += fmt.Sprintf(" [%s %s..%s]", c.Name, c.MinVersion, c.MaxVersion)
		}
		lines = append(lines, line)
	}
	for _, p := range r.Problems {
		if !strings.Contains(p, string(usage.PartLogins)) {
			before, _, _ := strings.Cut(p, ": ")
			lines = append(lines, "problem "+before)
		}
	}
	return strings.Join(lines, "\n")
}

func (w *world) want(q api.ReadyRequest, lines ...string) {
	w.t.Helper()
	if got, want := w.summary(q), strings.Join(lines, "\n"); got != want {
		w.t.Errorf("%+v\ngot:\n%s\nwant:\n%s", q, got, want)
	}
}
