package files_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/files"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A registry has one tag. It is a [files.Registry], and takes pushes.
type registry struct {
	mu       sync.Mutex
	manifest []byte
	blobs    map[digest.Digest][]byte
	cutAt    int64   // where the next Stream breaks; 0 for nowhere
	asked    []int64 // the offsets of Stream
	pushing  func()  // called for each pushed blob
	tagging  func()  // if not nil, called once before the tag is changed
	written  int     // bytes of manifests
}

func newRegistry() *registry { return &registry{blobs: map[digest.Digest][]byte{}, pushing: func() {}} }

func (r *registry) Manifest(_ context.Context, image string) (ocispec.Descriptor, []byte, error) {
	if _, d, isPart := strings.Cut(image, "@"); isPart {
		if payload := r.blobs[digest.Digest(d)]; payload != nil {
			return ocispec.Descriptor{}, payload, nil
		}
		return ocispec.Descriptor{}, nil, &remote.Error{Status: http.StatusNotFound}
	}
	return ocispec.Descriptor{Digest: digest.FromBytes(r.manifest)}, r.manifest, nil
}

func (r *registry) Stream(_ context.Context, _ string, b ocispec.Descriptor, at int64, into func([]byte) error) error {
	r.asked = append(r.asked, at)
	if cut := r.cutAt; cut > 0 {
		r.cutAt = 0
		return errors.Join(into(r.blobs[b.Digest][at:cut]), io.ErrUnexpectedEOF)
	}
	return into(r.blobs[b.Digest][at:])
}

func (r *registry) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := httptest.NewRecorder()
	var body []byte
	if req.Body != nil {
		body, _ = io.ReadAll(req.Body)
	}
	switch last := digest.Digest(path.Base(req.URL.Path)); {
	case req.Method == http.MethodPost:
		r.add(string(body))
		r.pushing()
		w.WriteHeader(http.StatusCreated)
	case req.Method == http.MethodPut:
		r.put(w, req, body)
	case r.manifest != nil && (last == "1" || last == digest.FromBytes(r.manifest)):
		_, _ = w.Write(r.manifest)
	case r.blobs[last] != nil:
		_, _ = w.Write(r.blobs[last])
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	return w.Result(), nil
}

// put stores a manifest. Those without the tag are among the blobs.
func (r *registry) put(w http.ResponseWriter, req *http.Request, body []byte) {
	r.written += len(body)
	if path.Base(req.URL.Path) != "1" {
		r.add(string(body))
		w.WriteHeader(http.StatusCreated)
		return
	}
	if r.tagging != nil {
		r.tagging()
		r.tagging = nil
	}
	was := strings.Trim(req.Header.Get("If-Match")+req.Header.Get("If-None-Match"), `"`)
	if was != "" && r.manifest != nil && was != digest.FromBytes(r.manifest).String() {
		w.WriteHeader(http.StatusPreconditionFailed)
		return
	}
	r.manifest = body
	w.WriteHeader(http.StatusCreated)
}

func (r *registry) add(content string) ocispec.Descriptor {
	d := digest.FromString(content)
	r.blobs[d] = []byte(content)
	return ocispec.Descriptor{Digest: d, Size: int64(len(content))}
}

// tag gives the tag files with these titles. Each has its title as its content.
func (r *registry) tag(titles ...string) *registry {
	m := ocispec.Manifest{Config: ocispec.DescriptorEmptyJSON}
	for _, title := range titles {
		l := r.add(title)
		l.Annotations = map[string]string{ocispec.AnnotationTitle: title}
		m.Layers = append(m.Layers, l)
	}
	r.manifest, _ = json.Marshal(m)
	return r
}

func (r *registry) upload(t *testing.T, replace bool, paths ...string) (files.Report, error) {
	t.Helper()
	s, err := files.Collect(t.Context(), paths)
	if err != nil {
		return files.Report{}, err
	}
	to := bundle.Target{HTTP: &http.Client{Transport: r}, Base: "http://registry.invalid"}
	return files.Uploader{To: to, Repository: "a", Tag: "1", Replace: replace}.Upload(t.Context(), s)
}

func (r *registry) download(t *testing.T, name, dir string) (files.Report, error) {
	t.Helper()
	at := fileset.Address{Repository: "a", Reference: "1", Name: name}
	return files.Downloader{From: r}.Download(t.Context(), at, dir)
}

// directory makes a directory from entries of the forms "NAME=CONTENT" and "NAME>TARGET".
func directory(t *testing.T, entries ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, e := range entries {
		at := strings.IndexAny(e, "=>")
		name := filepath.Join(dir, e[:at])
		must(t, os.MkdirAll(filepath.Dir(name), 0o700))
		if e[at] == '>' {
			must(t, os.Symlink(e[at+1:], name))
			continue
		}
		must(t, os.WriteFile(name, []byte(e[at+1:]), 0o600))
		must(t, os.Chtimes(name, time.Time{}, time.Unix(1e9, 0)))
	}
	return dir
}

