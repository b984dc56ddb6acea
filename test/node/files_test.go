package node_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

const fileTime = "Tue, 02 Jan 2024 03:04:05 GMT"

// putFiles pushes an artifact as ORAS does. Names and contents alternate. A name that ends with a slash is a packed
// directory.
func (n *node) putFiles(repo, tag string, files ...string) ocispec.Descriptor {
	n.t.Helper()
	m := ocispec.Manifest{
		ArtifactType: "application/vnd.unknown.artifact.v1",
		Annotations:  map[string]string{ocispec.AnnotationCreated: "2024-01-02T03:04:05Z"},
	}
	var blobs []ocitest.Blob
	for i := 0; i < len(files); i += 2 {
		title, packed := strings.CutSuffix(files[i], "/")
		b := ocitest.NewBlob("text/html", files[i+1])
		b.Annotations = map[string]string{ocispec.AnnotationTitle: title, "io.deis.oras.content.unpack": fmt.Sprint(packed)}
		blobs = append(blobs, b)
	}
	config := ocitest.Blob{Descriptor: ocispec.DescriptorEmptyJSON, Content: []byte("{}")}
	return n.pushImage(repo, tag, ocitest.NewFrom(m, config, blobs...)).Descriptor
}

// askFile sends a request, "METHOD PATH" or "PATH", with headers whose names and values alternate. It follows no
// redirect, and checks what all answers about files have in common.
func (n *node) askFile(status int, request string, headers ...string) reply {
	n.t.Helper()
	method, path, has := strings.Cut(request, " ")
	if !has {
		method, path = http.MethodGet, request
	}
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := n.over.Transport.RoundTrip(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || status != 0 && resp.StatusCode != status {
		n.t.Errorf("%s %q: status %d, want %d: %.200q, %v", request, headers, resp.StatusCode, status, body, err)
	}
	policy := resp.Header["Content-Security-Policy"]
	if len(policy) != 1 || !strings.HasPrefix(policy[0], "sandbox") ||
		resp.Header.Get("X-Content-Type-Options") != "nosniff" ||
		resp.ContentLength < 0 || resp.Close || resp.Header["Set-Cookie"] != nil {
		n.t.Errorf("%s: length %d, close %t, headers %v", request, resp.ContentLength, resp.Close, resp.Header)
	}
	return reply{resp.StatusCode, resp.Header, string(body)}
}

func basicLogin(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func (n *node) publish(namespace string) {
	n.t.Helper()
	n.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on "+namespace)
}

func TestFilesHavePlainURLs(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("boot")
	iso, text := string(layer(1, 200<<10)), "text/plain; charset=utf-8"
	d := n.putFiles("boot/rack", "1", "boot.ipxe", "#!ipxe\n", "a/b c+%.efi", "MZ", "a/u\u0308/中.iso", iso,
		"../x", "no", "empty", "", "<i>.html", "<script>").Digest
	const at, large = "/files/boot/rack:1/", "/files/boot/rack:1/a/ü/中.iso"

	n.askFile(200, at+"boot.ipxe").has(t, "#!ipxe\n", "Content-Type", text, "Cache-Control", "no-cache",
		"Etag", `"`+digest.FromString("#!ipxe\n").String()+`"`, "Last-Modified", fileTime)
	n.askFile(200, "/files/boot/rack%3A1/.//a/b%20c+%25.efi").has(t, "MZ", "Content-Type", "application/efi")
	n.askFile(200, "/files/boot/rack@"+d.String()+"/empty").has(t, "", "Cache-Control", "max-age=31536000, immutable")
	n.askFile(200, at+"<i>.html").has(t, "<script>", "Content-Type", "application/octet-stream",
		"Content-Disposition", "attachment")
	n.askFile(200, at+"a/u\u0308/中.iso").has(t, iso)
	n.askFile(200, "HEAD "+large).has(t, "", "Content-Length", "204800", "Accept-Ranges", "bytes")
	n.askFile(206, "HEAD "+large, "Range", "bytes=5-9").has(t, "", "Content-Range", "bytes 5-9/204800")
	n.askFile(206, large, "Range", "bytes=-7").has(t, iso[len(iso)-7:])
	n.askFile(206, large, "Range", "bytes=5-", "If-Range", fileTime).has(t, iso[5:])
	n.askFile(200, large, "Range", "bytes=0-1,5-9").has(t, iso)
	n.askFile(416, large, "Range", "bytes=204800-")
	n.askFile(304, large, "If-Modified-Since", fileTime)
	n.askFile(200, large, "If-Modified-Since", "Wed, 03 Jan 2024 03:04:05 GMT") // the tag may have gone back

	sum := func(s string) string { return digest.FromString(s).Encoded() }
	n.askFile(200, at+"a").has(t, sum("MZ")+"  b c+%.efi\n"+sum(iso)+"  ü/中.iso\n", "Content-Type", text)
	page := n.askFile(200, at, "Accept", "text/html").body
	if !strings.Contains(page, `<a href="/files/boot/rack:1/a/">a/</a>`) || !strings.Contains(page, "&lt;i&gt;.html") ||
		strings.Contains(page, "<i>") || strings.Contains(page, "../x") {
		t.Errorf("page:\n%s", page)
	}

	n.push("boot/image", "1", []byte("a layer"))
	n.askFile(404, at+"vmlinuzz").has(t, "boot/rack:1 has no file vmlinuzz\n", "Content-Type", text)
	n.askFile(404, "/files/boot/rack:2/x").
		has(t, "boot/rack:2 does not exist; skerry ls lists the repositories and their tags\n")
	for request, status := range map[string]int{
		"/files/": 404, "/files/boot/rack": 404, "/files/boot/image:1/": 404, at + "../x": 400, at + "%2e%2e/x": 400,
		at + "a%2Fb": 400, "/files/Boot:1/x": 400, "/files/boot/rack@1/empty": 400, "PUT " + at + "empty": 405,
	} {
		n.askFile(status, request)
	}
}

func TestAnIndexHasTheFilesOfAllItsManifests(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("os")
	first := n.putFiles("os/disk", "a", "same", "1", "x86", "2")
	second := n.putFiles("os/disk", "b", "same", "3", "arm", "4")
	n.putManifest("os/disk", "1", ocitest.Index(ocitest.Image{Descriptor: first}, ocitest.Image{Descriptor: second}))
	n.askFile(200, "/files/os/disk:1/same").has(t, "1")
	n.askFile(200, "/files/os/disk:1/arm").has(t, "4")
	n.askFile(200, "/files/os/disk@"+second.Digest.String()+"/same").has(t, "3")
	if list := n.askFile(200, "/files/os/disk:1/").body; strings.Count(list, "\n") != 3 {
		t.Errorf("list:\n%s", list)
	}
}

// signInFor signs in at the console, and returns the cookie and the address that follows.
func (n *node) signInFor(to string) (cookie, next string) {
	n.t.Helper()
	form := url.Values{"name": {"admin"}, "password": {n.password}, "to": {to}}.Encode()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, n.url+"/console/signin",
		strings.NewReader(form))
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := n.over.Transport.RoundTrip(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	cookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	return cookie, resp.Header.Get("Location")
}

func TestFilesNeedTheRightToPull(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	d := n.putFiles("team/tool", "1", "a b.txt", "secret").Digest
	n.putFiles("other/tool", "1", "x", "x")
	const at = "/files/team/tool:1/a%20b.txt"
	reader, stranger := n.robot("reader", "system:image-puller on team"), n.robot("stranger", "registry-editor on other")
	n.askFile(200, at, "Authorization", basicLogin("reader", reader)).
		has(t, "secret", "Cache-Control", "private, no-cache")
	for _, path := range []string{at, "HEAD " + at, "/files/team/tool:1/", "/files/team/absent:1/x"} {
		n.askFile(401, path).has(t, "*", "Www-Authenticate", `Basic realm="Skerry", charset="UTF-8"`)
		n.askFile(403, path, "Authorization", "Bearer "+stranger)
	}
	n.askFile(401, at, "Authorization", basicLogin("admin", "wrong"))
	n.askFile(404, "/files/other/tool@"+d.String()+"/a%20b.txt", "Authorization", "Bearer "+stranger) // I7

	signIn := "/console/signin?to=" + url.QueryEscape(at)
	for _, browser := range [][]string{
		{"Sec-Fetch-Mode", "no-cors"},
		{"Sec-Fetch-Mode", "cors", "Sec-Fetch-Site", "same-origin"},
		{"User-Agent", "Mozilla/5.0", "Accept", "text/html,*/*"},
		{"User-Agent", "Mozilla/5.0", "Accept-Language", "de"},
		{"Sec-Fetch-Mode", "navigate", "Cookie", "skerry=ended", "Authorization", basicLogin("admin", "wrong")},
	} {
		page := n.askFile(401, at, browser...)
		page.has(t, "*", "Www-Authenticate", "", "Location", "")
		if !strings.Contains(page.body, `href="`+signIn+`"`) {
			t.Errorf("%q: no link in %s", browser, page.body)
		}
	}
	for _, program := range [][]string{
		{"User-Agent", "Java/17.0.15", "Accept", "text/html, image/gif, image/jpeg, */*; q=0.2"},
		{"User-Agent", "node", "Accept-Language", "*", "Sec-Fetch-Mode", "cors"},
		{"User-Agent", "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4.0"},
	} {
		n.askFile(401, at, program...).has(t, "*", "Www-Authenticate", `Basic realm="Skerry", charset="UTF-8"`)
	}
	cookie, next := n.signInFor(at)
	if next != at {
		t.Errorf("the sign-in leads to %s", next)
	}
	n.askFile(200, at, "Sec-Fetch-Mode", "navigate", "Cookie", cookie).has(t, "secret", "Cache-Control", "no-store")
	for _, to := range []string{"/files/../v2/a:1", "//other.example/files/a:1/x", "/files/a:1/%2e%2e/%2e%2e/v2/"} {
		if _, next := n.signInFor(to); next != "/console/" {
			t.Errorf("the sign-in for %s leads to %s", to, next)
		}
	}

	without := start(t, appliance.Config{Data: t.TempDir(), ConsoleOff: true})
	without.askFile(403, at, "Sec-Fetch-Mode", "navigate").has(t, "*", "Www-Authenticate", "")
}

func TestFilesHTTPServesOnlyWhatEverybodyMayRead(t *testing.T) {
	faketime.Parallel(t)
	address := freeAddresses(t, 1)[0]
	n := start(t, appliance.Config{Data: t.TempDir(), FilesHTTP: address})
	n.publish("boot")
	n.putFiles("boot/rack", "1", "x", "public")
	n.putFiles("team/tool", "1", "x", "secret")
	cookie, _ := n.signInFor("")
	_, port, _ := strings.Cut(n.a.Addr().String(), ":")
	host, _, _ := strings.Cut(address, ":")
	plain := &node{t: t, url: "http://" + address, over: n.over}
	for _, login := range [][]string{
		nil,
		{"Authorization", basicLogin("admin", n.password)},
		{"Authorization", basicLogin("admin", "wrong")},
		{"Cookie", cookie, "Sec-Fetch-Mode", "navigate"},
	} {
		plain.askFile(200, "/files/boot/rack:1/x", login...).has(t, "public")
		plain.askFile(403, "/files/team/tool:1/x", login...).has(t, "this address serves only public files "+
			"and ignores credentials; use http://"+host+":"+port+"/files/team/tool:1/x\n", "Www-Authenticate", "")
		for _, request := range []string{
			"/files/team/tool:1/", "/files/team/absent:1/x", "PUT /files/boot/rack:1/x", "/v2/", "/console/", "/apis/",
			"/v2/boot/rack/manifests/1", "/token", "/metrics", "/.well-known/acme-challenge/x",
		} {
			plain.askFile(403, request, login...).has(t, "*", "Www-Authenticate", "", "Location", "")
		}
	}
}

func TestARangeOfAFileCountsByItsBytes(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), TrustedProxies: []string{"127.0.0.1"}})
	n.publish("boot")
	n.putFiles("boot/rack", "1", "x", "a small file")
	n.rates(config.Rates{Address: 1}) // 10 requests at once
	for i, c := range []struct {
		headers []string
		atOnce  int
	}{
		{nil, 10},
		{[]string{"Range", "bytes=0-1048575"}, 10},
		{[]string{"Range", "bytes=0-9223372036854775807"}, 10},
		{[]string{"Range", "bytes=1-"}, 10},
		{[]string{"Range", "bytes=0-0,2-2"}, 10},
		{[]string{"Range", "bytes=0-0", "If-Range", `"other"`}, 10},
		{[]string{"Range", "bytes=0-262143"}, 40},
		{[]string{"Range", "bytes=-1"}, 160},
	} {
		headers, began, served := append(c.headers, "X-Forwarded-For", fmt.Sprint("192.0.2.", i)), time.Now(), 0
		for served < 2000 && n.askFile(0, "/files/boot/rack:1/x", headers...).status != http.StatusTooManyRequests {
			served++
		}
		// The client saves up more while it runs, which is much on a busy machine.
		if most := float64(c.atOnce) * (1 + time.Since(began).Seconds()/10); served < c.atOnce || float64(served) > most {
			t.Errorf("%q: %d requests were served, want from %d to %.0f", c.headers, served, c.atOnce, most)
		}
	}
}

