package node_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/test/faketime"
)

func TestDirectoriesWorkForProgramsThatFollowLinks(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("pub")
	n.putFiles("pub/py", "1", "simple/index.html", "page", "links.html", "links", "docs/", "archive")
	const at, html, wget = "/files/pub/py:1/", "text/html; charset=utf-8", "Wget/1.21.3"
	sums := digest.FromString("page").Encoded() + "  index.html\n"

	n.askFile(200, at+"simple/", "Accept", "text/html").has(t, "page", "Content-Type", html,
		"Content-Security-Policy", "sandbox allow-downloads; default-src 'none'")
	n.askFile(302, at+"simple", "Accept", "text/html").has(t, "*", "Location", at+"simple/")
	n.askFile(200, at+"simple/?list", "Accept", "text/html").has(t, "*", "Etag", "")
	n.askFile(200, at+"simple/", "User-Agent", "rclone/v1.60").has(t, "*", "Etag", "", "Content-Type", html)
	n.askFile(200, at+"simple/").has(t, sums)
	n.askFile(200, at+"simple/", "User-Agent", "Wget").has(t, sums) // of BusyBox
	n.askFile(200, at+"simple/", "User-Agent", wget).
		has(t, `# <a href="`+at+`simple/index.html"></a>`+"\n"+sums, "Content-Type", html)
	n.askFile(200, at+"simple/", "User-Agent", wget, "Referer", n.url+at).has(t, "page")
	n.askFile(200, at+"links.html", "Accept", "text/html").
		has(t, "links", "Content-Type", html, "Content-Disposition", "attachment")

	n.askFile(200, at+"docs").has(t, "archive", "Content-Disposition", "attachment; filename=docs.tar.gz")
	for _, name := range []string{"docs/", "docs/a/b"} {
		if said := n.askFile(404, at+name).body; !strings.Contains(said, "archive of ORAS") {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestOtherBytesOfATagHaveALaterTime(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("pub")
	const at = "/files/pub/tool:1/"
	var before time.Time
	for _, content := range []string{"1", "2", "1", "3"} {
		d := n.putFiles("pub/tool", "1", "changed", content, "same", "0").Digest
		said := n.askFile(200, at+"changed", "If-Modified-Since", before.Format(http.TimeFormat)).head.Get("Last-Modified")
		now, err := http.ParseTime(said)
		if err != nil || !now.After(before) {
			t.Fatalf("content %s has the time %q, after %v", content, said, before)
		}
		before = now
		n.askFile(304, at+"changed", "If-Modified-Since", said)
		n.askFile(304, at+"same", "If-Modified-Since", fileTime)
		n.askFile(200, "/files/pub/tool@"+d.String()+"/changed").has(t, content, "Last-Modified", fileTime)
	}
	d := n.putFiles("pub/gone", "1", "x", "1").Digest
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/pub/gone/manifests/"+d.String(), "", nil)
	n.putFiles("pub/gone", "1", "x", "2")
	n.askFile(200, "/files/pub/gone:1/x", "If-Modified-Since", fileTime).has(t, "2")
}

func TestASplitDirectoryIsWholeOrSaysSo(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("os")
	index := ocispec.Index{
		MediaType: ocispec.MediaTypeImageIndex, ArtifactType: "a/b", Manifests: []ocispec.Descriptor{
			n.putFiles("os/deb", "part", "a/1", "1", "a/b/2", "2", "a/b/3", "3", "a/b0", "4"),
			n.putFiles("os/deb", "part", "a/c/5", "5", "b", "6"),
			{MediaType: manifestType, Digest: digest.FromString("absent"), Size: 6},
		},
		SchemaVersion: 2,
	}
	for i, first := range []string{"a/1", "a/c/5", "x"} {
		index.Manifests[i].Annotations = map[string]string{fileset.FirstName: first}
	}
	payload, err := json.Marshal(index)
	if err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusCreated, http.MethodPut, "/v2/os/deb/manifests/1", index.MediaType, payload)
	const at = "/files/os/deb:1/"
	for name, status := range map[string]int{"a/1": 200, "a/c/5": 200, "b": 200, "0": 404, "c": 404, "y": 503, "": 503} {
		n.askFile(status, at+name)
	}
	if list := n.askFile(200, at+"a/").body; strings.Count(list, "\n") != 5 {
		t.Errorf("list:\n%s", list)
	}
	if page := n.askFile(200, at+"a/", "Accept", "text/html").body; strings.Count(page, `href="`+at+"a/") != 4 {
		t.Errorf("page:\n%s", page)
	}
	page := n.wantAs(http.StatusOK, "", http.MethodGet, "/console/images/os/deb:1", nil).body
	for _, want := range []string{`href="` + at + `a/1"`, `href="` + at + `b"`, "not here"} {
		if !strings.Contains(page, want) {
			t.Errorf("the console lacks %s", want)
		}
	}
}

func TestAPartNeverPassesForItsDirectory(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("os")
	index := ocispec.Index{
		MediaType: ocispec.MediaTypeImageIndex, ArtifactType: "a/b",
		SchemaVersion: 2,
	}
	for _, name := range []string{"a", "b"} {
		entry := n.putFiles("os/test", "first", name, name)
		entry.Annotations = map[string]string{fileset.FirstName: name}
		index.Manifests = append(index.Manifests, entry)
	}
	n.putBlob("os/prod", []byte("{}"))
	n.putBlob("os/prod", []byte("a"))
	unmarked := []byte(n.want(http.StatusOK, http.MethodGet, "/v2/os/test/manifests/"+index.Manifests[0].Digest.String(),
		"", nil))
	n.want(http.StatusCreated, http.MethodPut, "/v2/os/prod/manifests/whole", manifestType, unmarked)
	payload, err := json.Marshal(index)
	if err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusCreated, http.MethodPut, "/v2/os/test/manifests/1", index.MediaType, payload)
	n.askFile(200, "/files/os/test:1/") // as version 1.2.0 has split it
	var scoped struct{ Token string }
	issued := n.want(http.StatusOK, http.MethodGet, "/token?scope=repository:os/prod:pull,push&service="+
		strings.TrimPrefix(n.url, "http://"), "", nil)
	if err := json.Unmarshal([]byte(issued), &scoped); err != nil {
		t.Fatal(err)
	}
	n.wantAs(http.StatusForbidden, scoped.Token, http.MethodPut, "/v2/os/prod/manifests/1", unmarked)

	marked := bytes.Replace(unmarked, []byte(`"`+ocispec.AnnotationCreated), []byte(`"`+fileset.PartMark+`":"true","a`), 1)
	for _, part := range [][]byte{unmarked, marked} {
		d := digest.FromBytes(part)
		n.want(http.StatusForbidden, http.MethodPut, "/v2/os/prod/manifests/1", manifestType, part)
		n.want(http.StatusCreated, http.MethodPut, "/v2/os/prod/manifests/"+d.String(), manifestType, part)
		n.want(http.StatusCreated, http.MethodPut, "/v2/os/prod/manifests/digest-sha256-"+d.Encoded(), manifestType, part)
	}
	at := "/files/os/prod@" + digest.FromBytes(marked).String() + "/"
	n.askFile(200, at+"a")
	for _, name := range []string{"", "b", "dir/"} {
		if said := n.askFile(503, at+name).body; !strings.Contains(said, "only one part") {
			t.Errorf("%q: %s", name, said)
		}
	}
}