// wantFiles checks the regular files below dir, each as "NAME=CONTENT".
func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	var got []string
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		got = append(got, name+"="+string(content))
		return err
	}))
	if !slices.Equal(got, want) {
		t.Errorf("files %q, want %q", got, want)
	}
}

func wantSkipped(t *testing.T, r files.Report, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, s := range r.Skipped {
		got[s.Name] = s.Why
	}
	if !maps.EqualFunc(got, want, strings.Contains) {
		t.Errorf("skipped %q, want %q", got, want)
	}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("error %v, want %q", err, part)
	}
}

func TestADirectoryStandsForTheFilesBelowIt(t *testing.T) {
	dir := directory(t, "secret=s", "dvd/.treeinfo=t", "dvd/a/u\u0308=u", "dvd/empty=", "dvd/b>a", "dvd/out>../secret",
		"dvd/self>.", "dvd/a/up>..", "dvd/loop>loop", "dvd/gone>nothing", "dvd/new\nline=n", "link>dvd")
	r, to := newRegistry(), t.TempDir()
	report, err := r.upload(t, false, dir+"/link")
	must(t, err)
	wantSkipped(t, report, map[string]string{
		"out": "out of", "self": "circle", "a/up": "circle", "b/up": "circle", "loop": "circle", "gone": "nothing",
		"new\nline": "control",
	})
	if len(report.Notes) != 2 || !strings.Contains(report.Notes[0], "a/ü was renamed") {
		t.Errorf("notes %q", report.Notes)
	}
	_, err = r.download(t, "", to)
	must(t, err)
	wantFiles(t, to, ".treeinfo=t", "a/ü=u", "b/ü=u", "empty=")
}

func TestUploadAddsAndReplaces(t *testing.T) {
	r := newRegistry().tag("old", "x")
	created := func() string {
		var m ocispec.Manifest
		must(t, json.Unmarshal(r.manifest, &m))
		return m.Layers[len(m.Layers)-1].Annotations[ocispec.AnnotationCreated]
	}
	for _, step := range []struct {
		content, created string
		replace          bool
		want             []string
	}{
		{"1", "2001-09-09T01:46:40Z", false, []string{"old=old", "x=1"}},
		{"1", "2001-09-09T01:46:40Z", false, []string{"old=old", "x=1"}},
		{"2", "2001-09-09T01:46:41Z", false, []string{"old=old", "x=2"}}, // other bytes have a later time
		{"3", "2001-09-09T01:46:42Z", true, []string{"x=3"}},
	} {
		_, err := r.upload(t, step.replace, directory(t, "x="+step.content)+"/x")
		must(t, err)
		to := t.TempDir()
		_, err = r.download(t, "", to)
		must(t, err)
		if wantFiles(t, to, step.want...); created() != step.created {
			t.Errorf("%+v: created %s", step, created())
		}
	}
	r.pushing = func() { r.tag("other") } // another upload ends first
	_, err := r.upload(t, false, directory(t, "y=4"))
	if must(t, err); !bytes.Contains(r.manifest, []byte(`"other"`)) {
		t.Errorf("the file of the other upload is lost: %s", r.manifest)
	}
}

func TestUploadRefusesBeforeItSends(t *testing.T) {
	empty, _ := json.Marshal(ocispec.DescriptorEmptyJSON)
	for manifest, want := range map[string]string{
		`{"config":{"mediaType":"application/vnd.oci.image.config.v1+json"}}`:       "is a container image",
		`{"config":{"mediaType":"application/vnd.docker.container.image.v1+json"}}`: "is a container image",
		`{"config":{"mediaType":"application/vnd.cncf.helm.config.v1+json"}}`:       "is a Helm chart",
		`{"manifests":[]}`: "is an index",
		`{"config":` + string(empty) + `,"layers":[{}]}`: "more than named files",
	} {
		r := newRegistry()
		r.manifest = []byte(manifest)
		_, err := r.upload(t, true, directory(t, "x=1"))
		if wantError(t, err, want); string(r.manifest) != manifest || len(r.blobs) > 0 {
			t.Errorf("%s: the registry was changed", want)
		}
	}
	full := newRegistry()
	full.manifest = fmt.Appendf(nil, `{"manifests":[{"digest":%q,"size":99,"annotations":{%[2]q:"a"}},`+
		`{"digest":%[1]q,"size":%[3]d,"annotations":{%[2]q:"z"}}]}`,
		full.add(string(full.tag("a").manifest)).Digest, fileset.FirstName, fileset.ManifestBytesMax)
	full.pushing = func() { t.Error("a blob was sent") }
	_, err := full.upload(t, false, directory(t, "x=1"))
	wantError(t, err, "do not fit into one tag")
	_, err = newRegistry().tag("x").upload(t, false, directory(t, "x/y=1"))
	wantError(t, err, "x would be a file, and also the directory of x/y")
	_, err = newRegistry().upload(t, false, directory(t, "ü=1"), directory(t, "u\u0308=2"))
	wantError(t, err, "would both get the name ü")
	_, err = newRegistry().tag("x").upload(t, true, t.TempDir())
	wantError(t, err, "no files to upload")
}

