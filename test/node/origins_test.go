package node_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestAnImageOfAnotherRegistryIsFetchedThroughAndStays(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	config, content := []byte(`{"os":"linux"}`), layer(1, 3<<20)
	d := far.putImage("org/app", "1", config, content)
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	got := near.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/live", "", nil)
	if digest.FromString(got) != d {
		t.Error("the tag names something else")
	}
	if n := l.gets("/blobs/"); n > 0 {
		t.Errorf("%d blobs came before anybody read one", n)
	}
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			status, got := near.do(http.MethodGet, blobPath("team/app", content), "", nil)
			if status != http.StatusOK || got != string(content) {
				t.Errorf("status %d and %d bytes", status, len(got))
			}
		})
	}
	clients.Wait()
	eventuallySlow(t, "the configuration comes, too", func() bool { return l.gets(blobPath("org/app", config)) > 0 })
	eventuallySlow(t, "both are recorded", func() bool {
		c, _, err := near.a.Parts().Meta.RemoteBlob("team/app", digest.FromBytes(config))
		return err == nil && !c.Remote
	})
	l.cut.Store(true)
	for _, b := range [][]byte{config, content} {
		if got := near.want(http.StatusOK, http.MethodGet, blobPath("team/app", b), "", nil); got != string(b) {
			t.Errorf("without the other registry: %d bytes of %d", len(got), len(b))
		}
		if n := l.gets(blobPath("org/app", b)); n != 1 {
			t.Errorf("a blob of %d bytes was fetched %d times", len(b), n)
		}
	}
	// What two repositories have from one place is read by both, also without it.
	l.cut.Store(false)
	if err := importImage(t, near.a, "other/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	l.cut.Store(true)
	near.want(http.StatusOK, http.MethodGet, blobPath("other/app", content), "", nil)
	// What is in another place of the same registry, too, does not come again.
	l.cut.Store(false)
	far.putImage("org/base", "1", config, content)
	eventuallySlow(t, "the line is believed again", func() bool {
		return importImage(t, near.a, "third/app", "live", l.host+"/org/base", d) == nil
	})
	near.want(http.StatusOK, http.MethodGet, blobPath("third/app", content), "", nil)
	if n := l.gets(blobPath("org/base", content)); n > 0 {
		t.Errorf("it was fetched %d times again", n)
	}
}

func TestWhatAnotherRegistryDoesNotGiveIsSaid(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 100_000)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
	from := l.host + "/org/app"
	err := importImage(t, near.a, "team/app", "live", from, d)
	if err == nil || !strings.Contains(err.Error(), "401") {
		t.Errorf("without a login: %v", err)
	}
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "live", from, d); err != nil {
		t.Fatal(err)
	}
	path := blobPath("team/app", content)
	spoil := func(f http.HandlerFunc) { l.answer.Store(&f) }
	spoil(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(layer(2, len(content))) })
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, near.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("admin", near.password)
	if resp, err := http.DefaultClient.Do(req); err == nil {
		got, err := io.ReadAll(resp.Body)
		if err == nil && resp.StatusCode == http.StatusOK {
			t.Errorf("%d wrong bytes are passed on as if they were right", len(got))
		}
		_ = resp.Body.Close()
	}
	l.answer.Store(nil)
	eventuallySlow(t, "it is asked again", func() bool {
		status, got := near.do(http.MethodGet, path, "", nil)
		return status == http.StatusOK && got == string(content)
	})
	content = layer(3, 100_000) // the node does not have this one, and fetches it only when it is read
	d = far.putImage("org/app", "2", []byte("{}"), content)
	if err := importImage(t, near.a, "team/app", "next", from, d); err != nil {
		t.Fatal(err)
	}
	spoil(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	for range 3 {
		status, got := near.do(http.MethodGet, blobPath("team/app", content), "", nil)
		if status != http.StatusTooManyRequests || !strings.Contains(got, l.host) {
			t.Errorf("while it is busy: %d %s", status, got)
		}
	}
}

// A registry may redirect to a service that only this machine can reach, and its manifest may say any size. Clients get
// nothing of what comes from there without a length before it is found to be the blob.
func TestARedirectWithoutALengthIsNotPassedOn(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 1<<20)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	var reached atomic.Bool
	inside := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/inside":
			reached.Store(true)
			_, _ = io.WriteString(w, "a secret of a service inside")
			_ = http.NewResponseController(w).Flush()
		case strings.Contains(r.URL.Path, blobPath("org/app", content)):
			http.Redirect(w, r, "/inside", http.StatusTemporaryRedirect)
		default:
			l.to.ServeHTTP(w, r)
		}
	})
	l.answer.Store(&inside)
	status, got := near.do(http.MethodGet, blobPath("team/app", content), "", nil)
	if !reached.Load() || strings.Contains(got, "secret") {
		t.Errorf("status %d, %q; redirected: %v", status, got, reached.Load())
	}
}

// Proxies drop the length of an answer. The size of the blob is known from the manifest.
func TestABlobWithoutALengthFlows(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 1<<20)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	const part = 100_000 // more than the buffers on the way hold
	read := make(chan struct{})
	drip := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.URL.Path, blobPath("org/app", content)) {
			l.to.ServeHTTP(w, r)
			return
		}
		_, _ = w.Write(content[:part])
		_ = http.NewResponseController(w).Flush()
		select {
		case <-read:
		case <-time.After(10 * time.Second):
			t.Error("nothing is passed on before all is there")
		}
		_, _ = w.Write(content[part:])
	})
	l.answer.Store(&drip)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, near.url+blobPath("team/app", content), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("admin", near.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	first := make([]byte, 1000)
	if _, err := io.ReadFull(resp.Body, first); err != nil {
		t.Error(err)
	}
	close(read)
	rest, err := io.ReadAll(resp.Body)
	if err != nil || string(first)+string(rest) != string(content) {
		t.Errorf("got %d bytes of %d (%v)", len(first)+len(rest), len(content), err)
	}
}

