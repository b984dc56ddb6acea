package whole_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const repo = "team/app"

// A store has metadata, and the bytes of blobs in memory.
type store struct {
	t     *testing.T
	meta  *meta.Store
	bytes map[digest.Digest]string
}

func (s store) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s store) stat(_ context.Context, d digest.Digest) (blobstore.Info, error) {
	if _, is := s.bytes[d]; !is {
		return blobstore.Info{}, blobstore.ErrNotFound
	}
	return blobstore.Info{Digest: d}, nil
}

func (s store) read(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
	return []byte(s.bytes[d]), nil
}

// imageFor returns the manifest and the configuration of an image without layers.
func imageFor(architecture string) (text []byte, config string) {
	config = `{"os":"linux","architecture":"` + architecture + `"}`
	return fmt.Appendf(nil, `{"schemaVersion":2,"layers":[],"config":{"mediaType":%q,"digest":%q,"size":%d}}`,
		ocispec.MediaTypeImageConfig, digest.FromString(config), len(config)), config
}

func (s store) push(architecture string) digest.Digest {
	text, config := imageFor(architecture)
	d, blob := digest.FromBytes(text), digest.FromString(config)
	s.bytes[blob] = config
	s.must(s.meta.LinkBlob(s.t.Context(), repo, blob, int64(len(config)), "ann"))
	s.must(s.meta.PutManifest(s.t.Context(), meta.PutManifest{
		Repo: repo, Digest: d, MediaType: ocispec.MediaTypeImageManifest, Payload: text, Blobs: []digest.Digest{blob},
	}))
	return d
}

// cache stores the manifest of an image, as a cache does before a client pulls the blobs.
func (s store) cache(architecture string) digest.Digest {
	text, config := imageFor(architecture)
	s.must(s.meta.Import(s.t.Context(), meta.Import{
		Repo: repo, Digest: digest.FromBytes(text), MediaType: ocispec.MediaTypeImageManifest, Payload: text,
		Blobs:  []meta.ImportedBlob{{Digest: digest.FromString(config), Size: int64(len(config))}},
		Origin: meta.Origin{Name: "up.test/team/app"},
	}))
	return digest.FromBytes(text)
}

func (s store) index(architectures ...string) digest.Digest {
	put := meta.PutManifest{Repo: repo, MediaType: ocispec.MediaTypeImageIndex}
	var entries []string
	for _, a := range architectures {
		text, _ := imageFor(a)
		system := "linux"
		if a == "unknown" {
			system = a
		}
		entries = append(entries, fmt.Sprintf(`{"mediaType":%q,"digest":%q,"size":%d,"platform":{"os":%q,"architecture":%q}}`,
			ocispec.MediaTypeImageManifest, digest.FromBytes(text), len(text), system, a))
		put.Manifests = append(put.Manifests, digest.FromBytes(text))
	}
	put.Payload = []byte(`{"schemaVersion":2,"manifests":[` + strings.Join(entries, ",") + `]}`)
	put.Digest = digest.FromBytes(put.Payload)
	s.must(s.meta.PutManifest(s.t.Context(), put))
	return put.Digest
}

