package imagestream

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// annotationInsecure marks a stream whose registries may all be insecure.
const annotationInsecure = "openshift.io/image.insecureRepository"

// A Source is a repository that has an image of a stream.
type Source struct {
	Repository string // for example quay.io/team/app
	Insecure   bool   // whether the registry may use plain HTTP or an invalid certificate
}

// Upstreams returns the other registries that the stream repo names now for a blob or a platform, the best first. It
// returns none if the stream lists no image with that part.
func (s Streams) Upstreams(ctx context.Context, repo meta.RepoName, part digest.Digest) (all []Source, err error) {
	if err := s.Cluster.AwaitGroups(ctx); err != nil || !s.Cluster.Serves(group) || !CanBe(repo) {
		return nil, err
	}
	images, err := s.Meta.Containing(repo, part)
	if len(images) == 0 && (err == nil || meta.Absent(err)) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	live, err := readOrEmpty(ctx, s.Cluster, repo)
	if err != nil || s.Owners.Lock(repo) != nil {
		return nil, err
	}
	return s.upstreamsOf(live, images...), nil
}

// upstreamsOf is sourcesOf without the repositories of this registry.
func (s Streams) upstreamsOf(live *imagev1.ImageStream, images ...digest.Digest) []Source {
	return s.withoutOurs(sourcesOf(live, images...))
}

// withoutOurs removes the repositories of this registry.
func (s Streams) withoutOurs(all []Source) []Source {
	return slices.DeleteFunc(all, func(at Source) bool {
		host, _, _ := strings.Cut(at.Repository, "/")
		return s.Ours(host)
	})
}

// sourcesOf returns the repositories that have one of the images, according to the history of all tags. Secure ones
// come first, then those of newer entries. The stream itself is not included.
func sourcesOf(s *imagev1.ImageStream, images ...digest.Digest) []Source {
	return sourcesAmong(s, itemsOf(s, func(d digest.Digest) bool { return slices.Contains(images, d) }))
}

// A historyItem is an entry in the history of a tag.
type historyItem struct {
	*imagev1.TagEvent
	tag string
	age int // 0 for the image that the tag names now
}

// itemsOf returns the entries with the wanted images from the history of all tags, the newest first.
func itemsOf(s *imagev1.ImageStream, wanted func(digest.Digest) bool) (all []historyItem) {
	for _, t := range s.Status.Tags {
		for age := range t.Items {
			if wanted(digest.Digest(t.Items[age].Image)) {
				all = append(all, historyItem{&t.Items[age], t.Tag, age})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b historyItem) int { return cmp.Compare(a.age, b.age) })
	return all
}

// sourcesAmong is sourcesOf for some entries of the stream.
func sourcesAmong(s *imagev1.ImageStream, items []historyItem) (all []Source) {
	own := []string{s.Status.PublicDockerImageRepository}
	// If the cluster has no registry of its own, the status repeats the spec, which names the upstream.
	if s.Status.DockerImageRepository != s.Spec.DockerImageRepository {
		own = append(own, s.Status.DockerImageRepository)
	}
	for _, item := range items {
		repository := repositoryOf(item.DockerImageReference)
		if repository == "" || slices.Contains(own, repository) {
			continue
		}
		if at := (Source{repository, insecure(s, item.tag)}); !slices.Contains(all, at) {
			all = append(all, at)
		}
	}
	slices.SortStableFunc(all, func(a, b Source) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// rank orders sources: secure ones come first.
func rank(s Source) int {
	if s.Insecure {
		return 1
	}
	return 0
}

// insecure reports whether the registries of a tag may be insecure.
func insecure(s *imagev1.ImageStream, tag string) bool {
	said := func(t imagev1.TagReference) bool { return t.Name == tag && t.ImportPolicy.Insecure }
	return s.Annotations[annotationInsecure] == "true" || slices.ContainsFunc(s.Spec.Tags, said)
}

// repositoryOf returns a reference without its tag and digest.
func repositoryOf(reference string) string {
	name, _, _ := strings.Cut(reference, "@")
	if colon := strings.LastIndex(name, ":"); colon > strings.LastIndex(name, "/") {
		name = name[:colon]
	}
	return name
}

// Secrets returns the data of the pull secrets in the namespace of the stream repo. A locked repository has none.
func (s Streams) Secrets(ctx context.Context, repo meta.RepoName) (all []map[string][]byte, err error) {
	if err := s.Owners.Lock(repo); owner.IsLocked(err) || !CanBe(repo) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if err := s.Cluster.AwaitGroups(ctx); err != nil || !s.Cluster.Serves(group) {
		return nil, err
	}
	name := nameOf(repo)
	o, err := s.Cluster.Objects(resource("imagestreams")).Namespace(name.Namespace).
		Get(ctx, name.Name, metav1.GetOptions{}, "secrets")
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	var list imagev1.SecretList
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("read pull secrets of image stream %s: %w", name, err)
	}
	for _, secret := range list.Items {
		all = append(all, secret.Data)
	}
	return all, nil
}
