package admission

import (
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// A Class says which machines can pull an image. Each class has its own places in a count of the newest images, so that
// denied builds push out no image that runs (ADR 212).
type Class int

// These are the classes, the best first.
const (
	Pullable       Class = iota
	PartlyPullable       // some platforms are admitted, and others are denied
	NotPullable
)

// Denial returns the state of an image that is denied for at least one platform, as lists show it. It returns "" for
// an admitted or deleted image.
func (c *Checker) Denial(repo meta.RepoName, d digest.Digest) (string, error) {
	if !c.MayDeny(repo) {
		return "", nil
	}
	worst, err := c.Image(repo, d)
	if err != nil && !meta.Absent(err) {
		return "", err
	}
	if worst.Admitted() {
		return "", nil
	}
	return string(worst.State), nil
}

// Class returns the class of an image. If the repository denies no image, all are [Pullable], even deleted ones.
func (c *Checker) Class(repo meta.RepoName, d digest.Digest) (Class, error) {
	if !c.MayDeny(repo) {
		return Pullable, nil
	}
	worst, err := c.Image(repo, d)
	if meta.Absent(err) {
		return NotPullable, nil
	}
	if err != nil || worst.Admitted() {
		return Pullable, err
	}
	some, err := c.AdmitsAPlatform(repo, d)
	if some {
		return PartlyPullable, nil
	}
	return NotPullable, err
}

// AdmitsAPlatform reports whether a pull of d leads to a stored and admitted container image. Artifacts and
// attestations do not count.
func (c *Checker) AdmitsAPlatform(repo meta.RepoName, d digest.Digest) (bool, error) {
	seen := map[digest.Digest]bool{d: true}
	for queue := []digest.Digest{d}; len(queue) > 0; queue = queue[1:] {
		v, m, err := c.read(repo, queue[0])
		switch {
		case meta.Absent(err):
			continue
		case err != nil:
			return false, err
		case !v.Admitted():
			continue
		case scan.ImageOf(m.Digest, m.Payload).Applicable():
			return true, nil
		}
		for _, child := range manifest.Stored(m.Payload).Manifests {
			if !seen[child.Digest] {
				seen[child.Digest] = true
				queue = append(queue, child.Digest)
			}
		}
	}
	return false, nil
}