func TestLacks(t *testing.T) {
	s := store{t, metatest.Open(t), map[digest.Digest]string{}}
	amd, lost, cached := s.push("amd64"), s.push("s390x"), s.cache("ppc64le")
	delete(s.bytes, digest.FromString(`{"os":"linux","architecture":"s390x"}`))
	for _, c := range []struct {
		name, platform string
		image          digest.Digest
		some           bool
		want           string
	}{
		{"image", "", amd, false, ""},
		{"image for the platform", "amd64", amd, false, ""},
		{"image for another platform", "arm64", amd, false, "only for linux/amd64"},
		{"absent", "", digest.FromString("other"), false, whole.Absent},
		{"lost file", "", lost, false, "is lost"},
		{"only the manifest is cached", "", cached, false, "only in the upstream"},
		{"absent attestation", "", s.index("amd64", "unknown"), false, ""},
		{"sparse index", "", s.index("amd64", "arm64"), false, "not the image for linux/arm64"},
		{"sparse index, some", "", s.index("amd64", "arm64"), true, ""},
		{"sparse index with the platform", "amd64", s.index("amd64", "arm64"), false, ""},
		{"sparse index without the platform", "arm64", s.index("amd64", "arm64"), true, "not the image for linux/arm64"},
		{"index for other platforms", "riscv64", s.index("amd64", "arm64"), false, "only for linux/amd64, linux/arm64"},
		{"index with a lost file", "", s.index("amd64", "s390x"), true, "is lost"},
		{"lost file of another platform", "amd64", s.index("amd64", "s390x"), false, ""},
	} {
		var platforms []remote.Platform
		if c.platform != "" {
			platforms = []remote.Platform{{OS: "linux", Architecture: c.platform}}
		}
		checker := whole.Checker{Meta: s.meta.DB, Stat: s.stat, Read: s.read, Some: c.some}
		got, err := checker.Lacks(t.Context(), repo, c.image, platforms)
		if err != nil || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, %v; want %q", c.name, got, err, c.want)
		}
	}

	failing := whole.Checker{Meta: s.meta.DB, Stat: func(context.Context, digest.Digest) (blobstore.Info, error) {
		return blobstore.Info{}, blobstore.ErrUnavailable
	}}
	if why, err := failing.Lacks(t.Context(), repo, amd, nil); !errors.Is(err, blobstore.ErrUnavailable) {
		t.Errorf("storage that does not answer: %q, %v", why, err)
	}
}

func TestADeniedPlatformCannotBePulled(t *testing.T) {
	s := store{t, metatest.Open(t), map[digest.Digest]string{}}
	s.push("amd64")
	admissiontest.Gate(t, s.meta, repo)
	s.push("arm64")
	admissiontest.Judge(t, s.meta, repo, s.push("s390x"), "CVE-1")
	admissiontest.Block(t, s.meta, s.push("ppc64le"))
	index := s.index("amd64", "arm64", "s390x", "ppc64le")
	check := whole.Checker{Meta: s.meta.DB, Stat: s.stat, Admission: admission.New(s.meta.DB)}
	for arch, want := range map[string]string{"amd64": "", "arm64": "waits", "s390x": "CVE-1", "ppc64le": "blocked"} {
		why, err := check.Lacks(t.Context(), repo, index, []remote.Platform{{OS: "linux", Architecture: arch}})
		if err != nil || !strings.Contains(why, want) || (why == "") != (want == "") {
			t.Errorf("%s: %q, %v; want %q", arch, why, err, want)
		}
	}
}

func TestAnInventoryHasOnlyImagesThatNeedNoLoad(t *testing.T) {
	s := store{t, metatest.Open(t), map[digest.Digest]string{}}
	amd, lost, blocked := s.push("amd64"), s.push("s390x"), s.push("riscv64")
	delete(s.bytes, digest.FromString(`{"os":"linux","architecture":"s390x"}`))
	admissiontest.Block(t, s.meta, blocked)
	checker := whole.Checker{Meta: s.meta.DB, Stat: s.stat, Admission: admission.New(s.meta.DB)}
	inventory := checker.Inventory(repo)
	for name, d := range map[string]digest.Digest{
		"absent": digest.FromString("other"), "lost file": lost, "blocked": blocked, "cached": s.cache("ppc64le"),
		"sparse index": s.index("arm64", "amd64"), "absent attestation": s.index("unknown", "amd64"),
		"blocked platform": s.index("riscv64", "amd64"),
	} {
		if inventory.Has(t.Context(), d) {
			t.Errorf("%s: it counts as stored", name)
		}
	}
	if got := inventory.Stored(); !slices.Equal(got, []digest.Digest{amd}) {
		t.Errorf("stored: %v, want only the complete platform", got)
	}
	if !inventory.Has(t.Context(), s.index("amd64")) {
		t.Error("a complete index does not count as stored")
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if checker.Inventory(repo).Has(ended, amd) || checker.Inventory("other/app").Has(t.Context(), amd) {
		t.Error("an image counts as stored after the deadline, or in another repository")
	}
	checker.Stat = func(context.Context, digest.Digest) (blobstore.Info, error) {
		return blobstore.Info{}, blobstore.ErrUnavailable
	}
	if checker.Inventory(repo).Has(t.Context(), amd) {
		t.Error("an image counts as stored although the storage does not answer")
	}
}
