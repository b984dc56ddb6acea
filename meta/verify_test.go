package meta_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"testing"

	"skerry.dev/skerry/meta"
)

// flipBit flips the last bit of part in the records of a bucket.
func (w *world) flipBit(bucket string, part []byte) {
	keys, values, err := w.Records(bucket)
	w.must(err)
	for i, v := range values {
		if at := bytes.Index(v, part); at >= 0 {
			v[at+len(part)-1] ^= 1
			w.must(w.Write(bucket, keys[i], v))
		}
	}
}

func (w *world) writeSnapshot(to io.Writer) error {
	snap, err := w.Snapshot()
	w.must(err)
	_, err = snap.WriteTo(to)
	return errors.Join(err, snap.Close())
}

func TestCorruptManifestIsNeitherReadNorCopiedUntilAPush(t *testing.T) {
	p := manifest("a", "one", []meta.Tag{"v1"})
	hash, _ := hex.DecodeString(p.Digest.Encoded())
	for bucket, part := range map[string][]byte{"mc": p.Payload, "m": hash} {
		w := newWorld(t)
		w.push(p)
		_, err := w.TagManifest("a", "v1") // an earlier verification must not hide the corruption
		w.must(err)
		w.flipBit(bucket, part)

		_, err = w.TagManifest("a", "v1")
		w.wants(err, meta.ErrManifestCorrupt)
		_, err = w.Manifest("a", p.Digest)
		w.wants(err, meta.ErrManifestCorrupt)
		var copied bytes.Buffer
		w.wants(w.writeSnapshot(&copied), meta.ErrManifestCorrupt)
		if got := w.CorruptManifests(); len(got) != 1 || copied.Len() > 0 {
			t.Errorf("%s: corrupt manifests %v, %d bytes copied", bucket, got, copied.Len())
		}

		w.push(p)
		m, err := w.TagManifest("a", "v1")
		w.must(errors.Join(err, w.writeSnapshot(io.Discard)))
		if got := w.CorruptManifests(); len(got) > 0 || !bytes.Equal(m.Payload, p.Payload) {
			t.Errorf("%s after the push: corrupt manifests %v, payload %q", bucket, got, m.Payload)
		}
	}
}

func TestVerifyManifestsReportsCorruptionUntilTheDeletion(t *testing.T) {
	w := newWorld(t)
	for i := range 1000 { // one page
		w.push(manifest("a", fmt.Sprint("intact", i), nil))
	}
	p := manifest("b", "corrupt", nil)
	w.push(p)
	w.flipBit("mc", p.Payload)
	got, err := w.VerifyManifests(t.Context())
	if err != nil || !slices.Equal(got, []string{"b@" + p.Digest.String()}) {
		t.Errorf("corrupt manifests %v, %v", got, err)
	}
	w.must(w.DeleteManifest(t.Context(), "b", p.Digest, ""))
	w.must(w.writeSnapshot(io.Discard))
	if got := w.CorruptManifests(); len(got) > 0 {
		t.Errorf("after the deletion: %v", got)
	}
	w.push(p)
	w.check()
}

func TestCorruptIDNeitherServesNorOverwritesAnotherManifest(t *testing.T) {
	w := newWorld(t)
	one, other := manifest("a", "one", nil), manifest("a", "other", nil)
	if one.Digest > other.Digest { // the order of the records
		one, other = other, one
	}
	w.push(one)
	w.push(other)
	keys, ids, err := w.Records("dg")
	w.must(err)
	w.must(w.Write("dg", keys[0], ids[1]))
	_, err = w.Manifest("a", one.Digest)
	w.wants(err, meta.ErrCorrupt)

	w.push(one)
	_, payloads, err := w.Records("mc")
	if err != nil || !bytes.Equal(payloads[1], other.Payload) {
		t.Errorf("payloads %q, %v", payloads, err)
	}
	w.must(w.Write("dg", keys[0], ids[0]))
	w.push(other)
}

func TestAReadOfAllManifestsLeavesNoPagesInMemory(t *testing.T) {
	dir := t.TempDir()
	w := newWorldIn(t, dir, meta.Seam{})
	resident := regexp.MustCompile(regexp.QuoteMeta(dir) + `(?s).*?\nRss: +(\d+)`)
	for name, read := range map[string]func() error{
		"snapshot": func() error {
			snap, err := w.Snapshot()
			w.must(err)
			t.Cleanup(func() { w.must(snap.Close()) })
			return snap.Verify()
		},
		"scrub": func() error {
			_, err := w.VerifyManifests(t.Context())
			return err
		},
	} {
		w.must(read())
		maps, err := os.ReadFile("/proc/self/smaps")
		w.must(err)
		if kB := string(resident.FindSubmatch(maps)[1]); kB != "0" {
			t.Errorf("%s kB of the database are mapped after a %s", kB, name)
		}
	}
}
