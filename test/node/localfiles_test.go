package node_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// Whoever owns the data may have the registry take a file of this machine, and nobody else: they could read any.
func TestOnlyTheOwnerNamesFiles(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	local := socketClient(n.data)
	whole := `[{"path":"` + file + `","size":6}]`
	pieces := `[{"path":"` + file + `","offset":3,"size":3},{"path":"` + file + `","offset":1,"size":2}]`
	ask := func(client *http.Client, base, named, of string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
			base+"/v2/a/blobs/uploads/?digest="+digestOf([]byte(of)), nil)
		if err != nil {
			t.Fatal(err)
		}
		r.SetBasicAuth("admin", n.password)
		r.Header.Set(bundle.HeaderFiles, named)
		answer, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close() // the status says it
		return answer.StatusCode
	}
	if got := ask(http.DefaultClient, n.url, whole, "secret"); got != http.StatusAccepted {
		t.Errorf("over the network the answer is %d, want an upload to be begun", got)
	}
	for _, wrong := range []string{
		"nonsense", `[{"path":"/none","size":6}]`, `[{"path":"/dev/zero","size":6}]`,
		`[{"path":"` + file + `","offset":1,"size":6}]`,
	} {
		if got := ask(local.HTTP, local.Base, wrong, "secret"); got != http.StatusUnprocessableEntity {
			t.Errorf("for %s the answer is %d", wrong, got)
		}
	}
	if got := ask(local.HTTP, local.Base, whole, "other"); got != http.StatusBadRequest {
		t.Errorf("for another digest the answer is %d", got)
	}
	for text, named := range map[string]string{"secret": whole, "retec": pieces} {
		if got := ask(local.HTTP, local.Base, named, text); got != http.StatusCreated {
			t.Errorf("over the socket the answer for %s is %d", named, got)
		}
		if got := n.want(http.StatusOK, http.MethodGet, "/v2/a/blobs/"+digestOf([]byte(text)), "", nil); got != text {
			t.Errorf("the blob is %q, want %q", got, text)
		}
	}

	n.noError(os.WriteFile(file, []byte("wiped!"), 0o600))
	if stored, err := os.ReadFile(blobFile(n.data, []byte("secret"))); err != nil || string(stored) != "secret" {
		t.Errorf("after a write to its source, the blob is %q: %v", stored, err)
	}
}

// The scrub repairs what the loads of earlier releases have left.
func TestTheScrubCopiesAHardLinkedBlob(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), DiskLow: 99, DiskSoft: 99, DiskHigh: 99, DiskCritical: 99})
	content, link := layer(1, 1000), filepath.Join(t.TempDir(), "link")
	n.push("team/app", "1", content)
	n.noError(os.Link(blobFile(n.data, content), link))

	_, err := n.client().Scrub(t.Context(), api.ScrubRequest{}, func(api.ScrubReport) {})
	n.noError(err)

	n.noError(os.WriteFile(link, []byte("wiped"), 0o600))
	if stored, err := os.ReadFile(blobFile(n.data, content)); err != nil || !bytes.Equal(stored, content) {
		t.Errorf("the blob has %d bytes: %v", len(stored), err)
	}
}

// The registry reads the files of a bundle itself, a large blob piece by piece: so that progress is seen.
func TestABundleIsReadByTheRegistry(t *testing.T) {
	faketime.Parallel(t)
	near, far := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	large := layer(62, 135*mib)
	d := near.putImage("org/app", "1", []byte("{}"), large)
	b := bundleOf(t, near, "quay.io/org/app:1")
	client := socketClient(far.data)
	var steps []int64
	r, err := bundle.Loader{
		To:       bundle.Target{HTTP: client.HTTP, Base: client.Base, Local: true},
		Progress: func(done, _ int64) { steps = append(steps, done) },
	}.Load(t.Context(), serialBlobs{b})
	if err != nil || r.Blobs != 2 {
		t.Fatalf("loaded %+v %v, want 2 blobs", r, err)
	}
	if len(steps) < 5 || len(steps) > 300 {
		t.Errorf("progress was told %d times, want once for each file, and not as often as for what is sent", len(steps))
	}
	far.want(http.StatusOK, http.MethodHead, "/v2/quay.io/org/app/manifests/"+d.String(), "", nil)
	if info, err := os.Stat(blobFile(far.data, large)); err != nil || info.Size() != int64(len(large)) {
		t.Errorf("the layer is %v %v", info, err)
	}
}

// serialBlobs has blobs read one after the other.
type serialBlobs struct{ *bundle.Bundle }

func (serialBlobs) Streams() int { return 1 }