// Whoever knows a digest can name it in a registry of its own. That is no way to read it (I7).
// A9.7: what spec.registrySources of image.config says of other registries.
func TestRegistrySourcesHoldForOrigins(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 100_000)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	sources := func(text string) {
		near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
			"spec: {registrySources: {" + text + "}}\n")
	}
	bring := func() error {
		origin := meta.Origin{Name: l.host + "/org/app", Via: "team/app"}
		return near.a.Parts().Cache.ImportFrom(faketime.Context(t.Context()), "team/app", "live", d, origin)
	}
	if err := bring(); err == nil || !strings.Contains(err.Error(), "TLS handshake") {
		t.Errorf("plain HTTP that nobody allowed: %v", err)
	}
	sources("insecureRegistries: ['" + l.host + "']")
	if err := bring(); err != nil {
		t.Error(err)
	}
	sources("insecureRegistries: ['" + l.host + "'], blockedRegistries: ['" + l.host + "/org']")
	answer := near.want(http.StatusForbidden, http.MethodGet, blobPath("team/app", content), "", nil)
	if !strings.Contains(answer, "registrySources") || l.gets("/blobs/") > 0 {
		t.Errorf("a blocked registry is asked, or it is not said: %s", answer)
	}
	sources("insecureRegistries: ['" + l.host + "'], allowedRegistries: ['" + l.host + "']")
	near.want(http.StatusOK, http.MethodGet, blobPath("team/app", content), "", nil)
}

func TestANamedDigestIsNoPermission(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	secret := layer(1, 100_000)
	near.push("team/secret", "1", secret)
	forged := layeredImage([]byte("{}"), secret).Payload
	l := newProxy(t, far)
	forge := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.Contains(r.URL.Path, "/manifests/"):
			w.Header().Set("Content-Type", manifestType)
			_, _ = w.Write(forged)
		case strings.Contains(r.URL.Path, "/blobs/") && r.Method == http.MethodHead:
			w.Header().Set("Content-Length", fmt.Sprint(len(secret)))
		case strings.Contains(r.URL.Path, "/blobs/"):
			w.WriteHeader(http.StatusNotFound)
		}
	})
	l.answer.Store(&forge)
	if err := importImage(t, near.a, "eve/app", "1", l.host+"/x", digest.FromBytes(forged)); err != nil {
		t.Fatal(err)
	}
	status, got := near.do(http.MethodGet, blobPath("eve/app", secret), "", nil)
	if status == http.StatusOK || strings.Contains(got, string(secret[:100])) {
		t.Errorf("status %d and %d bytes", status, len(got))
	}
	path := "/v2/eve/copy/blobs/uploads/?from=eve/app&mount=" + digest.FromBytes(secret).String()
	if status, answer := near.do(http.MethodPost, path, "", nil); status != http.StatusAccepted {
		t.Errorf("it is mounted: %d %s", status, answer)
	}
}

func TestPlatformsOfAnIndexComeWhenTheyAreAskedFor(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	one, two := layer(1, 70_000), layer(2, 70_000)
	amd := far.pushImage("org/app", "amd64", layeredImage([]byte("{1}"), one))
	arm := far.pushImage("org/app", "arm64", layeredImage([]byte("{2}"), two))
	index := far.putManifest("org/app", "1", ocitest.Index(amd, arm))
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "1", l.host+"/org/app", index.Digest); err != nil {
		t.Fatal(err)
	}
	got := near.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/1", "", nil)
	if got != string(index.Payload) {
		t.Error("the index is another one")
	}
	if n := l.gets("/manifests/"); n != 1 {
		t.Errorf("%d manifests were asked for, of which one was needed", n)
	}
	near.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/"+arm.Digest.String(), "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("team/app", two), "", nil)
	near.want(http.StatusNotFound, http.MethodGet, "/v2/team/app/manifests/"+digest.FromString("x").String(), "", nil)
	l.cut.Store(true)
	near.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/"+arm.Digest.String(), "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("team/app", two), "", nil)
	status, answer := near.do(http.MethodGet, "/v2/team/app/manifests/"+amd.Digest.String(), "", nil)
	if status != http.StatusServiceUnavailable {
		t.Errorf("the other platform, without the registry that has it: %d %s", status, answer)
	}
}

func TestWhatIsFetchedGoesToTheBucket(t *testing.T) {
	faketime.Parallel(t)
	s3 := openS3(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	near := start(t, appliance.Config{Data: t.TempDir(), Storage: config.Storage{
		Kind: "s3", Bucket: "images", Endpoint: s3.url, KeyID: "good", Key: "secret",
	}})
	content := layer(1, 100_000)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	if err := importImage(t, near.a, "team/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	if n := len(s3.Blobs("images")); n > 0 {
		t.Errorf("%d blobs are there before they were fetched", n)
	}
	near.want(http.StatusOK, http.MethodGet, blobPath("team/app", content), "", nil)
	eventuallySlow(t, "both blobs are in the bucket", func() bool { return len(s3.Blobs("images")) == 2 })
	eventuallySlow(t, "that is recorded", func() bool {
		c, _, err := near.a.Parts().Meta.RemoteBlob("team/app", digest.FromBytes(content))
		return err == nil && !c.Remote
	})
	l.cut.Store(true)
	if status, answer := near.do(http.MethodHead, blobPath("team/app", content), "", nil); status != http.StatusOK {
		t.Errorf("without the other registry: %d %s", status, answer)
	}
}
