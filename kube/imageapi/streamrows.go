package imageapi

import (
	"context"
	"slices"

	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

const (
	// newestMin is more tags than fit into a row. newestMax leaves room for deletions.
	newestMin, newestMax = tagsWidth, 64
	// rankingsMax is the number of streams whose rankings are cached. Each takes about 2 KB.
	rankingsMax = 2048
)

// A newestTagList has the newest tags of a large stream, because the metadata has no index by time. It is immutable.
type newestTagList struct {
	index uint64 // of the log; the list includes all changes until then
	tags  []meta.Tag
	last  imagev1.NamedTagEventList // all other tags come after it in the order of [newestFirst]
}

func (a *API) getStreamRow(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	r := resource("imagestreams")
	if _, err := a.stream(ctx, apiserver.VerbGet, r, k, k.Name, noTags()); err != nil {
		return nil, err
	}
	row, err := a.row(repository(k.Namespace, k.Name))
	return row, answer(err, r, k.Name)
}

func (a *API) listStreamRows(ctx context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	wrap := func(m metav1.ListMeta, items []runtime.RawExtension) runtime.Object {
		return &metav1.List{ListMeta: m, Items: items}
	}
	return list(ctx, a, namespace, o, wrap, func(p *page[runtime.RawExtension], repo meta.RepoName) error {
		row, err := a.row(repo)
		if err == nil {
			p.add(string(repo), row, runtime.RawExtension{Object: row})
		}
		return err
	})
}

// row returns the row of a stream in a table. It reads all tags only if the stream has no usable ranking.
func (a *API) row(repo meta.RepoName) (*apiserver.Row, error) {
	_, index := a.Meta.StreamVersions() // before the tags, so that the next call misses no change
	s, count, err := a.readRanked(repo)
	if err != nil {
		return nil, err
	}
	if s == nil {
		if s, err = a.read(repo, allTags()); err != nil {
			return nil, err
		}
		count = len(s.Status.Tags)
	}
	slices.SortFunc(s.Status.Tags, newestFirst)
	newest := s.Status.Tags[:min(len(s.Status.Tags), newestMax)]
	if count > len(newest) {
		r := &newestTagList{index: index, last: newest[len(newest)-1]}
		for _, h := range newest {
			r.tags = append(r.tags, meta.Tag(h.Tag))
		}
		a.rankings.Add(repo, r)
	} else {
		a.rankings.Remove(repo)
	}
	row := &apiserver.Row{Cells: streamCells(s, newest, count)}
	row.ObjectMeta = s.ObjectMeta
	return row, nil
}

// readRanked returns a stream with at least newestMin of its newest tags, and the number of all tags. It returns nil if
// the stream has no usable ranking.
func (a *API) readRanked(repo meta.RepoName) (s *imagev1.ImageStream, count int, err error) {
	r, ranked := a.rankings.Get(repo)
	if !ranked {
		return nil, 0, nil
	}
	head, err := a.Meta.StreamPart(repo, noTags())
	if err != nil {
		return nil, 0, err
	}
	object, err := a.object(head)
	if err != nil {
		return nil, 0, err
	}
	tags, known := a.Meta.ChangedTags(repo, r.index)
	if !known {
		return nil, 0, nil
	}
	tags = append(tags, r.tags...)
	for _, h := range object.Status.Tags { // the object can add tags, and make tags newer
		tags = append(tags, meta.Tag(h.Tag))
	}
	slices.Sort(tags)
	part, err := a.Meta.StreamPart(repo, meta.TagSelection{Only: slices.Compact(tags)})
	if err != nil {
		return nil, 0, err
	}
	epoch, err := a.epoch()
	if err != nil {
		return nil, 0, err
	}
	// The version is from before the choice of the tags, so that a watch from this version misses nothing.
	if s, err = a.view(part, max(head.Version, epoch)); err != nil {
		return nil, 0, err
	}
	usage, err := a.Meta.RepositoryUsage(repo)
	if err != nil && !meta.Absent(err) {
		return nil, 0, err
	}
	count = int(usage.Tags) - len(part.Tags) + len(s.Status.Tags)
	s.Status.Tags = slices.DeleteFunc(s.Status.Tags, func(h imagev1.NamedTagEventList) bool {
		return newestFirst(h, r.last) > 0 // a tag that was not read may be newer
	})
	if len(s.Status.Tags) < newestMin {
		return nil, 0, nil
	}
	return s, count, nil
}
