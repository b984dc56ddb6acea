package imageapi

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// namesMax is how many names of streams are read at once.
const namesMax = 1000

// newPage begins a list. wrap returns the list kind with some items.
func newPage[T any](
	ctx context.Context, a *API, o apiserver.ListOptions, wrap func(metav1.ListMeta, []T) runtime.Object,
) *page[T] {
	a.confirm(ctx)
	_, version := a.Meta.StreamVersions() // before the streams, so that a watch from this version misses nothing
	head := metav1.ListMeta{ResourceVersion: strconv.FormatUint(version, 10)}
	return &page[T]{options: o, wrap: wrap, head: head, items: []T{}}
}

// list returns a page with the objects that add makes of each stream. add may return [meta.ErrNotFound].
func list[T any](
	ctx context.Context, a *API, namespace string, o apiserver.ListOptions,
	wrap func(metav1.ListMeta, []T) runtime.Object, add func(p *page[T], repo meta.RepoName) error,
) (runtime.Object, error) {
	if err := checkFields(o); err != nil {
		return nil, err
	}

	p := newPage(ctx, a, o, wrap)
	err := a.each(ctx, namespace, o, func(repo meta.RepoName) (goOn bool, err error) {
		err = add(p, repo)
		return !p.ended(), err
	})
	return p.list(), cmp.Or(err, p.err)
}

func checkFields(o apiserver.ListOptions) error {
	if o.Fields == nil || o.Fields.Empty() {
		return nil
	}
	return apierrors.NewBadRequest("field selectors of images support only metadata.name and metadata.namespace")
}

// each calls f for the streams that the user may see, sorted by name, until f returns false or an error other than
// [meta.ErrNotFound]. It begins with the stream of the continue token. If the client wants one object only, each calls
// f for its stream only.
func (a *API) each(
	ctx context.Context, namespace string, o apiserver.ListOptions, f func(meta.RepoName) (goOn bool, err error),
) error {
	one := func(repo meta.RepoName) (goOn bool, err error) {
		if err = checkVisible(ctx, repo); err == nil {
			goOn, err = f(repo)
		}
		if errors.Is(err, meta.ErrNotFound) {
			return true, nil
		}
		return goOn, err
	}
	if name, _, _ := strings.Cut(o.Name, ":"); name != "" && namespace != "" {
		_, err := one(repository(namespace, name))
		return err
	}
	last, _, inStream := strings.Cut(o.Continue, ":")
	if inStream {
		if goOn, err := one(meta.RepoName(last)); !goOn || err != nil {
			return err
		}
	}
	return a.eachName(ctx, namespace, last, one)
}

// eachName calls f for the names of streams that follow last, until f returns false or an error.
func (a *API) eachName(
	ctx context.Context, namespace, last string, f func(meta.RepoName) (goOn bool, err error),
) error {
	prefix := ""
	if namespace != "" {
		prefix = namespace + "/"
	}
	for more := true; more; {
		var names []meta.RepoName
		var err error
		if names, more, err = a.Meta.StreamNames(prefix, last, namesMax); err != nil {
			return err
		}
		for _, repo := range names {
			last = string(repo)
			if goOn, err := f(repo); !goOn || err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// checkVisible returns [meta.ErrNotFound] if a repository cannot be a stream that the user may see.
func checkVisible(ctx context.Context, repo meta.RepoName) error {
	if !imagestream.CanBe(repo) {
		return meta.ErrNotFound
	}
	if may, err := mayPull(ctx, repo); !may || err != nil {
		return cmp.Or(err, meta.ErrNotFound)
	}
	return nil
}

// mayPull reports whether the user may pull from a repository.
func mayPull(ctx context.Context, repo meta.RepoName) (bool, error) {
	err := apiserver.UserFrom(ctx).Allow(ctx, apiserver.VerbGet, string(repo))
	if errors.Is(err, apiserver.ErrForbidden) {
		return false, nil
	}
	if err != nil {
		return false, apierrors.NewServiceUnavailable(err.Error())
	}
	return true, nil
}