func TestADownloadIsAPull(t *testing.T) {
	faketime.Parallel(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	cfg := appliance.Config{Data: t.TempDir(), AuditLog: file, AuditPulls: true}
	n := start(t, cfg)
	n.publish("team")
	n.putFiles("team/app", "1", "x", "a small file")
	if err := countPulls(t, n.a); err != nil {
		t.Fatal(err)
	}
	const at = "/files/team/app:1/x"
	n.askFile(200, "HEAD "+at)
	n.askFile(200, at)
	for first := range 5 {
		n.askFile(206, at, "Range", fmt.Sprintf("bytes=%d-", first))
	}
	n.stop() // which saves the pulls
	n = start(t, cfg)
	wantPulls(t, []byte(n.want(http.StatusOK, http.MethodGet, pullsPath, "", nil)), 2)
	page := n.wantAs(http.StatusOK, "", http.MethodGet, "/console/images/team/app:1", nil).body
	if !strings.Contains(page, `href="`+at+`"`) || !strings.Contains(page, "curl -f -O "+n.url+at) {
		t.Errorf("the console lacks the link or the command:\n%s", page)
	}
	audit, err := os.ReadFile(file)
	if pulls := bytes.Count(audit, []byte(`"pull"`)); err != nil || pulls != 3 {
		t.Errorf("want two downloads and one reading of ranges in the audit log: %v\n%s", err, audit)
	}
}

func TestAFileThatWentBadOnTheDiskIsNotServed(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.publish("boot")
	script, kernel := "#!ipxe\nboot\n", string(layer(2, 100<<10))
	n.putFiles("boot/rack", "1", "script", script, "kernel", kernel)
	for content, bad := range map[string]string{script: "#!ipxe\nexit\n", kernel: kernel[1:]} {
		file := blobFile(n.data, []byte(content))
		if err := errors.Join(os.Chmod(file, 0o600), os.WriteFile(file, []byte(bad), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	n.askFile(500, "/files/boot/rack:1/script", "Range", "bytes=1-")
	n.askFile(500, "/files/boot/rack:1/kernel")
}

// Firmware checks no digests. So /files/ must not pass bytes on while they arrive, as /v2/ does.
func TestNoByteOfAnUnverifiedFileIsServed(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	content := string(layer(3, 1<<20))
	d := far.putFiles("org/os", "1", "disk.iso", content).Digest
	l := newProxy(t, far)
	all, client, password := startThree(t)
	var nodes []*node
	for _, a := range all {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	nodes[0].giveLogin(l.host, far.password)
	if err := importImage(t, all[0], "team/os", "1", l.host+"/org/os", d); err != nil {
		t.Fatal(err)
	}
	var cut atomic.Bool
	spoil := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, digest.FromString(content).Encoded()):
			l.to.ServeHTTP(w, r)
		case !cut.Load():
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content[:9]+string([]byte{^content[9]})+content[10:]))
		case r.Header["Range"] != nil: // the rest never comes
			w.WriteHeader(http.StatusNotFound)
		default:
			w.Header().Set("Content-Length", strconv.Itoa(len(content)))
			_, _ = io.WriteString(w, content[:len(content)/2])
		}
	})
	l.answer.Store(&spoil)
	const at = "/files/team/os:1/disk.iso"
	login := basicLogin("admin", password)
	for _, stops := range []bool{false, true} {
		cut.Store(stops)
		for _, n := range nodes {
			for _, part := range []string{"", "bytes=0-99", "bytes=-100"} {
				if got := n.askFile(0, at, "Authorization", login, "Range", part); got.status < 400 || len(got.body) > 500 {
					t.Fatalf("range %q: status %d with %d bytes", part, got.status, len(got.body))
				}
			}
		}
	}
	if l.gets(digest.FromString(content).Encoded()) == 0 {
		t.Fatal("the upstream was not asked")
	}
	l.answer.Store(nil)
	for _, n := range nodes { // one of them holds no copy
		var got reply
		eventually(t, "the file is served", func() bool {
			got = n.askFile(0, at, "Authorization", login, "Range", "bytes=500000-500099")
			return got.status == http.StatusPartialContent
		})
		got.has(t, content[500000:500100])
		n.askFile(200, at, "Authorization", login).has(t, content)
	}
}
