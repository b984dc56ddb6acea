package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openshift/api/image/docker10"
	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/klog/v2"
)

// Types of manifests.
const (
	dockerManifest = "application/vnd.docker.distribution.manifest.v2+json"
	dockerList     = "application/vnd.docker.distribution.manifest.list.v2+json"
	ociManifest    = "application/vnd.oci.image.manifest.v1+json"
	ociIndex       = "application/vnd.oci.image.index.v1+json"
)

// A manifest is an image's, or a list of them.
type manifest struct {
	SchemaVersion int
	MediaType     string
	Config        descriptor
	Layers        []descriptor
	Manifests     []descriptor
}

type descriptor struct {
	MediaType string
	Digest    string
	Size      int64
	Platform  struct{ Architecture, OS, Variant string }
}

func isList(mediaType string) bool { return mediaType == dockerList || mediaType == ociIndex }

// imageStrategy is for Images. The server reads manifest and configuration itself, and does
// not keep them when a registry has them.
type imageStrategy struct{ strategy }

func (imageStrategy) PrepareForCreate(_ context.Context, obj runtime.Object) {
	image := obj.(*imagev1.Image)
	if err := describe(image); err != nil {
		klog.Errorf("image %s is not described: %v", image.Name, err) // and kept nevertheless
	}
	if isList(image.DockerImageManifestMediaType) {
		var list manifest
		if err := json.Unmarshal([]byte(image.DockerImageManifest), &list); err == nil {
			image.DockerImageManifests = members(list)
		}
	}
	blankStored(image)
}

func (imageStrategy) Validate(_ context.Context, obj runtime.Object) field.ErrorList {
	return validateImage(obj.(*imagev1.Image), nil)
}

func (imageStrategy) PrepareForUpdate(context.Context, runtime.Object, runtime.Object) {}

func (imageStrategy) ValidateUpdate(context.Context, runtime.Object, runtime.Object) field.ErrorList {
	return field.ErrorList{field.Forbidden(nil, "this stand-in does not change images")}
}

func blankStored(image *imagev1.Image) {
	if image.Annotations[imagev1.ImageManifestBlobStoredAnnotation] == "true" {
		image.DockerImageManifest = ""
		image.DockerImageConfig = ""
	}
}

func members(list manifest) []imagev1.ImageManifest {
	var all []imagev1.ImageManifest
	for _, m := range list.Manifests {
		all = append(all, imagev1.ImageManifest{
			Digest: m.Digest, MediaType: m.MediaType, ManifestSize: m.Size,
			Architecture: m.Platform.Architecture, OS: m.Platform.OS, Variant: m.Platform.Variant,
		})
	}
	return all
}

// describe fills in what manifest and configuration say: layers, and the metadata.
func describe(image *imagev1.Image) error {
	metadata := docker10.DockerImage{}
	if raw := image.DockerImageMetadata.Raw; len(raw) > 0 {
		if err := json.Unmarshal(raw, &metadata); err != nil {
			return fmt.Errorf("read metadata: %w", err)
		}
	}
	err := describeBy(image, &metadata)
	metadata.TypeMeta = metav1.TypeMeta{Kind: "DockerImage", APIVersion: docker10.GroupVersion.String()}
	raw, problem := json.Marshal(metadata)
	image.DockerImageMetadata = runtime.RawExtension{Raw: raw}
	image.DockerImageMetadataVersion = docker10.GroupVersion.Version
	return errors.Join(err, problem)
}

func describeBy(image *imagev1.Image, metadata *docker10.DockerImage) error {
	if image.DockerImageManifest == "" {
		return nil
	}
	orderLayers(image)
	if len(image.DockerImageLayers) > 0 && metadata.Size > 0 && image.DockerImageManifestMediaType != "" {
		return nil
	}
	var m manifest
	if err := json.Unmarshal([]byte(image.DockerImageManifest), &m); err != nil {
		return fmt.Errorf("read manifest: %w", err)
	}
	if isList(m.MediaType) {
		metadata.ID = image.Name
		metadata.Created = metav1.Now()
		return nil
	}
	if m.SchemaVersion != 2 {
		return fmt.Errorf("manifest of schema %d", m.SchemaVersion)
	}
	if len(image.DockerImageLayers) == 0 {
		for _, l := range m.Layers {
			image.DockerImageLayers = append(image.DockerImageLayers,
				imagev1.ImageLayer{Name: l.Digest, LayerSize: l.Size, MediaType: l.MediaType})
		}
		metav1.SetMetaDataAnnotation(&image.ObjectMeta,
			imagev1.DockerImageLayersOrderAnnotation, imagev1.DockerImageLayersOrderAscending)
	}
	if m.MediaType != "" {
		image.DockerImageManifestMediaType = m.MediaType
	} else if image.DockerImageManifestMediaType == "" {
		image.DockerImageManifestMediaType = dockerManifest
	}
	if image.DockerImageConfig == "" {
		return fmt.Errorf("dockerImageConfig must not be empty for manifest type %q", image.DockerImageManifestMediaType)
	}
	if err := configured(metadata, image.DockerImageConfig); err != nil {
		return err
	}
	metadata.ID = m.Config.Digest
	metadata.Size = int64(len(image.DockerImageConfig))
	counted := map[string]bool{m.Config.Digest: true}
	for _, l := range image.DockerImageLayers {
		if !counted[l.Name] {
			counted[l.Name] = true
			metadata.Size += l.LayerSize
		}
	}
	return nil
}

// configured takes the metadata from an image's configuration.
func configured(metadata *docker10.DockerImage, config string) error {
	var c struct {
		Parent, Comment, Container, Author, Architecture string
		Created                                          time.Time
		DockerVersion                                    string                `json:"docker_version"`
		ContainerConfig                                  docker10.DockerConfig `json:"container_config"`
		Config                                           *docker10.DockerConfig
	}
	if err := json.Unmarshal([]byte(config), &c); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	*metadata = docker10.DockerImage{
		Parent: c.Parent, Comment: c.Comment, Created: metav1.NewTime(c.Created), Container: c.Container,
		ContainerConfig: c.ContainerConfig, DockerVersion: c.DockerVersion, Author: c.Author, Config: c.Config,
		Architecture: c.Architecture,
	}
	return nil
}

// orderLayers puts the oldest layer first. Who gives layers and does not say how they
// are ordered is taken to have the newest first, whatever the manifest says.
func orderLayers(image *imagev1.Image) {
	if len(image.DockerImageLayers) == 0 {
		return
	}
	order, said := image.Annotations[imagev1.DockerImageLayersOrderAnnotation]
	if !said && image.DockerImageManifestMediaType != dockerManifest && image.DockerImageManifestMediaType != ociManifest {
		return
	}
	if !said || order == imagev1.DockerImageLayersOrderDescending {
		slices.Reverse(image.DockerImageLayers)
	}
	metav1.SetMetaDataAnnotation(&image.ObjectMeta,
		imagev1.DockerImageLayersOrderAnnotation, imagev1.DockerImageLayersOrderAscending)
}
