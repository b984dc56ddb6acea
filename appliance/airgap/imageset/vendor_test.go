package imageset_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

// An outside answers for all hosts, without a network. It has 4.19.9, and 4.20.1 to 4.20.4. Each release comes from the
// one before it, and 4.20.3 also from 4.20.1.
type outside struct {
	*releasetest.Vendor
	t        *testing.T
	releases map[string]releasetest.Release
	updates  imageset.Updates
	asked    []string // the URLs, without their queries
}

func newOutside(t *testing.T) *outside {
	t.Helper()
	o := &outside{Vendor: releasetest.StartVendor(t), t: t, releases: map[string]releasetest.Release{}}
	for _, chain := range []string{"4.19.9", "4.20.1 4.19.9", "4.20.2 4.20.1", "4.20.3 4.20.2 4.20.1", "4.20.4 4.20.3"} {
		v := strings.Fields(chain)
		o.releases[v[0]] = o.Publish(t, releasetest.Spec{Version: v[0], Previous: v[1:]})
	}
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return o, nil },
	})
	o.must(err)
	o.updates = imageset.Updates{
		URL: "https://v.test/v1/graph", Chosen: true, Signatures: "https://v.test/signatures/",
		VendorSignatures: "https://default.test/signatures",
		HTTP:             &http.Client{Transport: o}, From: bundle.Registries{Client: client},
	}
	return o
}

func (o *outside) RoundTrip(r *http.Request) (*http.Response, error) {
	o.asked = append(o.asked, r.URL.Host+r.URL.Path)
	w, to := httptest.NewRecorder(), r.Clone(r.Context())
	to.URL.Path = strings.Replace(to.URL.Path, "/v1/graph", "/graph", 1)
	o.ServeHTTP(w, to)
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

func (o *outside) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *outside) try(platform string) (s *imageset.Set, summary imageset.Releases, err error) {
	o.t.Helper()
	f, err := imageset.Parse([]byte(kind + "  platform: {" + platform + "}\n"))
	o.must(err)
	f.Updates, o.asked = o.updates, nil
	if s, err = f.Images(o.t.Context(), o.updates.From.Files); err == nil {
		o.must(json.Unmarshal(s.Summary, &summary))
	}
	return s, summary, err
}

func (o *outside) resolve(platform string) (*imageset.Set, imageset.Releases) {
	o.t.Helper()
	s, summary, err := o.try(platform)
	o.must(err)
	return s, summary
}

func (o *outside) wasAsked(part string) bool {
	return slices.ContainsFunc(o.asked, func(url string) bool { return strings.Contains(url, part) })
}

// graphSources returns the same graph as a service, a file, a directory and two kinds of images.
func (o *outside) graphSources() []string {
	files := map[string]string{ // 4.20.5 has no image
		"channels/stable-4.20.yaml": "{name: stable-4.20, versions: [4.19.9, 4.20.1, 4.20.2, 4.20.3, 4.20.4, 4.20.5]}",
	}
	dir, inImage, archive := o.t.TempDir(), map[string]string{"usr/version": "9"}, releasetest.Archive(o.t, files)
	o.must(os.Mkdir(filepath.Join(dir, "channels"), 0o700))
	for name, text := range files {
		o.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		inImage["var/lib/cincinnati-graph-data/"+name] = text
	}
	o.must(os.WriteFile(filepath.Join(dir, "data.tar.gz"), archive, 0o600))
	o.Add("image", releasetest.NewImage(o.t, "amd64", nil, inImage))
	o.Add("artifact", releasetest.Of(payload.GraphData(archive)))
	return []string{o.updates.URL, dir, dir + "/data.tar.gz", "docker://r.test/graph:image", "/graph:artifact"}
}

