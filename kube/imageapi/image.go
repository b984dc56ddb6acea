package imageapi

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/openshift/api/image/docker10"
	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// image returns the Image for a manifest of a repository. With whole, it also has the metadata from the configuration,
// if that can be read.
func (a *API) image(ctx context.Context, repo meta.RepoName, d digest.Digest, whole bool) (*imagev1.Image, error) {
	m, err := a.Meta.Manifest(repo, d)
	if err != nil {
		return nil, err
	}
	return a.describe(ctx, repo, m, whole), nil
}

// describe is image for a manifest that the repository need not have. As in OpenShift, the manifest and the
// configuration themselves are left out.
func (a *API) describe(ctx context.Context, repo meta.RepoName, m meta.Manifest, whole bool) *imagev1.Image {
	blob := a.Blob
	if !whole {
		blob = func(context.Context, meta.RepoName, digest.Digest, int) ([]byte, error) { return nil, nil }
	}
	i, content, err := imagestream.NewImage(ctx, a.host(), blob, repo, m)
	if err == nil {
		err = addMetadata(&i, content)
	}
	if err != nil {
		a.Log.DebugContext(ctx, "image has no metadata", "repo", repo, "digest", m.Digest, "err", err)
	}
	i.UID = uid(meta.Stream{Repo: meta.RepoName(m.Digest), Created: m.Pushed})
	i.CreationTimestamp = metav1.NewTime(m.Pushed)
	i.ResourceVersion = "1" // an image never changes
	i.DockerImageManifest = ""
	i.DockerImageConfig = ""
	return &i
}

// addMetadata adds to an image what OpenShift's API server reads from the manifest and from the configuration.
func addMetadata(i *imagev1.Image, m manifest.Manifest) error {
	if len(i.DockerImageManifests) == 0 { // then each entry has a platform
		for _, d := range m.Manifests {
			i.DockerImageManifests = append(i.DockerImageManifests, imagev1.ImageManifest{
				Digest: d.Digest.String(), MediaType: d.MediaType, ManifestSize: d.Size,
				Architecture: d.Platform.Architecture, OS: d.Platform.OS, Variant: d.Platform.Variant,
			})
		}
	}
	about := docker10.DockerImage{ID: i.Name}
	if i.DockerImageConfig != "" && m.Config != nil {
		if err := configure(&about, i.DockerImageConfig); err != nil {
			return err
		}
		about.ID = m.Config.Digest.String()
		about.Size = m.Config.Size
		counted := map[string]bool{}
		for _, l := range i.DockerImageLayers {
			if !counted[l.Name] {
				counted[l.Name] = true
				about.Size += l.LayerSize
			}
		}
	}
	about.TypeMeta = metav1.TypeMeta{Kind: "DockerImage", APIVersion: docker10.GroupVersion.String()}
	raw, err := json.Marshal(about)
	i.DockerImageMetadata = runtime.RawExtension{Raw: raw}
	i.DockerImageMetadataVersion = docker10.GroupVersion.Version
	return err
}

// configure sets the metadata that is in the configuration of an image.
func configure(about *docker10.DockerImage, config string) error {
	var c struct {
		Parent, Comment, Container, Author, Architecture string
		Created                                          time.Time
		DockerVersion                                    string                `json:"docker_version"`
		ContainerConfig                                  docker10.DockerConfig `json:"container_config"`
		Config                                           *docker10.DockerConfig
	}
	if err := manifest.Decode([]byte(config), &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	*about = docker10.DockerImage{
		Parent: c.Parent, Comment: c.Comment, Created: metav1.NewTime(c.Created), Container: c.Container,
		ContainerConfig: c.ContainerConfig, DockerVersion: c.DockerVersion, Author: c.Author, Config: c.Config,
		Architecture: c.Architecture,
	}
	return nil
}