func TestDownloadWritesNothingOutside(t *testing.T) {
	dir := directory(t, "outside/kept=k", "to/out>../outside", "to/link>../outside/kept", "to/new>../outside/new",
		"to/dir/x=x", "to/real/x=x", "to/in>real")
	absolute := dir + "/outside/absolute"
	r := newRegistry().tag("../x", absolute, "out/x", "out/a/b", "link", "new", "dir", "in/y", "good", "good/x")
	report, err := r.download(t, "", dir+"/to")
	must(t, err)
	wantSkipped(t, report, map[string]string{
		"../x": "relative", absolute: "relative", "out/x": "leads out", "out/a/b": "leads out", "link": "leads out",
		"new": "leads out", "dir": "directory", "good/x": "not a directory",
	})
	wantFiles(t, dir, "outside/kept=k", "to/dir/x=x", "to/good=good", "to/real/x=x", "to/real/y=in/y")
}

func TestAFileGetsItsNameOnlyWithTheRightBytes(t *testing.T) {
	const name = "a/kernel"
	r, to := newRegistry().tag(name, "other"), directory(t, "kernel=old")
	r.blobs[digest.FromString(name)] = []byte("a/kernal")
	_, err := r.download(t, name, to)
	wantError(t, err, "do not match")
	wantFiles(t, to, "kernel=old")

	for first, want := range map[string][]int64{name: {0, 3}, "wrong": {0, 3, 0}} {
		must(t, os.WriteFile(to+"/kernel", nil, 0o600))
		r.blobs[digest.FromString(name)], r.cutAt, r.asked = []byte(first), 3, nil
		_, err = r.download(t, name, to)
		wantError(t, err, "unexpected EOF")
		r.add(name)
		for range 2 { // the second one finds the file
			_, err = r.download(t, "a", to)
			must(t, err)
		}
		if wantFiles(t, to, "kernel="+name); !slices.Equal(r.asked, want) {
			t.Errorf("fetched from %v, want %v", r.asked, want)
		}
	}
}

// layer adds a layer with entries as for directory. "NAME#OTHER" is a hard link.
func (r *registry) layer(t *testing.T, entries ...string) ocispec.Descriptor {
	t.Helper()
	var all []ocitest.File
	for _, e := range entries {
		at := strings.IndexAny(e, "=>#")
		switch name, rest := e[:at], e[at+1:]; e[at] {
		case '=':
			all = append(all, ocitest.File{Name: name, Content: rest, Mode: 0o700})
		case '>':
			all = append(all, ocitest.File{Name: name, Symlink: rest})
		default:
			all = append(all, ocitest.File{Name: name, HardLink: rest})
		}
	}
	return r.add(string(ocitest.Tar(t, all...)))
}

func TestFilesComeOutOfAnImageAsAContainerSeesThem(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	r := newRegistry()
	image := files.Image{From: r, Name: "os:1", Layers: []ocispec.Descriptor{
		r.layer(t, "top=t", "./objects/1=hard", "boot/hard#objects/1", "boot/changed=old", "boot/deleted=d", "boot/efi/old=o",
			"usr/lib/vmlinuz=k", "lib>usr/lib", "boot/vmlinuz>/lib/vmlinuz", "boot/host>../../../etc/passwd", "boot/loop>loop"),
		r.layer(t, "boot/changed=new", "boot/.wh.deleted=", "boot/efi/new=n", "boot/efi/.wh..wh..opq=", "objects/1=later",
			"lib>usr/lib", "lib/module=m"),
	}}
	s, err := image.Extract(t.Context(), []string{"/boot", "top", "/usr/lib/module"})
	must(t, err)
	to := filepath.Join(filepath.Dir(temp), "to")
	report, err := s.Save(t.Context(), to)
	must(t, errors.Join(err, s.Close()))
	wantFiles(t, to, "changed=new", "efi/new=n", "hard=hard", "module=m", "top=t", "vmlinuz=k")
	wantSkipped(t, report, map[string]string{"host": "nothing", "loop": "circle"})

	_, err = image.Extract(t.Context(), []string{"/boot/deleted"})
	wantError(t, err, "image os:1: /boot/deleted: no such file")
	top := image.Layers[1].Digest
	r.blobs[top] = bytes.Replace(r.blobs[top], []byte("later"), []byte("LATER"), 1)
	_, err = image.Extract(t.Context(), []string{"/objects/1"})
	wantError(t, err, "do not match the digest")
	wantFiles(t, temp)
}