func TestEachSourceOfTheGraphSelectsTheSameVersions(t *testing.T) {
	o := newOutside(t)
	for _, o.updates.URL = range o.graphSources() {
		for ends, want := range map[string]string{
			"":                                       "4.20.4",
			"full: true":                             "4.19.9 4.20.1 4.20.2 4.20.3 4.20.4",
			"minVersion: 4.20.2":                     "4.20.2 4.20.3 4.20.4",
			"maxVersion: 4.20.1":                     "4.19.9 4.20.1",
			"minVersion: 4.20.1, maxVersion: 4.20.3": "4.20.1 4.20.2 4.20.3",
			"minVersion: 4.20.2, maxVersion: 4.20.2": "4.20.2",
			"minVersion: 4.20.1, shortestPath: true": "4.20.1 4.20.3 4.20.4",
		} {
			s, summary := o.resolve("graph: true, channels: [{name: stable-4.20, " + ends + "}]")
			versions := summary.Selected[0].Versions
			if got := strings.Join(versions, " "); got != want || len(s.Images) != 4*len(versions) ||
				len(s.Made) != len(versions)+1 || len(s.Lacking)+len(s.Notes) > 0 {
				t.Errorf("%s, %s: %s, want %s; %d images, %d made, %q %q", o.updates.URL, ends, got, want, len(s.Images),
					len(s.Made), s.Lacking, s.Notes)
			}
			if !strings.Contains(want, "4.19.9") && o.wasAsked("4.19.9") {
				t.Errorf("%s, %s: a release below the range was read", o.updates.URL, ends)
			}
		}
	}
}

func TestBadSourcesOfGraphData(t *testing.T) {
	o := newOutside(t)
	o.Set("/graph-data", []byte("<html>"))
	for source, want := range map[string]string{
		"https://user:secret@v.test/graph": "the graph data of https://v.test/graph-data: ",
		"/media/none.tar.gz":               "no such file",
		"none":                             "no such file",
		t.TempDir():                        "it has no graph data",
		"v.test/api/graph":                 "it is neither a file nor an https://",
		"r.test/ocp:4.20.1-x86_64":         "it has no graph data",
	} {
		o.updates.URL = source
		s, summary := o.resolve("graph: true, release: r.test/ocp:4.20.1-x86_64")
		if got := fmt.Sprint(s.Lacking); !strings.Contains(got, want) || strings.Contains(got, "secret") ||
			len(s.Files) > 0 || summary.GraphData != "" {
			t.Errorf("%s: %s, want %s", source, got, want)
		}
		if _, _, err := o.try("graph: true"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s alone: %v, want %s", source, err, want)
		}
	}
}

func TestTheObjectHasOnlyKeysThatHaveSigned(t *testing.T) {
	o := newOutside(t)
	o.Publish(t, releasetest.Spec{Version: "4.20.5", Key: releasetest.NewKey(t)})
	s, summary := o.resolve("graph: true, channels: [{name: stable-4.20, minVersion: 4.20.3}]")
	objects, err := resource.Objects(s.Files[bundle.UpdateGraphName])
	o.must(err)
	var object resource.UpdateGraphObject
	o.must(resource.Read(objects[0].Text, &object))
	want := resource.UpdateGraphSpec{
		Repositories: []string{remote.Place(o.Host) + "/ocp-release"}, Keys: []string{o.Key.Public},
		GraphData: summary.GraphData,
	}
	if fmt.Sprint(object.Spec) != fmt.Sprint(want) || len(s.Lacking) != 1 ||
		!slices.Equal(summary.Keys, []imageset.Key{{Fingerprint: o.Key.Fingerprint, FromRelease: true}}) {
		t.Errorf("%+v\nwant %+v\nkeys %v, lacking %q", object.Spec, want, summary.Keys, s.Lacking)
	}
	if s, _ := o.resolve("graph: true"); len(s.Made) != 1 || s.Made[0].Remark != "of 2026-08-21" || len(s.Files) > 0 {
		t.Errorf("graph data alone: %d made, %d files", len(s.Made), len(s.Files))
	}
}

