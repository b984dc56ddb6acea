package airgap_test

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// A cluster is a model of an OpenShift that has applied the output of node-config.
type cluster struct {
	*site
	notes      string
	mirrorSets string              // a change would drain the nodes
	mirrors    map[string][]string // for pulls by digest, by source
	sources    map[string]string   // the image of each CatalogSource
}

func (s *site) configure() cluster {
	s.t.Helper()
	var notes bytes.Buffer
	cmd := exec.CommandContext(s.t.Context(), s.Options.Binary, "node-config", "openshift", "--host", s.Addr,
		"--data", s.Options.Data)
	cmd.Stderr = &notes
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%v: %s", err, &notes)
	}
	c := cluster{site: s, notes: notes.String(), mirrors: map[string][]string{}, sources: map[string]string{}}
	for doc := range strings.SplitSeq(string(out), "---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
			Spec     struct {
				Image              string
				ImageDigestMirrors []struct {
					Source  string
					Mirrors []string
				}
			}
		}
		s.noError(yaml.Unmarshal([]byte(doc), &o))
		for _, rule := range o.Spec.ImageDigestMirrors {
			c.mirrors[rule.Source] = append(c.mirrors[rule.Source], rule.Mirrors...)
		}
		if strings.HasSuffix(o.Kind, "MirrorSet") {
			c.mirrorSets += doc
		} else if o.Kind == "CatalogSource" {
			c.sources[o.Metadata.Name] = o.Spec.Image
		}
	}
	return c
}

// wantPull pulls REPOSITORY@DIGEST as a node does, which uses only the longest source.
func (c cluster) wantPull(image string) {
	c.t.Helper()
	repository, d, _ := strings.Cut(image, "@")
	longest := ""
	for source := range c.mirrors {
		if strings.HasPrefix(repository+"/", source+"/") && len(source) > len(longest) {
			longest = source
		}
	}
	for _, mirror := range c.mirrors[longest] {
		name, isSkerry := strings.CutPrefix(mirror+repository[len(longest):], c.Addr+"/")
		if !isSkerry {
			continue
		}
		if status, _, text := c.Do(http.MethodGet, "/v2/"+name+"/manifests/"+d, nil, nil); status == http.StatusOK {
			m := manifest.Stored(text)
			for _, b := range append(m.Layers, *m.Config) {
				c.blob(name, b.Digest)
			}
			return
		}
	}
	c.t.Errorf("%s cannot be pulled from %v", image, c.mirrors[longest])
}

func (c cluster) blob(repository string, d digest.Digest) []byte {
	status, _, content := c.Do(http.MethodGet, "/v2/"+repository+"/blobs/"+d.String(), nil, nil)
	if digest.FromBytes(content) != d {
		c.t.Fatalf("blob %s of %s: status %d", d, repository, status)
	}
	return content
}

// wantOffer checks the packages of a CatalogSource, and pulls all their images. It returns these.
func (c cluster) wantOffer(source string, packages ...string) (images []string) {
	c.t.Helper()
	repository, tag, _ := strings.Cut(strings.TrimPrefix(c.sources[source], c.Addr+"/"), ":")
	_, _, text := c.Do(http.MethodGet, "/v2/"+repository+"/manifests/"+tag, nil, nil)
	open := func(b ocispec.Descriptor) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(c.blob(repository, b.Digest))), nil
	}
	offered, err := olm.List(func(each func(string, io.Reader) error) error {
		return layer.Files(manifest.Stored(text).Layers, open, olm.Dir, each)
	})
	if got := slices.Sorted(maps.Keys(offered)); err != nil || !slices.Equal(got, packages) {
		c.t.Fatalf("%s of %v offers %v, want %v: %v", source, c.sources, got, packages, err)
	}
	images = slices.Concat(slices.Collect(maps.Values(offered))...)
	for _, image := range images {
		c.wantPull(image)
	}
	return images
}
