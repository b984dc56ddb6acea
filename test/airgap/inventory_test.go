package airgap_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/rounds"
)

// A countingWriter counts the bytes of responses.
type countingWriter struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (w countingWriter) Write(p []byte) (int, error) {
	w.bytes.Add(int64(len(p)))
	return w.ResponseWriter.Write(p)
}

func (s *site) sizeOf(dir string) (size int64) {
	names, err := filepath.Glob(dir + "/*")
	s.noError(err)
	for _, name := range names {
		info, err := os.Stat(name)
		s.noError(err)
		size += info.Size()
	}
	return size
}

func TestTheSecondBundleOfAReleaseIsSmall(t *testing.T) {
	s := newSite(t)
	var tags []string
	content, noise := make([]byte, 1<<20), rand.NewChaCha8([32]byte{})
	for i := range rounds.Of(4, 180) {
		_, _ = noise.Read(content) // never fails
		tags = append(tags, fmt.Sprintf(`{"name":"part%d","from":{"kind":"DockerImage","name":"%s@%s"}}`,
			i, releasetest.ComponentRepository, s.image(string(content)).Digest))
	}
	_, platform := s.publishRelease(releasetest.Spec{Version: "4.20.1", Files: map[string]string{
		payload.References: `{"kind":"ImageStream","spec":{"tags":[` + strings.Join(tags, ",") + `]}}`,
	}})
	var sent atomic.Int64
	s.vendor.Before(func(w http.ResponseWriter, r *http.Request) bool {
		_, counted := w.(countingWriter)
		if !counted {
			s.vendor.ServeHTTP(countingWriter{w, &sent}, r)
		}
		return !counted
	})
	var downloaded, carried [2]int64
	for i := range 2 {
		bundle := s.create(platform)
		s.run("bundle", "load", bundle)
		downloaded[i], carried[i] = sent.Swap(0), s.sizeOf(bundle)
	}
	t.Logf("downloaded %d bytes, and carried %d", downloaded, carried)
	if downloaded[1]*50 >= downloaded[0] || carried[1]*50 >= carried[0] {
		t.Error("the second bundle needs at least 2 % of the first")
	}
}

func TestTheInventoryHasWhatThePrunerKeepsAndTheCallerMayPull(t *testing.T) {
	s := newSite(t)
	images := map[string]releasetest.Image{
		"loose": s.image("loose"), "pinned": s.image("pinned"), "blocked": s.operator("blocked", 0),
		"dropped": s.operator("dropped", 0), "offered": s.operator("offered", 0),
	}
	for _, name := range []string{"loose", "blocked", "dropped", "offered"} {
		s.push("team/"+name, "", images[name])
	}
	s.push(index, "v4.20", s.publishCatalog(0, "dropped"))
	s.push(index, "v4.20", s.publishCatalog(0, "blocked", "offered"))
	s.run("bundle", "load", s.create("additionalImages: [{name: 'r.test/app@"+images["pinned"].Digest.String()+"'}]"))
	s.run("block", "team/blocked@"+images["blocked"].Digest.String(), "--reason", "a test", "--yes")
	password := s.file("a password of the test")
	s.run("user", "create", "ann", "--password-file", password)
	s.run("role", "grant", "system:image-puller", "--user", "ann", "--on", "team")
	delete(images, "blocked") // an administrator may read it

	for want, flags := range map[string][]string{
		"offered pinned": {"--data", s.Options.Data},
		"offered":        {"--server", s.URL, "--username", "ann", "--password-file", password},
	} {
		file := s.file("")
		out := s.Must(append([]string{"bundle", "have", file}, flags...)...)
		text, err := os.ReadFile(file)
		s.noError(err)
		for name, image := range images {
			if listed := strings.Contains(string(text), layerOf(image).String()); listed != strings.Contains(want, name) {
				t.Errorf("%s: the %s image is listed: %t\n%s", flags[0], name, listed, out)
			}
		}
		if strings.Contains(out, "r.test") {
			t.Errorf("the output names a hidden repository:\n%s", out)
		}
	}

	s.publishCatalog(0, "dropped", "offered")
	bundle := s.create(operators("full: true"))
	s.prune()
	s.prune() // this deletes the operators of the catalog that the first run has deleted
	s.run("bundle", "diff", bundle)
	s.run("bundle", "load", bundle)
	s.configure().wantOffer(sourceName, "dropped", "offered")
}

func TestAReleaseWithoutATagGetsItsRulesAndIsOffered(t *testing.T) {
	s := newSite(t)
	r, _ := s.publishRelease(releasetest.Spec{Version: "4.20.1"})
	s.run("bundle", "load", s.create(fmt.Sprintf("platform: {release: '%s@%s'}", releasetest.Repository, r.Digest)))
	history{site: s, releases: map[string]releasetest.Release{"4.20.1": r}}.wantReleases(s.configure())

	data := releasetest.GraphData(t, map[string][]string{"stable-4.20": {"4.20.1"}}, nil)
	graph := releasetest.Of(payload.GraphData(data))
	s.push("graph", "latest", graph)
	s.serveUpdates(releasetest.Repository, graph)
	_, _, offered := s.Do(http.MethodGet, "/api/upgrades_info/graph?channel=stable-4.20&arch=amd64", nil, nil)
	s.wantText(string(offered), r.Digest.String())
}

func (s *site) serveUpdates(repository string, graph releasetest.Image) {
	s.run("apply", "-f", s.file(fmt.Sprintf(`apiVersion: skerry.dev/v1
kind: UpdateGraph
metadata: {name: cluster}
spec: {repositories: [%s], keys: [%q], graphData: "graph@%s"}`, repository, s.vendor.Key.Public, graph.Digest)))
}

func TestALoadAddsItsRepositoryToTheUpdateService(t *testing.T) {
	s := newSite(t)
	s.serveUpdates("openshift/release-images", s.image("graph"))
	_, platform := s.publishRelease(releasetest.Spec{Version: "4.20.1"})
	s.wantText(s.run("bundle", "load", s.create(platform)),
		`"repositories": ["openshift/release-images", "`+releasetest.Repository+`"]`)
}