func TestSignaturesOfARelease(t *testing.T) {
	const exact, ranged = "channels: [{name: a, minVersion: 4.20.4, maxVersion: 4.20.4}]", "channels: [{name: a}]"
	o, stranger := newOutside(t), releasetest.NewKey(t)
	d, named := o.releases["4.20.4"].Digest, o.updates
	good, bad, old := o.Key.Sign(t, d), stranger.Sign(t, d), []byte("\xcb\x08b\x00\x00\x00\x00\x00{}\xc2\x02\x03\x05")
	o.Add("keyless", releasetest.New(t, releasetest.Spec{Version: "4.20.4"}).Image)
	for name, c := range map[string]struct {
		platform, key string
		unnamed, away bool // the store
		store         [][]byte
		second        int // if not 0, the status of the second signature
		made          int
		lack, note    string
	}{
		"valid":          {platform: ranged, store: [][]byte{good}, made: 1},
		"second is good": {platform: ranged, store: [][]byte{bad, good, nil, good}, made: 1},
		"many":           {platform: ranged, store: slices.Repeat([][]byte{good}, 10), made: 9},
		"none":           {platform: ranged, lack: "https://v.test/signatures/ has none"},
		"another key":    {platform: ranged, store: [][]byte{bad}, lack: "another key"},
		"a page":         {platform: ranged, store: [][]byte{make([]byte, 1<<15)}, lack: "over the limit"},
		"named key":      {platform: ranged, store: [][]byte{good}, key: stranger.Public, lack: "another key"},
		"old format":     {platform: ranged, store: [][]byte{old}, made: 1, note: "version 3"},
		"away":           {platform: exact, away: true, lack: "503"},
		"fails later":    {platform: exact, store: [][]byte{good}, second: 503, made: 1, lack: "further GPG signatures"},
		"a bucket":       {platform: exact, store: [][]byte{good}, second: 403, made: 1},
		"default store":  {platform: exact, unnamed: true, store: [][]byte{good}, made: 1},
		"default lacks":  {platform: exact, unnamed: true, lack: "default.test"},
		"default away":   {platform: exact, unnamed: true, away: true, note: "503"},
		"other registry": {platform: ranged, unnamed: true, store: [][]byte{good}, note: "give --signatures"},
		"without a tag":  {platform: "release: r.test/ocp@" + d.String(), store: [][]byte{good}, made: 1, note: "a tag for"},
		"without a key":  {platform: "release: " + releasetest.Repository + ":keyless", unnamed: true},
	} {
		for i, signature := range append(c.store, make([][]byte, 10)...) {
			o.Set(releasetest.SignaturePath(d, i+1), signature)
		}
		o.Before(func(w http.ResponseWriter, r *http.Request) bool {
			if c.second != 0 && r.URL.Path == releasetest.SignaturePath(d, 2) {
				w.WriteHeader(c.second)
				return true
			}
			away := c.away && strings.HasPrefix(r.URL.Path, "/signatures")
			if away {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			return away
		})
		if o.updates, o.updates.Key = named, c.key; c.unnamed {
			o.updates.Signatures = ""
		}
		s, _ := o.resolve(c.platform)
		has := func(all []string, want string) bool {
			return len(all) == min(len(want), 1) && strings.Contains(fmt.Sprint(all), want)
		}
		if len(s.Images) != 4 || len(s.Made) != c.made || !has(s.Lacking, c.lack) || !has(s.Notes, c.note) {
			t.Errorf("%s: %d images, %d signatures, lacking %q, notes %q", name, len(s.Images), len(s.Made), s.Lacking, s.Notes)
		}
		if o.wasAsked("default.test") != strings.HasPrefix(name, "default") {
			t.Errorf("%s: asked %q", name, o.asked)
		}
	}
}

// flaky fails a number of requests, in two ways.
type flaky struct {
	http.RoundTripper
	failures int
}

func (f *flaky) RoundTrip(r *http.Request) (*http.Response, error) {
	switch f.failures--; {
	case f.failures < 0:
		return f.RoundTripper.RoundTrip(r)
	case f.failures == 2:
		return nil, io.EOF
	}
	return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, nil
}

func TestRequestsToServicesAreRepeated(t *testing.T) {
	o := newOutside(t)
	synctest.Test(t, func(t *testing.T) {
		o.t, o.updates.Patience = t, 30*time.Second
		o.updates.HTTP = &http.Client{Transport: &flaky{o, 3}}
		o.resolve("channels: [{name: a}]")
		o.updates.HTTP = &http.Client{Transport: &flaky{o, 1000}}
		if _, _, err := o.try("channels: [{name: a}]"); err == nil || !strings.Contains(err.Error(), "502") {
			t.Errorf("a service that stays away: %v", err)
		}
	})
}

func TestWhatIsLeftIfAllImagesAreBlocked(t *testing.T) {
	o := newOutside(t)
	for graph, want := range map[bool]string{true: "<nil>", false: "it blocks all 4 images that it names"} {
		f, err := imageset.Parse(fmt.Appendf(nil,
			"%s  platform: {graph: %t, channels: [{name: a}]}\n  blockedImages: [{name: ocp}]\n", kind, graph))
		o.must(err)
		f.Updates = o.updates
		if _, err := f.Images(t.Context(), o.updates.From.Files); fmt.Sprint(err) != want {
			t.Errorf("with graph: %t: %v, want %s", graph, err, want)
		}
	}
}
