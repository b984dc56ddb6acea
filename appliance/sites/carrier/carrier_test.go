package carrier_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A route has a centre, its site "ship", and the disk between them.
type route struct {
	*sitestest.World
	ship *sitestest.Site
	disk carrier.Disk
}

func onRoute(t *testing.T, test func(route)) {
	sitestest.Run(t, func(w *sitestest.World) {
		r := route{w, w.NewSite("ship", nil), carrier.Disk(w.Dir())}
		r.ship.Join(true)
		test(r)
	})
}

// release pushes an image, and sends it with a rollout that is named after its repository.
func (r route) release(repo meta.RepoName, i ocitest.Image) {
	r.Must(r.Centre.Push(repo, i, "stable"))
	r.Centre.EditRollout(string(repo), func(spec *resource.RolloutSpec) {
		spec.Images = []resource.RolloutImages{{Repository: string(repo)}}
	})
}

func (r route) write() carrier.Written {
	r.T.Helper()
	written, err := r.Centre.Write(r.disk, "ship")
	r.Must(err)
	return written
}

// deliver takes the disk to the ship and back. Without a problem, the ship must be Ready.
func (r route) deliver(problem string) {
	r.T.Helper()
	_, failed := r.ship.Read(r.disk)
	wantError(r.T, failed, problem)
	row, _ := r.Centre.Read(r.disk, "ship") // a disk that cannot be read gets no report
	if (row.State == api.StateReady) != (problem == "") {
		r.T.Errorf("the ship is %s: %s", row.State, row.Problem)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func (r route) file(name string) string { return filepath.Join(string(r.disk), name) }

func TestADiskCarriesOnlyWhatItsSiteLacks(t *testing.T) {
	onRoute(t, func(r route) {
		r.Centre.EditSite("ship", func(o *resource.SiteObject) { o.Spec.Platforms = []string{"linux/arm64"} })
		image := ocitest.NewIndex("1", []byte("layer"))
		signature, tag := image.Signature("key")
		r.release("app", image)
		r.Must(r.Centre.Push("app", signature, meta.Tag(tag)))
		first := r.write()
		r.deliver("")
		r.Must(r.ship.Pull("app", image.Digest, "linux/arm64"))
		r.Must(r.ship.Pull("app", signature.Digest))
		if r.ship.Pull("app", image.Digest, "linux/amd64") == nil {
			r.T.Error("the ship has a platform that it does not run")
		}
		if second := r.write(); first.Images != 1 || second.Images != 0 {
			r.T.Errorf("the disks have %d and %d images", first.Images, second.Images)
		}
		r.Must(os.WriteFile(r.file("reports/._ship.json"), nil, 0o600)) // as macOS does
		if got, err := r.disk.Reporters(); err != nil || !slices.Equal(got, []string{"ship"}) {
			r.T.Errorf("the disk has reports of %q (%v)", got, err)
		}
	})
}

func TestTheNextDiskBringsALayerThatWasLeftOutAndLost(t *testing.T) {
	onRoute(t, func(r route) {
		base := make([]byte, 1<<20)
		r.release("app", ocitest.NewImage("1", base))
		r.write()
		r.deliver("")
		r.release("app", ocitest.NewImage("2", base))
		if written := r.write(); written.Bytes >= int64(len(base)) {
			r.T.Errorf("the update has %d bytes", written.Bytes)
		}
		r.ship.Lose(digest.FromBytes(base))
		r.deliver("the next disk brings it")
		r.write()
		r.deliver("")
	})
}

func TestALargeRolloutDoesNotBlockASmallOne(t *testing.T) {
	onRoute(t, func(r route) {
		small := ocitest.NewImage("small", []byte("layer"))
		r.release("large", ocitest.NewImage("large", make([]byte, 1000)))
		r.release("small", small)
		r.write()
		r.ship.SetFree(500)
		r.deliver("disk full")
		r.Must(r.ship.Pull("small", small.Digest))
		r.ship.SetFree(sitestest.Plenty)
		r.deliver("")
	})
}

func TestACorruptDiskIsRejectedAndTheNextOneWorks(t *testing.T) {
	for _, c := range []struct{ file, text, problem string }{
		{"centre.pub", "KEY", "another centre"},
		{"sites/ship.json", "app", "its signature is wrong"},
		{"revisions/*", "stable", "is missing or was changed"},
		{"bundle.json", "{", "the disk is corrupt"},
		{"part-*", "program", "the disk is corrupt"},
		{"part-*", `"config"`, "the disk is corrupt"},
	} {
		onRoute(t, func(r route) {
			r.release("app", ocitest.NewImage("1", []byte("program")))
			r.write()
			files, err := filepath.Glob(r.file(c.file))
			r.Must(err)
			content, err := os.ReadFile(files[0])
			r.Must(err)
			r.Must(os.WriteFile(files[0], bytes.ReplaceAll(content, []byte(c.text), []byte("x"+c.text[1:])), 0o600))
			r.deliver(c.problem)
			r.disk = carrier.Disk(r.Dir())
			r.write()
			r.deliver("")
		})
	}
}

func TestAWrongDirectoryIsExplained(t *testing.T) {
	onRoute(t, func(r route) {
		_, err := r.disk.State("ship")
		wantError(r.T, err, "check that the disk is mounted")
		r.write()
		_, err = carrier.Disk(r.file("sites")).State("ship")
		wantError(r.T, err, "name the directory "+string(r.disk))
		_, err = r.disk.State("shop")
		wantError(r.T, err, "it is for: ship")
		r.Must(os.WriteFile(r.file("write-not-finished"), nil, 0o600))
		r.deliver("has not finished")
		r.write()
		r.deliver("")
	})
}

func TestAWriteDestroysNoForeignFiles(t *testing.T) {
	onRoute(t, func(r route) {
		for name, problem := range map[string]string{
			"centre.pub": "is of another centre", "images.txt": "is not for sites", "bundle.json": "is not for sites",
		} {
			r.disk = carrier.Disk(r.Dir())
			r.Must(os.WriteFile(r.file(name), []byte("mine"), 0o600))
			_, err := r.Centre.Write(r.disk, "ship")
			wantError(r.T, err, problem)
			if content, _ := os.ReadFile(r.file(name)); string(content) != "mine" {
				r.T.Errorf("%s has %q now", name, content)
			}
		}
	})
}
