package registry

import (
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/meta"
)

// revisionsMax is how many changes of a tag count for the time of a file.
const revisionsMax = 10

// lastModified returns the time of f, which s has found for q. A tag can move to other bytes with the same time or an
// older one, but wget -N takes only a newer file. Such bytes get the time at which the tag has moved.
func (s fileSearch) lastModified(q *fileRequest, f fileset.File) (time.Time, error) {
	if q.digest != "" || f.Created.IsZero() {
		return f.Created, nil
	}
	events, err := s.meta.RecentHistory(q.repo, q.tag, revisionsMax)
	if err != nil && !meta.Absent(err) {
		return time.Time{}, err
	}
	served := slices.IndexFunc(events, func(e meta.TagEvent) bool { return e.Digest == q.found })
	if served < 0 || served == len(events)-1 {
		return f.Created, nil
	}
	s.need = func(d digest.Digest) error { // an old revision is not worth a request to the upstream
		_, _, err := s.meta.StatManifest(q.repo, d)
		return err
	}
	var last fileset.File // as the tag has served it
	for _, e := range slices.Backward(events[served:]) {
		files, err := s.searchManifest(e.Digest)
		if err != nil { // the revision is gone, and may have had other bytes with the same time
			last = fileset.File{Created: times.Later(last.Created, f.Created)}
		} else if len(files) > 0 {
			last = succeed(last, files[0], e.Time)
		}
	}
	return last.Created, nil
}

// succeed returns next with the time that it gets if it takes the place of last at the time moved.
func succeed(last, next fileset.File, moved time.Time) fileset.File {
	switch {
	case next.Created.Unix() > last.Created.Unix():
	case next.Digest == last.Digest:
		next.Created = last.Created
	default:
		next.Created = times.Later(moved, last.Created.Add(time.Second))
	}
	return next
}
