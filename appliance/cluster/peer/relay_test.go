package peer_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/cluster/peer"
)

// relays has one upload, whose ID is its algorithm.
type relays struct {
	mu   sync.Mutex
	text []byte
}

func (r *relays) OpenRelay(_, _ string, alg digest.Algorithm) (string, int64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return alg.String(), int64(len(r.text)), nil
}

func (r *relays) AcceptRelay(_ context.Context, _, _ string, offset int64, body io.ReadCloser) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	more, err := io.ReadAll(body)
	r.text = append(r.text[:offset], more...)
	return err
}

func (r *relays) EndRelay(_ context.Context, id string, d digest.Digest) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if digest.Algorithm(id).FromBytes(r.text) != d {
		return fmt.Errorf("upload %s has %q", id, r.text)
	}
	return nil
}

func TestARelayedUploadArrives(t *testing.T) {
	a, b := pair(t)
	for _, piece := range []string{"one", "", "two"} {
		id, size, err := b.client.OpenRelay(t.Context(), a.at, "", digest.SHA512)
		if err == nil {
			err = b.client.Relay(t.Context(), a.at, id, size, strings.NewReader(piece))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := b.client.EndRelay(t.Context(), a.at, "sha512", digest.SHA512.FromString("onetwo")); err != nil {
		t.Error(err)
	}
	if err := b.client.EndRelay(t.Context(), a.at, "sha512", "no digest"); !errors.Is(err, peer.ErrRequest) {
		t.Errorf("an invalid digest: %v", err)
	}
}

func TestProgressIsRequestedInBatches(t *testing.T) {
	a, b := pair(t)
	var ds []digest.Digest
	for i := range 1003 {
		ds = append(ds, digest.SHA512.FromString(strconv.Itoa(i)))
	}
	p, err := b.client.Progress(t.Context(), a.at, ds)
	if err != nil || p.Received[ds[0]] != 1000 || p.Received[ds[1000]] != 3 {
		t.Errorf("%v, %v", p, err)
	}
}
