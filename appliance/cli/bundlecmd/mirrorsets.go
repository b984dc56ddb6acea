package bundlecmd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/opencontainers/go-digest"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/meta"
)

// mirrorSets returns the objects that lead an OpenShift cluster to the loaded images in --registry. It also writes them
// to --mirror-sets. complete tells whether all images were loaded.
func mirrorSets(c *cli.Context, l bundle.Loader, from bundle.Source, complete bool) (string, error) {
	s := collectMirrorSets(l, from)
	s.Host, _, _ = registryFlag(c) // the load has checked the flag
	if !complete && len(s.Catalogs) > 0 {
		s.NoSources = true
		s.notes = append(s.notes, "the catalogs get no CatalogSource until a load is complete")
	} else {
		s.addExtractDirs(c.Context, l.To)
	}
	text, notes := s.Objects()
	cmdutil.PrintNotes(c, append(s.notes, notes...))
	if name := c.String("mirror-sets"); name != "" {
		if err := durable.WriteInPlace(name, bytes.NewReader(text), os.O_TRUNC, 0o644); err != nil {
			return string(text), fmt.Errorf("write --mirror-sets: %w", err)
		}
	}
	return string(text), nil
}

// A mirrorSetCollector collects what a cluster must know about the images of a source.
type mirrorSetCollector struct {
	nodeconfig.Foreign
	from  bundle.Source
	hosts []string // the registries that oc-mirror has removed from the names
	notes []string

	catalogImages []bundle.Named // one for each of Catalogs
}

func collectMirrorSets(l bundle.Loader, from bundle.Source) *mirrorSetCollector {
	s := &mirrorSetCollector{from: from}
	for _, r := range from.Repositories() {
		s.addCatalogs(r, l.Into(r.Name), s.readAttachments(r))
	}
	var unknown []string
	for _, r := range from.Repositories() {
		sources := nodeconfig.ReleaseSources(r.Name)
		if r.Upstream() != "" {
			sources = []string{r.Upstream()}
		}
		into := l.Into(r.Name)
		for _, source := range sources {
			byTag := slices.ContainsFunc(r.Manifests, func(m bundle.Manifest) bool { return len(imageTags(m)) > 0 })
			s.Copies = append(s.Copies, nodeconfig.Copy{Source: source, Repository: into, ByTag: byTag})
		}
		if len(sources) > 0 {
			continue
		}
		unknown = append(unknown, into)
		for _, host := range slices.Compact(slices.Sorted(slices.Values(s.hosts))) { // a digest cannot match a wrong image
			s.Copies = append(s.Copies, nodeconfig.Copy{Source: host + "/" + r.Name, Repository: into})
		}
	}
	if _, own := from.(*bundle.Bundle); !own && len(unknown) > 0 {
		s.notes = append(s.notes, fmt.Sprintf("the archive has no source registry for %s, such as %s: use the new names, "+
			"or add mirrors for them", cmdutil.Count(len(unknown), "name"), unknown[0]))
	}
	return s
}

// imageTags returns the tags of a manifest that are not derived from a digest.
func imageTags(m bundle.Manifest) []string {
	return slices.DeleteFunc(slices.Clone(m.Tags), func(tag string) bool { return meta.Tag(tag).AttachedTo() != "" })
}

// readAttachments adds the release signatures in a repository, and returns the records about its images.
func (s *mirrorSetCollector) readAttachments(r bundle.Repository) map[digest.Digest]olm.Record {
	records := map[digest.Digest]olm.Record{}
	for _, one := range r.Manifests {
		text, _ := s.from.Document(one.Digest) // the load has reported a corrupt manifest
		switch m := manifest.Stored(text); {
		case m.Subject == nil:
		case m.ArtifactType == olm.RecordType:
			record := records[m.Subject.Digest]
			record.Add(m.Annotations)
			records[m.Subject.Digest] = record
			s.hosts = append(s.hosts, record.Registries...)
		case m.ArtifactType == payload.SignatureType:
			if err := s.addSignature(m.Subject.Digest, text); err != nil {
				s.notes = append(s.notes, fmt.Sprintf("no ConfigMap has a GPG signature of %s@%s; keep the one from an "+
					"earlier load: %v", r.Name, m.Subject.Digest, err))
			}
		}
	}
	return records
}

func (s *mirrorSetCollector) addSignature(release digest.Digest, artifact []byte) error {
	layer, err := payload.Content(artifact, payload.SignatureType)
	if err != nil {
		return err
	}
	signature, err := s.from.Document(layer.Digest)
	if err == nil {
		s.Releases = append(s.Releases, nodeconfig.Release{Digest: release.String(), Signatures: [][]byte{signature}})
	}
	return err
}

func (s *mirrorSetCollector) addCatalogs(r bundle.Repository, into string, records map[digest.Digest]olm.Record) {
	for _, m := range r.Manifests {
		if !records[m.Digest].Catalog {
			continue
		}
		image := bundle.Named{Repository: into, Digest: m.Digest}
		tags := imageTags(m)
		for _, tag := range tags {
			s.Catalogs = append(s.Catalogs, into+":"+tag)
			s.catalogImages = append(s.catalogImages, image)
		}
		if len(tags) == 0 && records[m.Digest].Pinned {
			s.Catalogs = append(s.Catalogs, into+"@"+m.Digest.String())
			s.catalogImages = append(s.catalogImages, image)
		}
	}
}

// addExtractDirs finds the catalogs whose images have no program.
func (s *mirrorSetCollector) addExtractDirs(ctx context.Context, to bundle.Target) {
	s.ExtractDirs = map[string]string{}
	for i, name := range s.Catalogs {
		image, err := to.LoadedConfig(ctx, s.from, s.catalogImages[i])
		if err != nil {
			s.notes = append(s.notes, fmt.Sprintf("cannot check whether %s has opm; without it, its CatalogSource needs "+
				"grpcPodConfig.extractContent: %v", name, err))
			continue
		}
		s.ExtractDirs[name] = olm.ExtractDir(image.Config)
	}
}
