package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/standby"
)

// The streams of an old cluster list images that were lost years ago. They must not block a migration. But an
// incomplete copy looks the same, so only the integrated registry itself can tell the two apart (ADR 236).
//
//	the reference                          the integrated registry               the finding
//	is a current tag of a pushed image     is not asked                          blocks
//	is locked or outdated                  is not asked                          blocks
//	is an import, or an item of history    serves a platform that Skerry lacks   blocks
//	is an import, or an item of history    fails, or does not respond            blocks (I15)
//	is an import, or an item of history    serves no more than Skerry            is preexisting

const (
	// compareMax limits the comparison of one image. The integrated registry waits long for a silent upstream.
	compareMax     = 3 * time.Minute
	comparesAtOnce = 8
)

// errOnlyOld means that the switch would lose an image, or one of its platforms.
var errOnlyOld = errors.New("the integrated registry has it")

// An oldPod has the methods of a [standby.OldPod].
type oldPod interface {
	Manifest(ctx context.Context, repo string, d digest.Digest) ([]byte, error)
	StatBlob(ctx context.Context, repo string, d digest.Digest) error
}

// markPreexisting marks the findings of a stream that a migration does not make worse.
func (o operator) markPreexisting(ctx context.Context, l imagestream.Listed, findings []api.StreamFinding) {
	if len(findings) == 0 || !o.standby.HasOldRegistry() {
		return
	}

	pods, unlisted := o.standby.OldPods(ctx)
	platforms, unread := l.Platforms(ctx) // while this fails, the old pods also give 404 for blobs that they have

	var comparisons errgroup.Group
	comparisons.SetLimit(comparesAtOnce)
	for i := range findings {
		f := &findings[i]
		if !mayBePreexisting(*f, l.Imported(f.Digest)) {
			continue
		}
		comparisons.Go(func() error {
			err := cmp.Or(unlisted, unread)
			if err == nil {
				err = o.compareWithOld(ctx, l, *f, platforms[f.Digest], pods)
			}
			noteComparison(f, err)
			return nil
		})
	}
	_ = comparisons.Wait() // the errors are in the findings
}

func mayBePreexisting(f api.StreamFinding, imported bool) bool {
	if kind := imagestream.ObstacleKind(f.State); kind != imagestream.Missing && kind != imagestream.Unknown {
		return false
	}
	return f.History || imported
}

func noteComparison(f *api.StreamFinding, err error) {
	switch {
	case err == nil:
		f.Preexisting = true
	case errors.Is(err, errOnlyOld):
		f.Problem = err.Error() + " (here: " + f.Problem + ")"
	default:
		f.Problem += "; cannot compare with the integrated registry: " + err.Error()
	}
}

// compareWithOld returns nil if no pod serves more of an image than this registry does.
func (o operator) compareWithOld(
	ctx context.Context, l imagestream.Listed, f api.StreamFinding, platforms []digest.Digest, pods []standby.OldPod,
) error {
	ctx, cancel := context.WithTimeout(ctx, compareMax)
	defer cancel()

	found, obstacle := o.locate(ctx, l, imagestream.Reference{Tag: f.Tag, Digest: f.Digest, History: f.History})
	c := comparison{repo: string(l.Repo), hasIndex: obstacle == nil && found.Giver != ""}
	c.servedHere = func(ctx context.Context, platform digest.Digest) bool {
		part := imagestream.Found{Digest: platform, Giver: cmp.Or(found.Giver, l.Repo), Sources: found.Sources}
		return platform != f.Digest && o.checkImage(ctx, l.Repo, part) == nil
	}

	for _, pod := range pods {
		if err := c.check(ctx, pod, f.Digest, nestedMax); err != nil {
			return err
		}
		if err := c.checkByDigest(ctx, pod, platforms); err != nil {
			return err
		}
	}
	return nil
}

// A comparison looks for a platform that only the integrated registry serves.
type comparison struct {
	repo       string
	hasIndex   bool // whether a pull from this registry gets as far as the platforms
	servedHere func(ctx context.Context, platform digest.Digest) bool
}

// checkByDigest is check for clients that name a platform. For them, a pod keeps the platform without its index.
func (c comparison) checkByDigest(ctx context.Context, pod oldPod, platforms []digest.Digest) error {
	c.hasIndex = true
	for _, d := range platforms {
		err := c.check(ctx, pod, d, nestedMax)
		if errors.Is(err, errOnlyOld) {
			return fmt.Errorf("%w in part, without its index: copy %s@%s to Skerry by that digest", errOnlyOld, c.repo, d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// check returns [errOnlyOld] if the manifest d is such a platform, or lists one.
func (c comparison) check(ctx context.Context, pod oldPod, d digest.Digest, depth int) error {
	payload, err := pod.Manifest(ctx, c.repo, d)
	if err != nil {
		return ignoreNotServed(err)
	}
	if depth < 0 {
		return fmt.Errorf("the index of %s has too many levels", d)
	}

	parts := manifest.Stored(payload).References()
	for _, entry := range parts.Manifests {
		if err := c.check(ctx, pod, entry, depth-1); err != nil {
			return err
		}
	}
	if len(parts.Manifests) > 0 {
		return nil
	}
	if c.hasIndex && c.servedHere(ctx, d) {
		return nil
	}

	for _, blob := range parts.Blobs {
		if err := pod.StatBlob(ctx, c.repo, blob); err != nil {
			return ignoreNotServed(err)
		}
	}
	return fmt.Errorf("%w: copy and load again, or give up a corrupt image with oc delete image", errOnlyOld)
}

func ignoreNotServed(err error) error {
	if errors.Is(err, standby.ErrNotServed) {
		return nil
	}
	return err
}
