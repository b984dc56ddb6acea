package imageapi

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// allTags selects the entire stream.
func allTags() meta.TagSelection { return meta.TagSelection{} }

// noTags selects only the metadata of a stream.
func noTags() meta.TagSelection { return meta.TagSelection{Only: []meta.Tag{}} }

// oneTag selects one tag of a stream.
func oneTag(name string) meta.TagSelection {
	return meta.TagSelection{Only: []meta.Tag{meta.Tag(name)}}
}

// read returns the stream for a repository, or [meta.ErrNotFound]. Its spec and its status have only the selected tags,
// so it must not be stored.
func (a *API) read(repo meta.RepoName, tags meta.TagSelection) (*imagev1.ImageStream, error) {
	s, _, err := a.load(repo, tags)
	return s, err
}

// load is read, and also returns the metadata of which the stream is made.
func (a *API) load(repo meta.RepoName, tags meta.TagSelection) (s *imagev1.ImageStream, known meta.Stream, err error) {
	if !imagestream.CanBe(repo) {
		return nil, known, meta.ErrNotFound
	}
	if known, err = a.Meta.StreamPart(repo, tags); err != nil {
		return nil, known, err
	}
	epoch, err := a.epoch()
	if err != nil {
		return nil, known, err
	}
	s, err = a.view(known, max(known.Version, epoch))
	return s, known, err
}

// view returns the stream for what the metadata has.
func (a *API) view(s meta.Stream, version uint64) (*imagev1.ImageStream, error) {
	object, err := a.object(s)
	if err != nil {
		return nil, err
	}
	out := withTags(object, s.Covers)
	out.Namespace, out.Name = split(s.Repo)
	out.ResourceVersion = strconv.FormatUint(version, 10)
	own := a.own(s.Repo)
	out.Status.DockerImageRepository = own
	out.Status.PublicDockerImageRepository = own
	out.Status.Tags = histories(out, s.Tags, own)
	return out, nil
}

// own returns the name of a repository for clients.
func (a *API) own(repo meta.RepoName) string { return a.host() + "/" + string(repo) }

// histories returns the tags in the status of a stream, sorted by name. tags are those of the repository own. The
// status of s has what only the object knows: errors of imports, tags that refer to other registries, and where
// imported images come from.
func histories(s *imagev1.ImageStream, tags []meta.StreamTag, own string) []imagev1.NamedTagEventList {
	known := make(map[string]imagev1.NamedTagEventList, len(s.Status.Tags))
	for _, h := range s.Status.Tags {
		known[h.Tag] = h
	}
	generations := make(map[string]int64, len(s.Spec.Tags))
	for _, t := range s.Spec.Tags {
		if t.Generation != nil && t.From != nil && t.From.Kind != kindDockerImage { // only an import reaches the generation
			generations[t.Name] = *t.Generation
		}
	}
	all := make([]imagev1.NamedTagEventList, 0, len(tags)+len(known))
	for _, t := range tags {
		h := known[string(t.Tag)]
		delete(known, string(t.Tag))
		items := make([]imagev1.TagEvent, len(t.Events))
		generation := max(generations[string(t.Tag)], 1)
		for i, e := range slices.Backward(t.Events) {
			items[i] = item(h, e, own, generation)
			generation = max(generation, items[i].Generation)
		}
		all = append(all, merge(h, string(t.Tag), items))
	}
	for name, h := range known {
		if h = merge(h, name, nil); len(h.Items)+len(h.Conditions) > 0 {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, func(a, b imagev1.NamedTagEventList) int { return strings.Compare(a.Tag, b.Tag) })
	return all
}

// item returns an item of the history of a tag. known has what the object knows of the tag.
func item(known imagev1.NamedTagEventList, e meta.TagEvent, own string, generation int64) imagev1.TagEvent {
	i := imagev1.TagEvent{
		Created: metav1.NewTime(e.Time), Image: e.Digest.String(), Generation: generation,
		DockerImageReference: own + "@" + e.Digest.String(),
	}
	for _, k := range known.Items {
		if k.Image == i.Image {
			i.DockerImageReference = k.DockerImageReference
			i.Generation = k.Generation
		}
	}
	return i
}

// merge adds references to other registries to the images that a tag has here. An error of an import does not count any
// more if the tag has changed since.
func merge(known imagev1.NamedTagEventList, tag string, items []imagev1.TagEvent) imagev1.NamedTagEventList {
	for _, k := range known.Items {
		if k.Image == "" {
			items = append(items, k)
		}
	}
	slices.SortStableFunc(items, func(a, b imagev1.TagEvent) int { return b.Created.Compare(a.Created.Time) })
	h := imagev1.NamedTagEventList{Tag: tag, Items: items}
	for _, c := range known.Conditions {
		if len(items) == 0 || !items[0].Created.Truncate(time.Second).After(c.LastTransitionTime.Time) {
			h.Conditions = append(h.Conditions, c)
		}
	}
	return h
}

// uid returns the UID of a stream without an object. It is the same on all nodes.
func uid(s meta.Stream) types.UID {
	name := fmt.Sprintf("%s %d", s.Repo, s.Created.UnixMilli())
	var id uuid.UUID
	fips.Identifiers.Run(func() { id = uuid.NewSHA1(uuid.NameSpaceURL, []byte(name)) })
	return types.UID(id.String())
}

// specTag returns a tag in the spec of a stream, or nil. The tags are sorted by name.
func specTag(s *imagev1.ImageStream, name string) *imagev1.TagReference {
	i, found := slices.BinarySearchFunc(s.Spec.Tags, name, func(t imagev1.TagReference, name string) int {
		return strings.Compare(t.Name, name)
	})
	if !found {
		return nil
	}
	return &s.Spec.Tags[i]
}

// statusTag returns a tag in the status of a stream, or nil. The tags are sorted by name.
func statusTag(s *imagev1.ImageStream, name string) *imagev1.NamedTagEventList {
	i, found := slices.BinarySearchFunc(s.Status.Tags, name, func(t imagev1.NamedTagEventList, name string) int {
		return strings.Compare(t.Tag, name)
	})
	if !found {
		return nil
	}
	return &s.Status.Tags[i]
}

// setStatusTag replaces a tag in the status of a stream, or adds it.
func setStatusTag(s *imagev1.ImageStream, h imagev1.NamedTagEventList) {
	if old := statusTag(s, h.Tag); old != nil {
		*old = h
		return
	}
	s.Status.Tags = append(s.Status.Tags, h)
	slices.SortFunc(s.Status.Tags, func(a, b imagev1.NamedTagEventList) int { return strings.Compare(a.Tag, b.Tag) })
}

// setSpecTag replaces a tag in the spec of a stream, or adds it.
func setSpecTag(s *imagev1.ImageStream, t imagev1.TagReference) {
	if old := specTag(s, t.Name); old != nil {
		*old = t
		return
	}
	s.Spec.Tags = append(s.Spec.Tags, t)
	slices.SortFunc(s.Spec.Tags, func(a, b imagev1.TagReference) int { return strings.Compare(a.Name, b.Name) })
}
