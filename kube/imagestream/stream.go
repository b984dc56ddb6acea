package imagestream

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// A stream is the part of an ImageStream that a Syncer keeps.
type stream struct {
	uid string
	// home is the repository in which the cluster expects the managed images of the stream, or "". If the cluster has no
	// registry of its own, home is spec.dockerImageRepository.
	home string
	// tags has what each tag names. The digest is empty while an import is pending, and after oc tag --reference.
	tags     map[meta.Tag]digest.Digest
	promoted map[meta.Tag]promotion // nil if there is none
}

// has reports whether the stream has a tag, with or without an image.
func (s stream) has(t meta.Tag) bool {
	_, has := s.tags[t]
	return has
}

// streamOf is summaryOf for the watch. It treats an unreadable object as empty, which only causes another read.
func streamOf(o *unstructured.Unstructured) stream {
	s, _ := decode(o)
	return summaryOf(s)
}

// summaryOf returns the present state of all tags.
func summaryOf(s *imagev1.ImageStream) stream {
	sum := stream{
		uid: string(s.UID), home: s.Status.DockerImageRepository, tags: make(map[meta.Tag]digest.Digest, len(s.Status.Tags)),
	}
	for _, t := range s.Spec.Tags {
		tag, err := meta.ParseTag(t.Name)
		if err != nil || t.From == nil {
			continue
		}
		sum.tags[tag] = ""
		if p, is := promotionOf(s, t); is {
			if sum.promoted == nil {
				sum.promoted = map[meta.Tag]promotion{}
			}
			sum.promoted[tag] = p
		}
	}
	for _, t := range s.Status.Tags {
		if tag, err := meta.ParseTag(t.Tag); err == nil && len(t.Items) > 0 {
			sum.tags[tag] = imageOf(t.Items[0])
		}
	}
	return sum
}

// decode returns the typed form of a stream. The result is never nil.
func decode(o *unstructured.Unstructured) (*imagev1.ImageStream, error) {
	s := new(imagev1.ImageStream)
	o.SetManagedFields(nil) // they are often the largest part
	return s, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, s)
}

// read reads the stream repo. It returns [meta.ErrNotFound] if there is none.
func read(ctx context.Context, c *kube.Cluster, repo meta.RepoName) (s *imagev1.ImageStream, err error) {
	if !c.Serves(group) || !CanBe(repo) {
		return nil, meta.ErrNotFound
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	name := nameOf(repo)
	o, err := c.Objects(resource("imagestreams")).Namespace(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, meta.ErrNotFound
	}
	if err == nil {
		s, err = decode(o)
	}
	if err != nil {
		return nil, fmt.Errorf("read image stream %s: %w", name, err)
	}
	return s, nil
}

// readOrEmpty is like read, but a missing stream is one without a name and without tags.
func readOrEmpty(ctx context.Context, c *kube.Cluster, repo meta.RepoName) (*imagev1.ImageStream, error) {
	s, err := read(ctx, c, repo)
	if errors.Is(err, meta.ErrNotFound) {
		return new(imagev1.ImageStream), nil
	}
	return s, err
}

// repoOf returns the repository of a stream.
func repoOf(s *imagev1.ImageStream) meta.RepoName { return meta.RepoName(s.Namespace + "/" + s.Name) }

// history returns the items of a tag, the newest first.
func history(s *imagev1.ImageStream, tag string) []imagev1.TagEvent {
	for _, t := range s.Status.Tags {
		if t.Tag == tag {
			return t.Items
		}
	}
	return nil
}

// imageOf returns the digest of an item, or "" if it has none.
func imageOf(item imagev1.TagEvent) digest.Digest {
	if d, err := digest.Parse(item.Image); err == nil {
		return d
	}
	return ""
}

// newest returns the digest that a tag names, or "" if it is unknown.
func newest(s *imagev1.ImageStream, tag string) digest.Digest {
	if items := history(s, tag); len(items) > 0 {
		return imageOf(items[0])
	}
	return ""
}

// namedBy returns a tag that names d now, or "".
func namedBy(s *imagev1.ImageStream, d digest.Digest) meta.Tag {
	for _, t := range s.Status.Tags {
		if tag, err := meta.ParseTag(t.Tag); err == nil && len(t.Items) > 0 && t.Items[0].Image == d.String() {
			return tag
		}
	}
	return ""
}

// lists reports whether d is in the history of any tag.
func lists(s *imagev1.ImageStream, d digest.Digest) bool {
	return d != "" && slices.ContainsFunc(s.Status.Tags, func(t imagev1.NamedTagEventList) bool {
		return slices.ContainsFunc(t.Items, func(item imagev1.TagEvent) bool { return item.Image == d.String() })
	})
}
