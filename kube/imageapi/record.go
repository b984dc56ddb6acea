package imageapi

import (
	"context"
	"errors"
	"slices"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/meta"
)

// record stores how imports into a stream ended, and returns the stream.
func (a *API) record(ctx context.Context, repo meta.RepoName, all []*tagImport) (*imagev1.ImageStream, error) {
	mode := imagev1.ImportModeType(a.Upstreams.ImportMode())
	for range triesMax {
		old, version, err := a.current(repo)
		if err != nil {
			return nil, err
		}
		if old == nil {
			old = newStream(repo)
		}
		s := old.DeepCopy()
		now := metav1.NewTime(time.Now().Truncate(time.Second))
		s.Generation++
		for _, w := range all {
			if w.tag != "" {
				w.record(s, now, mode)
			}
		}
		if equality.Semantic.DeepEqual(old.Spec, s.Spec) {
			s.Generation = max(old.Generation, 1)
		}
		if version != 0 && equality.Semantic.DeepEqual(old, s) {
			return old, nil
		}
		metav1.SetMetaDataAnnotation(&s.ObjectMeta,
			imagev1.DockerImageRepositoryCheckAnnotation, now.UTC().Format(time.RFC3339))
		if err = a.store(ctx, repo, s, version); err == nil {
			return a.read(repo, allTags())
		}
		if !errors.Is(err, meta.ErrConflict) {
			return nil, err
		}
	}
	return nil, meta.ErrConflict
}

// record writes the result of an import into a stream whose generation is new. mode is that of the import if the client
// has given none.
func (i *tagImport) record(s *imagev1.ImageStream, now metav1.Time, mode imagev1.ImportModeType) {
	t := imagev1.TagReference{Name: i.tag, ReferencePolicy: i.reference}
	old := specTag(s, i.tag)
	if i.generation != nil && (old == nil || old.Generation == nil || *old.Generation != *i.generation) {
		return
	}

	if old != nil {
		t = *old.DeepCopy()
	}
	before := t.DeepCopy()
	t.From = &corev1.ObjectReference{Kind: kindDockerImage, Name: i.from}
	t.Reference = false
	if t.ImportPolicy = i.policy; t.ImportPolicy.ImportMode == "" {
		t.ImportPolicy.ImportMode = mode
	}
	if t.ReferencePolicy.Type == "" {
		t.ReferencePolicy.Type = imagev1.SourceTagReferencePolicy
	}
	if t.Generation == nil || !equality.Semantic.DeepEqual(before, &t) {
		t.Generation = new(s.Generation)
	}
	setSpecTag(s, t)

	h := imagev1.NamedTagEventList{Tag: i.tag}
	if old := statusTag(s, i.tag); old != nil {
		h = *old.DeepCopy()
	}
	switch {
	case i.kept: // the source has responded, so an earlier failure is over
		h.Conditions = nil
	case i.status.Image == nil:
		h.Conditions = failed(h.Conditions, i.status.Status, *t.Generation, now)
	default:
		h.Conditions = nil
		if len(h.Items) > 0 && h.Items[0].Image == i.status.Image.Name {
			h.Items[0].DockerImageReference = i.status.Image.DockerImageReference
			h.Items[0].Generation = *t.Generation
		}
	}
	setStatusTag(s, h)
}

// failed returns the conditions of a tag after its import has failed. If the failure is an old one, it keeps its time.
func failed(
	old []imagev1.TagEventCondition, status metav1.Status, generation int64, now metav1.Time,
) []imagev1.TagEventCondition {
	c := imagev1.TagEventCondition{
		Type: imagev1.ImportSuccess, Status: corev1.ConditionFalse, Reason: string(status.Reason), Message: status.Message,
		Generation: generation, LastTransitionTime: now,
	}
	same := func(o imagev1.TagEventCondition) bool {
		o.LastTransitionTime = now
		return o == c
	}
	if i := slices.IndexFunc(old, same); i >= 0 {
		return old[i : i+1]
	}
	return []imagev1.TagEventCondition{c}
}
