package kubernetes

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/standby"
)

// A damagedPod has the manifests and blobs of an index, except those with a fault.
type damagedPod struct {
	payloads map[digest.Digest][]byte
	faults   map[digest.Digest]error
}

func newDamagedPod(random *rand.Rand, index ocitest.Image, fault error) damagedPod {
	p := damagedPod{map[digest.Digest][]byte{}, map[digest.Digest]error{}}
	damage := func(d digest.Digest) {
		if random.IntN(5) == 0 {
			p.faults[d] = fault
		}
	}
	for _, image := range append([]ocitest.Image{index}, index.Entries...) {
		p.payloads[image.Digest] = image.Payload
		damage(image.Digest)
		for _, b := range image.Blobs {
			damage(b.Digest)
		}
	}
	return p
}

func (p damagedPod) Manifest(_ context.Context, _ string, d digest.Digest) ([]byte, error) {
	return p.payloads[d], p.faults[d]
}

func (p damagedPod) StatBlob(_ context.Context, _ string, d digest.Digest) error { return p.faults[d] }

// mayServe is the model: a platform is lost only if the pod says that it lacks a part.
func (p damagedPod) mayServe(index, platform ocitest.Image) bool {
	all := errors.Join(p.faults[index.Digest], p.faults[platform.Digest])
	for _, b := range platform.Blobs {
		all = errors.Join(all, p.faults[b.Digest])
	}
	return !errors.Is(all, standby.ErrNotServed)
}

func TestOnlyWhatTheSwitchMayLoseBlocksIt(t *testing.T) {
	index := ocitest.NewIndex("app", []byte("layer"))
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		fault := []error{standby.ErrNotServed, context.DeadlineExceeded}[seed%2]
		pod := newDamagedPod(random, index, fault)

		here, mayLose := map[digest.Digest]bool{}, false
		for i, platform := range index.Entries {
			here[platform.Digest] = i > 0 && random.IntN(2) == 0
			if !here[platform.Digest] && pod.mayServe(index, platform) {
				mayLose = true
			}
		}

		c := comparison{hasIndex: true, servedHere: func(_ context.Context, d digest.Digest) bool { return here[d] }}
		var f api.StreamFinding
		if noteComparison(&f, c.check(t.Context(), pod, index.Digest, nestedMax)); f.Preexisting == mayLose {
			t.Fatalf("seed %d: got %+v with the faults %v, and %v here", seed, f, pod.faults, here)
		}
	}
}

func TestAPlatformWithoutItsIndexBlocksTheSwitchUntilItIsCopied(t *testing.T) {
	platform := ocitest.NewImage("app", []byte("layer"))
	pod := damagedPod{payloads: map[digest.Digest][]byte{platform.Digest: platform.Payload}}
	for copied, want := range map[bool]error{false: errOnlyOld, true: nil} {
		c := comparison{servedHere: func(context.Context, digest.Digest) bool { return copied }}
		if err := c.checkByDigest(t.Context(), pod, []digest.Digest{platform.Digest}); !errors.Is(err, want) {
			t.Errorf("copied is %v: got %v, want %v", copied, err, want)
		}
	}
}

func TestPushedTagsAndLockedStreamsAlwaysBlockTheSwitch(t *testing.T) {
	for _, c := range []struct {
		state                   string
		history, imported, want bool
	}{
		{state: "Missing"},
		{state: "Locked", history: true},
		{state: "Outdated", imported: true},
		{state: "Missing", history: true, want: true},
		{state: "Unknown", imported: true, want: true},
	} {
		if got := mayBePreexisting(api.StreamFinding{State: c.state, History: c.history}, c.imported); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
