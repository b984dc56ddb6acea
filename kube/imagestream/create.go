package imagestream

import (
	"context"
	"errors"
	"fmt"

	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// ErrRefused is returned if the cluster does not accept a new image stream.
var ErrRefused = errors.New("the cluster rejects the image stream")

// A Wish is what a new image stream should follow. The zero value is a stream that waits for its first push.
type Wish struct {
	Source string // a repository in another registry
	// Tags are tags of Source. Without any, the cluster imports the tags that Source has now: once, and at most 50.
	Tags []meta.Tag
	// Again makes the cluster look for new images of Tags regularly.
	Again bool
	// Insecure allows plain HTTP and invalid certificates.
	Insecure bool
}

// Create creates the image stream of a repository. The cluster then imports its images, and the repository follows. It
// returns [meta.ErrConflict] if there is such a stream, and [ErrRefused] if it cannot be. The caller must have checked
// that the user may create it.
func Create(ctx context.Context, c *kube.Cluster, repo meta.RepoName, w Wish) error {
	switch {
	case !c.Serves(group):
		return fmt.Errorf("%w: it has no image streams", ErrRefused)
	case !CanBe(repo):
		return fmt.Errorf("%w: it does not accept the name %s", ErrRefused, repo)
	case w.Again && w.Source != "" && len(w.Tags) == 0:
		return fmt.Errorf("%w: it imports an entire repository only once; name the tags that it must check again", ErrRefused)
	}
	name := nameOf(repo)
	s := &imagev1.ImageStream{Namespace: name.Namespace, Name: name.Name}
	if w.Insecure {
		s.Annotations = map[string]string{annotationInsecure: "true"}
	}
	if len(w.Tags) == 0 {
		s.Spec.DockerImageRepository = w.Source
	}
	for _, t := range w.Tags {
		s.Spec.Tags = append(s.Spec.Tags, imagev1.TagReference{
			Name: string(t), From: &corev1.ObjectReference{Kind: "DockerImage", Name: w.Source + ":" + string(t)},
			ImportPolicy: imagev1.TagImportPolicy{Scheduled: w.Again, Insecure: w.Insecure},
		})
	}
	o, err := objectOf("ImageStream", s)
	if err != nil {
		return err
	}
	_, err = c.Objects(resource("imagestreams")).Namespace(name.Namespace).Create(ctx, o, metav1.CreateOptions{})
	switch {
	case apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: the image stream %s already exists", meta.ErrConflict, name)
	case missing(err) == "namespaces":
		return fmt.Errorf("%w: there is no namespace %s", ErrRefused, name.Namespace)
	case apierrors.IsInvalid(err), apierrors.IsForbidden(err):
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case err != nil:
		return fmt.Errorf("create image stream %s: %w", name, err)
	}
	return nil
}
