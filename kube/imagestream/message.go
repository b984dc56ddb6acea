package imagestream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// sendMessage sends a message to the cluster.
func (t *sender) sendMessage(ctx context.Context, m meta.Message) error {
	// Once, because the caller sends other messages before it repeats this one.
	ctx, cancel := context.WithTimeout(kube.Once(ctx), callMax)
	defer cancel()
	// The message is dropped, and the tag follows its stream. At the switch, the message would overwrite newer pushes.
	if waiting, err := t.inStandby(ctx); waiting || err != nil {
		return err
	}
	name := nameOf(m.Repo)
	if m.Change == meta.ChangeDelete {
		return t.remove(ctx, name, tagKey{m.Repo, m.Tag})
	}
	if m.Again {
		if wanted, err := t.wanted(ctx, m); !wanted || err != nil {
			return err
		}
	}
	manifest, err := t.Meta.Manifest(m.Repo, m.Digest)
	if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrRepositoryUnknown) {
		return nil // the manifest was deleted, so there is nothing to send
	}
	if err != nil {
		return err
	}
	image, content, err := t.image(ctx, m.Repo, manifest)
	if err != nil {
		return err
	}
	for _, child := range content.Manifests { // otherwise the index in the stream would name unknown images
		if err := t.createChildImage(ctx, m.Repo, child.Digest); err != nil {
			return err
		}
	}
	if m.Tag == "" {
		return t.createImage(ctx, image)
	}
	return t.mapping(ctx, name, m, image)
}

// remove deletes a tag of a stream.
func (t *sender) remove(ctx context.Context, name kube.Name, of tagKey) error {
	expected := t.expect(of, "")
	err := t.Cluster.Objects(resource("imagestreamtags")).Namespace(name.Namespace).
		Delete(ctx, name.Name+":"+string(of.tag), metav1.DeleteOptions{})
	if expected && refused(err) {
		t.unexpect(of)
	}
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// createChildImage creates the Image for a manifest in an index, unless the repository lacks the manifest.
func (t *sender) createChildImage(ctx context.Context, repo meta.RepoName, d digest.Digest) error {
	if at, known := t.made.Get(d); known && time.Since(at) < madeFor {
		return nil
	}
	m, err := t.Meta.Manifest(repo, d)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	image, _, err := t.image(ctx, repo, m)
	if err != nil {
		return err
	}
	return t.createImage(ctx, image)
}

// createImage creates an Image that no stream names yet.
func (t *sender) createImage(ctx context.Context, image imagev1.Image) error {
	o, err := objectOf("Image", &image)
	if err != nil {
		return err
	}
	_, err = t.Cluster.Objects(resource("images")).Create(ctx, o, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create image: %w", err)
	}
	t.made.Add(digest.Digest(image.Name), time.Now())
	return nil
}

// mapping makes an image the current one of a tag in a stream. It creates the stream if necessary.
func (t *sender) mapping(ctx context.Context, name kube.Name, m meta.Message, image imagev1.Image) (err error) {
	known, watched := t.streams.Get(name)
	if !watched { // the stream is new, or the list is not complete yet
		live, err := readOrEmpty(ctx, t.Cluster, m.Repo)
		if err != nil {
			return err
		}
		known = summaryOf(live)
	}
	if of := (tagKey{m.Repo, m.Tag}); t.expect(of, m.Digest) {
		defer func() {
			if refused(err) {
				t.unexpect(of)
			}
		}()
	}
	if err = t.mapTo(ctx, known.home, name, m.Tag, image); !apierrors.IsNotFound(err) {
		return err
	}
	if err := t.sameOwner(ctx, m); err != nil { // the stream may have gone with its project
		return err
	}
	home, err := t.create(ctx, name)
	if err != nil {
		return err
	}
	return t.mapTo(ctx, home, name, m.Tag, image)
}

// mapTo creates an ImageStreamMapping. home is [stream.home]. If that is another repository, the image must not count
// as managed. Otherwise the API server assumes that the other repository has it.
func (t *sender) mapTo(ctx context.Context, home string, name kube.Name, tag meta.Tag, image imagev1.Image) error {
	if home != "" && home != t.Host()+"/"+name.Namespace+"/"+name.Name {
		image.Annotations = maps.Clone(image.Annotations)
		delete(image.Annotations, annotationManaged)
	}
	o, err := objectOf("ImageStreamMapping", &imagev1.ImageStreamMapping{
		Namespace: name.Namespace, Name: name.Name, Image: image, Tag: string(tag),
	})
	if err != nil {
		return err
	}
	_, err = t.Cluster.Objects(resource("imagestreammappings")).Namespace(name.Namespace).
		Create(ctx, o, metav1.CreateOptions{})
	return err
}

// create creates an image stream, unless it exists. It returns [stream.home] of a new one.
func (t *sender) create(ctx context.Context, name kube.Name) (home string, err error) {
	o, err := createEmpty(ctx, t.Cluster, name, metav1.CreateOptions{})
	switch {
	case err == nil:
		return streamOf(o).home, nil
	case apierrors.IsAlreadyExists(err):
		return "", nil
	case missing(err) == "namespaces":
		return "", fmt.Errorf("%w %s", errNoNamespace, name.Namespace)
	}
	return "", fmt.Errorf("create image stream %s: %w", name, err)
}

// createEmpty creates an image stream without tags.
func createEmpty(
	ctx context.Context, c *kube.Cluster, name kube.Name, options metav1.CreateOptions,
) (*unstructured.Unstructured, error) {
	o, err := objectOf("ImageStream",
		&imagev1.ImageStream{Namespace: name.Namespace, Name: name.Name})
	if err != nil {
		return nil, err
	}
	return c.Objects(resource("imagestreams")).Namespace(name.Namespace).Create(ctx, o, options)
}

// missing returns the type of the resource that was not found, or "" if err is another error.
func missing(err error) string {
	var status apierrors.APIStatus
	if !apierrors.IsNotFound(err) || !errors.As(err, &status) || status.Status().Details == nil {
		return ""
	}
	return status.Status().Details.Kind
}
