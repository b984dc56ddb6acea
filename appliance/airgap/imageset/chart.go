package imageset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
)

// helm is the section mirror.helm of an ImageSetConfiguration.
type helm struct {
	Repositories []chartRepository `json:"repositories"`
	Local        []chartWanted     `json:"local"`
}

type chartRepository struct {
	Name   string        `json:"name"`
	URL    string        `json:"url"`
	Charts []chartWanted `json:"charts"` // for oc-mirror, none means all
}

type chartWanted struct {
	Name       string   `json:"name"`
	Version    string   `json:"version"`
	Path       string   `json:"path"`
	ImagePaths []string `json:"imagePaths"`
	Platforms  []target `json:"platforms"`

	// The options of helm template, which oc-mirror lacks.
	ValuesFiles []string       `json:"valuesFiles"`
	Values      map[string]any `json:"values"`
	KubeVersion string         `json:"kubeVersion"`
	APIVersions []string       `json:"apiVersions"`
}

// resolve adds the images of the local charts to s. It refuses charts in repositories, because a bundle cannot carry
// them: the operator needs their files anyway.
func (h helm) resolve(ctx context.Context, s *Set) error {
	if len(h.Repositories) > 0 {
		var pulls []string
		for _, r := range h.Repositories {
			pulls = append(pulls, r.pulls()...)
		}
		return fmt.Errorf("repositories: charts are read only from files: run these commands, and name the files in "+
			"mirror.helm.local:\n  %s", strings.Join(pulls, "\n  "))
	}
	for _, c := range h.Local {
		if err := c.resolve(ctx, s); err != nil {
			return fmt.Errorf("chart %s: %w", c.Name, err)
		}
	}
	return nil
}

// pulls returns the commands that download the charts.
func (r chartRepository) pulls() (commands []string) {
	if len(r.Charts) == 0 {
		r.Charts = []chartWanted{{Name: "CHART"}}
	}
	for _, c := range r.Charts {
		pull := []string{"helm", "pull", c.Name, "--repo", r.URL}
		if strings.HasPrefix(r.URL, "oci://") {
			pull = []string{"helm", "pull", strings.TrimSuffix(r.URL, "/") + "/" + c.Name}
		}
		if c.Version != "" {
			pull = append(pull, "--version", c.Version)
		}
		commands = append(commands, plain.Command(pull...))
	}
	return commands
}

// resolve adds the images that helm template shows for the chart.
func (c chartWanted) resolve(ctx context.Context, s *Set) error {
	if c.Path == "" {
		return errors.New("path is missing: name the directory or the archive of the chart")
	}
	var m manifests
	if err := m.lookAt(c.ImagePaths); err != nil {
		return err
	}
	r, err := chart.Render(ctx, chart.Request{
		Path: c.Path, ValuesFiles: c.ValuesFiles, Values: c.Values, KubeVersion: c.KubeVersion, APIVersions: c.APIVersions,
	})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(r.Manifests)) {
		if err := m.read([]byte(r.Manifests[name])); err != nil {
			return fmt.Errorf("output of %s: %w", name, err)
		}
	}
	for _, note := range slices.Concat(m.notes, m.unusedPaths(), unrendered(r.Annotations, m.images)) {
		s.note("chart %s: %s", c.Name, note)
	}
	if len(m.images) == 0 {
		s.note("chart %s: helm template shows no image with these values", c.Name)
	}
	s.note("chart %s: the chart itself; carry it beside the bundle", c.Name)
	return s.add(c.Platforms, m.images...)
}

// unrendered returns a note for each image that a chart lists for Artifact Hub, if no rendered image is of its
// repository. Such an image belongs to an option that is off, or an operator starts it.
func unrendered(annotations map[string]string, images []string) (notes []string) {
	var listed []struct{ Image string }
	if text := []byte(annotations["artifacthub.io/images"]); plain.CheckYAML(text) != nil ||
		yaml.Unmarshal(text, &listed) != nil {
		return nil // Helm does not read the list
	}
	rendered := map[string]bool{}
	for _, image := range images {
		n, _ := parseName(image) // the name is valid
		rendered[n.repository] = true
	}
	for _, l := range listed {
		if n, err := parseName(qualifiedName(l.Image)); err == nil && !rendered[n.repository] {
			notes = append(notes, fmt.Sprintf("%.300s, which only Chart.yaml lists; if you need it, name it in "+
				"additionalImages", l.Image))
		}
	}
	return notes
}
