package node_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// runnable returns an image that has an image ID.
func runnable(name string) ocitest.Image {
	config := fmt.Appendf(nil, `{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%q]}}`,
		digest.FromString(name))
	return layeredImage(config, []byte(name))
}

// rewritten returns the same image with another manifest.
func rewritten(i ocitest.Image) ocitest.Image {
	i.Payload = append(slices.Clone(i.Payload), '\n')
	i.Digest, i.Size = digest.FromBytes(i.Payload), int64(len(i.Payload))
	return i
}

// gate applies a Scanner with these fields in its gate. It has no database, so the test must store the verdicts.
func (n *node) gate(fields string) api.Applied {
	n.t.Helper()
	return n.apply("apiVersion: skerry.dev/v1\nkind: Scanner\nmetadata: {name: cluster}\n" +
		"spec: {database: 'none:2', gate: {" + fields + "}}")
}

// judgeAll stands in for the scanning node until the test ends. All images pass, except one.
func (n *node) judgeAll(failing digest.Digest) {
	ctx, store := n.t.Context(), n.a.Parts().Meta
	var judge sync.WaitGroup
	n.t.Cleanup(judge.Wait)
	judge.Go(func() {
		for ctx.Err() == nil {
			changed := store.Changed()
			all, err := store.Unpassed()
			for _, u := range all {
				v := meta.Verdict{Repo: u.Repo, Digest: u.Digest}
				if u.Digest == failing {
					v.Failure = "CVE-2099-7"
				}
				if u.Failure == "" {
					err = errors.Join(err, store.SetVerdicts(ctx, []meta.Verdict{v}))
				}
			}
			if err != nil && ctx.Err() == nil {
				n.t.Error(err)
			}
			_ = wait.Closed(ctx, changed) // the loop ends with ctx
		}
	})
}

func (n *node) block(image string) api.Blocked {
	n.t.Helper()
	blocked, err := n.client().Block(n.t.Context(), api.BlockRequest{Image: image, Reason: "incident"})
	n.noError(err)
	return blocked
}
