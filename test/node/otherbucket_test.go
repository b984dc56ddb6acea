package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/fakes3"
	"skerry.dev/skerry/test/skerry"
)

const (
	notOurBucket = "s3 images is not this registry's bucket"
	missingBlobs = `"missing"`
)

// The endpoint leads to another store while the registry runs, and before its next check of the bucket.
func TestAnotherBucketIsNoLossAndStaysUnchanged(t *testing.T) {
	t.Parallel()
	foreign := digest.FromString("foreign").Encoded()
	for message, objects := range map[string]map[string][]byte{
		notOurBucket: {},
		"s3 images belongs to another registry": {
			ownerKey: []byte(`{"format":1,"owner":"other"}`),
			"images/blobs/sha256/" + foreign[:2] + "/" + foreign: []byte("foreign"),
			"images/uploads/old": []byte("unfinished"),
		},
	} {
		t.Run(message, func(t *testing.T) {
			t.Parallel()
			e := openEndpoint(t)
			p := startProcess(t, e.settings(t, "images")...)
			p.pushes("first")
			other := fakes3.New()
			other.Add(objects)
			e.marks.Store(e.Load()) // the node may have checked the owner for its next mark already
			own := e.Swap(other)

			if p.Push("team/app", "astray", []byte("astray")) == nil {
				t.Error("a push to the other bucket was acknowledged")
			}
			refusal, _ := errors.AsType[*skerry.StatusError](p.Pull("team/app", "first", []byte("first")))
			if refusal == nil || refusal.Status == http.StatusNotFound {
				t.Errorf("a pull: %v, want an error of the server", refusal)
			}
			p.failsWith(message, "scrub")
			p.failsWith(message, "check")
			p.failsWith(message, "backup", "create", filepath.Join(t.TempDir(), "backup.tar"))

			e.marks.Store(nil)
			p.Restart() // which purges old uploads
			if status := p.shows(message); strings.Contains(status, missingBlobs) {
				t.Errorf("blobs count as lost: %s", status)
			}
			p.Run("gc", "--now", "--yes")
			if now := other.Objects(); !maps.EqualFunc(now, objects, bytes.Equal) {
				t.Errorf("the other bucket has changed: %q", now)
			}

			e.Store(own)
			p.pushes("second")
			p.pulls("first")
			p.pulls("second")
			p.Must("check")
		})
	}
}

func TestTheLossOfABucketMustBeAccepted(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	p := startProcess(t, e.settings(t, "images")...)
	p.pushes("first")
	if out := p.Must("disk", "--accept", "--yes"); !strings.Contains(out, "Nothing was changed") {
		t.Errorf("with the right bucket: %s", out)
	}

	e.Store(fakes3.New())
	p.Restart()
	p.shows("skerry disk --accept")
	p.failsWith("repeat this with --yes", "disk", "--accept")
	p.Must("disk", "--accept", "--yes")
	p.pushes("second")
	p.shows(missingBlobs)
	p.pushes("first")
	p.Must("check")

	e.Store(fakes3.New())
	p.Restart()
	p.shows(notOurBucket) // the acceptance was for one loss
}

// The loss is noticed and accepted between two checks of the bucket.
func TestTheStatusShowsAnAcceptedLossAtOnce(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	p := startProcess(t, e.settings(t, "images")...)
	p.pushes("first")

	e.Store(fakes3.New())
	p.failsWith(notOurBucket, "scrub")
	p.Must("disk", "--accept", "--yes")
	p.pushes("second")
	if status, _ := p.Run("status"); !strings.Contains(status, "Push these images again: team/app:first") {
		t.Errorf("the first status after the acceptance: %s", status)
	}
}

func TestABucketWithOneOfTheBlobsIsClaimedAgain(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	p := startProcess(t, e.settings(t, "images")...)
	p.pushes("first")

	copied := e.leadToCopy(ownerKey, digest.FromString("first").Encoded())
	p.pushes("second")
	if copied.Objects()[ownerKey] == nil {
		t.Error("the bucket has no owner")
	}
}

func TestTheStatusShowsAnIncompleteBucketBeforeAPull(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	p := startProcess(t, e.settings(t, "images")...)
	for i := range 5 {
		p.pushes(fmt.Sprint("v", i))
	}

	uncopied := digest.FromString("v3").Encoded()
	p.Stop()
	e.leadToCopy(uncopied)
	p.Restart()
	p.shows(uncopied)

	expired := digest.FromString("v0").Encoded() // the oldest blob, while the registry runs
	e.leadToCopy(expired)
	p.shows(expired)
}

func TestARestoreWithoutBlobsClaimsItsBucket(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	p := startProcess(t, e.settings(t, "images")...)
	p.pushes("first")
	e.leadToCopy("/blobs/")

	p.restore(e.settings(t, "new")...).pushes("second")
}

func TestOneNodeAcceptsTheLossForItsCluster(t *testing.T) {
	t.Parallel()
	e := openEndpoint(t)
	first := startProcess(t, e.settings(t, "images")...)
	second := first.invite("n2", e.settings(t, "images")...)
	second.Restart()
	second.pushes("first")

	empty := fakes3.New()
	e.Store(empty)
	first.failsWith(notOurBucket, "check")
	second.failsWith(notOurBucket, "check")
	if len(empty.Objects()) > 0 {
		t.Errorf("the empty bucket has changed: %q", empty.Objects())
	}

	second.Must("disk", "--accept", "--yes")
	second.pushes("second")
	first.pushes("third")
}
