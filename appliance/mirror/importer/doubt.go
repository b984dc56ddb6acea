package importer

import (
	"math/rand/v2"
	"slices"
	"time"

	"skerry.dev/skerry/meta"
)

// Some proxies list only the tags that they have cached, so a signature can exist although the list lacks it. Imports
// and thorough runs ask for the signature of each image. For the other runs of a mirror, that would double the
// requests. So they ask for a sample, and for all images once a registry was found to hide tags.

const (
	// sampleFrom is the number of tags from which on a run asks for a sample.
	sampleFrom = 11
	// The sample has one of sampleEvery tags at random. It also has the sampleNewest tags that have arrived last, because
	// most images are signed soon after their push.
	sampleEvery, sampleNewest = 25, 2
	// hidingFor is how long a registry counts as one that hides tags.
	hidingFor = 7 * 24 * time.Hour
)

// doubtSample returns the tags whose signatures the run requests even if they are not listed. nil means all.
func (i *transfer) doubtSample(names []string) map[meta.Tag]bool {
	found, _ := i.hiding.Load(i.at.Registry())
	lastHidden, _ := found.(time.Time)
	if !i.scheduled || len(names) < sampleFrom || time.Since(lastHidden) < hidingFor {
		return nil
	}
	pushes, err := i.Meta.LastPushes(i.repo)
	if err != nil {
		return nil
	}
	newestFirst := slices.SortedFunc(slices.Values(names), func(a, b string) int {
		return pushes[meta.Tag(b)].Moved.Compare(pushes[meta.Tag(a)].Moved)
	})
	sample := map[meta.Tag]bool{}
	offset := rand.N(sampleEvery)
	for n, name := range newestFirst {
		if n < sampleNewest || n%sampleEvery == offset {
			sample[meta.Tag(name)] = true
		}
	}
	return sample
}

// noteHiddenTags remembers a registry that the run has found to hide tags. It reports whether the run must be repeated,
// because it has asked only for a sample.
func (i *transfer) noteHiddenTags() (repeat bool) {
	if !i.from.HidesTags() {
		return false
	}
	i.hiding.Store(i.at.Registry(), time.Now())
	return i.sample != nil
}
