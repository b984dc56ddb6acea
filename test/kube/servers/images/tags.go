package main

import (
	"cmp"
	"slices"

	imagev1 "github.com/openshift/api/image/v1"
)

// A stream has its tags twice, in lists by name: what somebody wants of them in the spec,
// and what they were in the status, newest first. These functions find and change one.

func history(s *imagev1.ImageStream, tag string) *imagev1.NamedTagEventList {
	i := slices.IndexFunc(s.Status.Tags, func(t imagev1.NamedTagEventList) bool { return t.Tag == tag })
	if i < 0 {
		return nil
	}
	return &s.Status.Tags[i]
}

// latest is what a tag is now, or nil.
func latest(s *imagev1.ImageStream, tag string) *imagev1.TagEvent {
	h := history(s, tag)
	if h == nil || len(h.Items) == 0 {
		return nil
	}
	return &h.Items[0]
}

func removeTag(s *imagev1.ImageStream, name string) (was bool) {
	before := len(s.Spec.Tags) + len(s.Status.Tags)
	s.Spec.Tags = slices.DeleteFunc(s.Spec.Tags, func(t imagev1.TagReference) bool { return t.Name == name })
	s.Status.Tags = slices.DeleteFunc(s.Status.Tags, func(t imagev1.NamedTagEventList) bool { return t.Tag == name })
	return len(s.Spec.Tags)+len(s.Status.Tags) < before
}

// addEvent records the image of a tag, and reports whether that is a change. If only the image or only its reference
// differs from the newest event, the new event replaces that one.
func addEvent(s *imagev1.ImageStream, tag string, next imagev1.TagEvent) bool {
	last := latest(s, tag)
	next.Generation = s.Generation
	switch {
	case last == nil:
		s.Status.Tags = append(s.Status.Tags, imagev1.NamedTagEventList{Tag: tag, Items: []imagev1.TagEvent{next}})
		slices.SortFunc(s.Status.Tags, func(a, b imagev1.NamedTagEventList) int { return cmp.Compare(a.Tag, b.Tag) })
	case last.DockerImageReference == next.DockerImageReference && last.Image == next.Image &&
		last.Generation == next.Generation:
		return false
	case last.DockerImageReference == next.DockerImageReference || last.Image == next.Image:
		last.DockerImageReference = next.DockerImageReference
		last.Image = next.Image
		last.Generation = next.Generation
	default:
		h := history(s, tag)
		h.Items = slices.Insert(h.Items, 0, next)
	}
	return true
}
