package admission

import (
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// This file has the checks for images that move without a push or a pull (ADR 198).

// BlocksHeader tells a load that the registry has blocks. Only then does the load check its images beforehand.
const BlocksHeader = "Skerry-Blocks"

// Denied reports whether the gate or a block has caused err.
func Denied(err error) bool {
	return errors.As(err, new(*DeniedError)) || errors.Is(err, ErrOvertaken) || LacksPlatform(err)
}

// Describe returns the verdict for operators, for example "9c1e07f3a2b4 is blocked: backdoor".
func (v Verdict) Describe() string {
	name := human.Digest(v.Digest)
	switch v.State {
	case Blocked:
		return name + " is blocked: " + v.Reason
	case Failed:
		return name + " has failed the vulnerability gate: " + v.Reason
	case Waiting:
		return name + " waits for its vulnerability scan"
	default:
		return name + " is admitted"
	}
}

// MayBlock returns false if it is known that no image is blocked.
func (c *Checker) MayBlock() bool {
	blocks, err := c.Blocks()
	return err != nil || len(blocks) > 0
}

// MayDeny returns false if it is known that repo admits all images. Callers can then skip expensive checks.
func (c *Checker) MayDeny(repo meta.RepoName) bool {
	gate, err := c.db.Gate()
	return err != nil || gate.Covers(repo) || c.MayBlock()
}

// Arrival is [Checker.Manifest] for a manifest that repo may lack. Behind the gate, such a manifest is [Waiting].
func (c *Checker) Arrival(repo meta.RepoName, d digest.Digest) (Verdict, error) {
	v, err := c.Manifest(repo, d)
	if !meta.Absent(err) {
		return v, err
	}
	gate, err := c.db.Gate()
	if gate.Covers(repo) {
		v.State = Waiting
	}
	return v, err
}

// Graph is [Checker.Image] for the platforms that a walk has selected.
func (c *Checker) Graph(repo meta.RepoName, g graph.Graph) (worst Verdict, err error) {
	if !c.MayDeny(repo) {
		return worst, nil
	}
	add := func(v Verdict, failed error) {
		err = errors.Join(err, failed)
		if v.worseThan(worst) {
			worst = v
		}
	}
	for _, n := range g.Nodes {
		if !n.Attached {
			add(c.Arrival(repo, n.Digest))
		}
	}
	for _, gap := range g.Gaps {
		if !gap.Attached {
			add(c.blockVerdict(gap.Digest))
		}
	}
	return worst, err
}

// CheckCopy returns a [*DeniedError] if the registry must not copy or tag a stored image on behalf of an unknown user.
// That user may be a mere puller of from, so only an admitted image leaves its repository.
func (c *Checker) CheckCopy(from, to meta.RepoName, d digest.Digest) error {
	if from == to || !c.MayDeny(from) {
		return c.CheckBlock(d)
	}
	v, err := c.Image(from, d)
	if err != nil {
		return err
	}
	return v.Err()
}

// A TagWaitsError means that a tag keeps its image, because its next image is not admitted.
type TagWaitsError struct {
	checker *Checker
	repo    meta.RepoName
	next    Verdict
	served  []digest.Digest // the admitted manifests of the tag's present image
}

// Error implements error.
func (e *TagWaitsError) Error() string {
	return "the tag keeps its previous image, because " + e.next.Describe()
}

// Unwrap returns the [*DeniedError] of the next image.
func (e *TagWaitsError) Unwrap() error { return e.next.Err() }

// Outdated reports whether a verdict has changed since, so that another attempt may have another result.
func (e *TagWaitsError) Outdated() bool {
	if now, err := e.checker.Manifest(e.repo, e.next.Digest); err != nil || now != e.next {
		return true
	}
	return slices.ContainsFunc(e.served, func(d digest.Digest) bool { return e.checker.CheckBlock(d) != nil })
}

// Outdated reports whether err is an outdated [*TagWaitsError], or is about a block that has ended.
func (c *Checker) Outdated(err error) bool {
	if held, is := errors.AsType[*TagWaitsError](err); is {
		return held.Outdated()
	}
	denied, is := errors.AsType[*DeniedError](err)
	if !is || denied.State != Blocked {
		return false
	}
	list, err := c.blockList()
	return err == nil && !list.hasID(denied.imageID) && c.CheckBlock(denied.Digest) == nil
}
