package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
)

const (
	typeDockerManifest = "application/vnd.docker.distribution.manifest.v2+json"
	typeDockerLayer    = "application/vnd.docker.image.rootfs.diff.tar.gzip"
)

// An Extension is a change of an image: more layers, and another command.
type Extension struct {
	Layers  []Layer  // the last one is the topmost
	Command []string // a subcommand and its arguments, for the program of the image
	Comment string   // for the history of the image
}

// A Layer is a tar archive that is compressed with gzip.
type Layer struct {
	Content []byte
	DiffID  digest.Digest // of the uncompressed archive
}

// Extend returns an image with an extension, for each of its platforms. The result has no name yet. It depends only on
// the image and the extension, not on the time. Attestations are left out, because they describe the old image. A
// platform that the registry lacks keeps its entry in the index, so that a bundle reports it.
func (r Registries) Extend(ctx context.Context, image string, e Extension) (Made, error) {
	repository, _, _, err := remote.Cut(image)
	if err != nil {
		return Made{}, err
	}
	x := extender{Extension: e, from: r, repository: repository, made: Made{Base: image}}
	for _, l := range e.Layers {
		x.made.Blobs = append(x.made.Blobs, l.Content)
	}
	_, err = x.manifest(ctx, image, 0)
	return x.made, err
}

type extender struct {
	Extension
	from       Registries
	repository string
	made       Made
}

// fields is a JSON object. Fields that are not changed keep their values, whether they are known or not.
type fields map[string]any

func fieldsOf(text []byte) (fields, error) {
	var raw map[string]json.RawMessage
	if len(text) > 0 {
		if err := json.Unmarshal(text, &raw); err != nil {
			return nil, err
		}
	}
	f := fields{}
	for name, value := range raw {
		f[name] = value
	}
	return f, nil
}

// manifest extends an image or an index, and returns the digest and the size of the new manifest.
func (x *extender) manifest(ctx context.Context, image string, depth int) (ocispec.Descriptor, error) {
	old, payload, err := x.from.Manifest(ctx, image)
	if err != nil {
		return old, err
	}
	var m struct {
		Config            *ocispec.Descriptor
		Layers, Manifests []ocispec.Descriptor
	}
	f, err := fieldsOf(payload)
	switch err = errors.Join(err, json.Unmarshal(payload, &m)); {
	case err != nil:
	case depth > depthMax:
		err = errors.New("its indexes are nested too deep")
	case m.Config == nil:
		f["manifests"], err = x.children(ctx, m.Manifests, depth)
	default:
		f["layers"] = append(m.Layers, x.layers(old.MediaType)...)
		f["config"], err = x.config(ctx, *m.Config)
	}
	if err == nil {
		delete(f, "subject")
		payload, err = json.Marshal(f)
	}
	if err != nil {
		// The cause is not wrapped, because a missing blob must not count as a missing platform.
		return old, fmt.Errorf("manifest %s: %s", old.Digest, err.Error())
	}
	x.made.Manifests = append(x.made.Manifests, payload)
	return describe(old.MediaType, payload), nil
}

func (x *extender) children(ctx context.Context, old []ocispec.Descriptor, depth int) ([]ocispec.Descriptor, error) {
	all := make([]ocispec.Descriptor, 0, len(old))
	for _, child := range old {
		if graph.IsAttestation(child) {
			continue
		}
		now, err := x.manifest(ctx, x.repository+"@"+child.Digest.String(), depth+1)
		if err == nil {
			child.Digest = now.Digest
			child.Size = now.Size
			child.Data = nil
			child.URLs = nil
		} else if !remote.Missing(err) {
			return nil, err
		}
		all = append(all, child)
	}
	return all, nil
}

// layers describes the new layers for a type of manifest, because clients refuse a mix of Docker's and OCI's types.
func (x *extender) layers(manifestType string) (all []ocispec.Descriptor) {
	mediaType := ocispec.MediaTypeImageLayerGzip
	if manifestType == typeDockerManifest {
		mediaType = typeDockerLayer
	}
	for _, l := range x.Layers {
		all = append(all, describe(mediaType, l.Content))
	}
	return all
}

// config adds the layers and the command to the configuration of an image.
func (x *extender) config(ctx context.Context, old ocispec.Descriptor) (ocispec.Descriptor, error) {
	text, err := x.from.Blob(ctx, x.repository, old)
	if err != nil {
		return old, err
	}
	var c struct {
		Config  json.RawMessage
		RootFS  ocispec.RootFS
		History []json.RawMessage
	}
	f, err := fieldsOf(text)
	if err = errors.Join(err, json.Unmarshal(text, &c)); err != nil {
		return old, fmt.Errorf("configuration: %w", err)
	}
	run, err := fieldsOf(c.Config)
	if err != nil {
		return old, fmt.Errorf("configuration: %w", err)
	}
	step, err := json.Marshal(ocispec.History{Comment: x.Comment})
	if err != nil {
		return old, err
	}
	for _, l := range x.Layers {
		c.RootFS.DiffIDs = append(c.RootFS.DiffIDs, l.DiffID)
		if len(c.History) > 0 { // a history must have a step for each layer, or no step at all
			c.History = append(c.History, step)
			f["history"] = c.History
		}
	}
	if err := x.setCommand(run, text); err != nil {
		return old, fmt.Errorf("configuration: %w", err)
	}
	f["config"], f["rootfs"] = run, c.RootFS
	if text, err = json.Marshal(f); err != nil {
		return old, err
	}
	x.made.Blobs = append(x.made.Blobs, text)
	return describe(old.MediaType, text), nil
}

// setCommand replaces the subcommand and its arguments in run. The old configuration can have the program and the
// subcommand in Entrypoint or in Cmd.
func (x *extender) setCommand(run fields, oldConfig []byte) error {
	var old struct {
		Config struct{ Entrypoint, Cmd []string }
	}
	if err := json.Unmarshal(oldConfig, &old); err != nil {
		return err
	}

	run["Cmd"] = x.Command
	if len(x.Command) == 0 {
		return nil
	}
	if at := slices.Index(old.Config.Entrypoint, x.Command[0]); at > 0 {
		run["Entrypoint"] = old.Config.Entrypoint[:at]
	} else if at := slices.Index(old.Config.Cmd, x.Command[0]); at > 0 {
		run["Cmd"] = slices.Concat(old.Config.Cmd[:at], x.Command)
	}
	return nil
}

func describe(mediaType string, content []byte) ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}
}
