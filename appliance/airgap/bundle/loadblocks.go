package bundle

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
)

// A load leaves out the images that an administrator of the registry has blocked, before it sends their layers. That
// takes one request for each manifest, and most registries have no block. So a load starts without these requests. Its
// first request is always a HEAD, whose response tells whether there are blocks. If so, the load starts again, and
// checks each manifest. The same happens if the first block appears during the load.

// A blockCheck says what the requests of a [Target] do about blocks.
type blockCheck int

const (
	ignoreBlocks blockCheck = iota
	stopAtBlocks            // a request fails with errHasBlocks if the registry has blocks
	checkBlocks
	rejectBlocked // a read of a blocked manifest fails with [ErrBlocked]
)

// ErrBlocked means that an administrator of the registry has blocked a manifest.
var ErrBlocked = errors.New("an administrator has blocked this content")

var errHasBlocks = errors.New("the registry has blocked images")

// mindingBlocks calls run, and calls it again with checks if the registry has blocks.
func mindingBlocks[R any](l Loader, run func(Loader) (R, error)) (R, error) {
	l.To.blocks = stopAtBlocks
	result, err := run(l)
	if !errors.Is(err, errHasBlocks) {
		return result, err
	}
	l.To.blocks = checkBlocks
	return run(l)
}

// saysBlocked reports whether a response is about a blocked manifest. For an administrator, its status is not 403.
func saysBlocked(answer *http.Response) bool {
	return answer.Header.Get(admission.Header) == string(admission.Blocked)
}

// isBlockRefusal reports whether the registry has refused a manifest because of a block.
func isBlockRefusal(err error) bool {
	refused, is := errors.AsType[*RefusedError](err)
	return is && refused.blocked
}

// hasBlock reports whether the registry blocks a manifest.
func (t Target) hasBlock(ctx context.Context, repository string, d digest.Digest) (bool, error) {
	if t.blocks != checkBlocks {
		return false, nil
	}
	answer, err := t.do(ctx, http.MethodHead, repository, "manifests/"+d.String(), nil, 0, nil)
	if err != nil {
		return false, err
	}
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusInternalServerError || answer.StatusCode == http.StatusTooManyRequests {
		return false, refusal("ask "+repository+" for "+d.String(), answer)
	}
	return saysBlocked(answer), nil
}

// blockRefusal reports an image that is left out because it has the blocked manifest d.
func blockRefusal(name string, d digest.Digest) Refusal {
	return Refusal{Name: name, Why: human.Digest(d) + " is blocked in this registry", Blocked: true}
}

// findBlocked maps each manifest that is blocked, or that lists a blocked one, to the blocked digest.
func (j *loadJob) findBlocked(
	ctx context.Context, into string, all []parsedManifest,
) (map[digest.Digest]digest.Digest, error) {
	type result struct {
		blocked bool
		err     error
	}
	check := func(ctx context.Context, m parsedManifest) (r result) {
		r.blocked, r.err = j.To.hasBlock(ctx, into, m.Digest)
		return r
	}
	causes := map[digest.Digest]digest.Digest{}
	for m, r := range remote.Overlap(ctx, LoadRequests, all, check) { // children come before their index
		if r.err != nil {
			return nil, r.err
		}
		for _, child := range m.manifests {
			if cause := causes[child.Digest]; cause != "" {
				causes[m.Digest] = cause
			}
		}
		if r.blocked {
			causes[m.Digest] = m.Digest
		}
	}
	return causes, ctx.Err()
}

// withoutBlocked reports the blocked images of a repository. It drops them, and the manifests that only they need.
func (j *loadJob) withoutBlocked(ctx context.Context, into string, all []parsedManifest) ([]parsedManifest, error) {
	if j.To.blocks != checkBlocks {
		return all, nil
	}
	causes, err := j.findBlocked(ctx, into, all)
	if err != nil {
		return nil, err
	}
	var indexes []parsedManifest
	for _, m := range all {
		cause := causes[m.Digest]
		if cause == "" {
			continue
		}
		for _, name := range m.names(into) {
			j.report.Refused = append(j.report.Refused, blockRefusal(name, cause))
		}
		if j.BareIndexes && cause != m.Digest {
			indexes = append(indexes, parsedManifest{Digest: m.Digest, MediaType: m.MediaType})
		}
	}
	return append(withoutRefused(all, withOrphans(all, causes)), indexes...), nil
}

// blockedPlatform returns the rejection of a platform of the step's index, or nil. The plan misses a platform that is
// blocked for its image ID, because the registry has not seen its manifest.
func (p *loadStep) blockedPlatform() error {
	for _, needed := range p.needs {
		listed := func(entry ocispec.Descriptor) bool { return entry.Digest == needed.manifest.Digest }
		if needed.blocked != nil && !p.BareIndexes && slices.ContainsFunc(p.manifest.lists, listed) {
			return needed.blocked
		}
	}
	return nil
}

// withOrphans returns the blocked manifests, and the children without a name that no other index lists.
func withOrphans(all []parsedManifest, causes map[digest.Digest]digest.Digest) map[digest.Digest]bool {
	dropped, needed := map[digest.Digest]bool{}, map[digest.Digest]bool{}
	for _, m := range slices.Backward(all) { // so an index is decided before its children
		isNeeded, listed := needed[m.Digest]
		orphan := listed && !isNeeded && m.Child && len(m.Tags) == 0
		dropped[m.Digest] = orphan || causes[m.Digest] != ""
		for _, child := range m.manifests {
			needed[child.Digest] = needed[child.Digest] || !dropped[m.Digest]
		}
	}
	return dropped
}
