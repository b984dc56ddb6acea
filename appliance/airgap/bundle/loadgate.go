package bundle

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/wait"
)

// The gate can keep a tag at its image until the next one has passed a scan. That scan may need a database that comes
// later in the same load. So the load stores such an image without its tag, goes on, and tries the tag again at its
// end.

// A gatedTag is a tag that the gate has not let move yet.
type gatedTag struct {
	repository string
	manifest   Manifest
	payload    []byte
	update     tagUpdate
}

// byGate reports whether the gate has rejected a tag, because its image has failed or waits.
func (e *RefusedError) byGate() bool {
	state := admission.State(e.head.Get(admission.Header))
	return state == admission.Waiting || state == admission.Failed
}

// forbidsTag reports whether a registry may accept a rejected manifest without its tags.
func (t Target) forbidsTag(e *RefusedError) bool {
	overtaken, emptyIndex := problem.CauseTagOvertaken.In(e.Words), problem.CauseEmptyIndex.In(e.Words)
	return e.Status == http.StatusForbidden || e.byGate() || overtaken || emptyIndex || t.rejects(e)
}

// setGatedTags sets the gated tags of all steps, or reports them as untagged. No other step may run.
func (p *loadStep) setGatedTags(ctx context.Context) error {
	for _, step := range append(slices.Clone(p.steps), p) {
		for _, t := range step.gated {
			err := p.putWhenScanned(ctx, t)
			refused, is := errors.AsType[*RefusedError](err)
			switch {
			case err == nil:
				p.result.Tags++
				p.recordMoves(t.repository, t.manifest, t.update)
			case is && (p.To.forbidsTag(refused) || TagChanged(err)):
				name := t.repository + ":" + t.update.tags[0]
				p.result.Untagged = append(p.result.Untagged, Refusal{Name: name, Why: refused.Words})
			default:
				return err
			}
		}
	}
	return nil
}

// putWhenScanned repeats a push while its scan advances. The condition protects a change of the tag during the load.
func (p *loadStep) putWhenScanned(ctx context.Context, t gatedTag) error {
	tag := t.update.tags[0]
	t.update.conditional, t.update.was = true, t.update.previous[tag]
	for begun := time.Now(); ; {
		err := p.To.put(ctx, t.repository, t.manifest, t.payload, t.update, p.from.Made())
		refused, is := errors.AsType[*RefusedError](err)
		if !is || refused.head.Get(admission.ScanHeader) == "" || time.Since(begun) > admission.WaitMax {
			return err
		}
		if p.To.Waits != nil {
			p.To.Waits(fmt.Errorf("%s:%s waits for its vulnerability scan", t.repository, tag), firstWait)
		}
		if !wait.For(ctx, repeatPause) {
			return ctx.Err()
		}
	}
}
