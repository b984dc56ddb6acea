package imageset

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
)

// render renders the chart in q, and reads its manifests.
func (c chartSpec) render(ctx context.Context, q chart.Request) (*imageCollector, chart.Result, error) {
	m := new(imageCollector)
	if err := m.lookAt(c.ImagePaths); err != nil {
		return nil, chart.Result{}, err
	}
	r, err := chart.Render(ctx, q)
	if err != nil {
		return nil, r, err
	}

	for _, name := range slices.Sorted(maps.Keys(r.Manifests)) {
		m.template = name
		if err := m.read([]byte(r.Manifests[name])); err != nil {
			return nil, r, fmt.Errorf("output of %s: %w", name, err)
		}
	}
	return m, r, nil
}

// warnOfAssumptions renders the chart once more, for a cluster that differs in all assumptions. It warns if that
// cluster needs an image that is not in shown. A chart may reject such a cluster, so an error is ignored.
func (c chartSpec) warnOfAssumptions(
	ctx context.Context, s *Set, q chart.Request, a chart.Assumptions, shown []string,
) {
	if a.OtherKubeVersion == "" {
		return
	}

	q.KubeVersion, q.APIVersions = a.OtherKubeVersion, slices.Concat(q.APIVersions, a.AbsentAPIs)
	m, _, err := c.render(ctx, q)
	if err != nil {
		return
	}
	image := firstAbsent(withGuesses(m.images, m.guesses), shown)
	if image == "" {
		return
	}

	other, fields := a.OtherKubeVersion, "kubeVersion"
	if len(a.AbsentAPIs) > 0 {
		other += fmt.Sprintf(" with the APIs %.300s", strings.Join(a.AbsentAPIs, ", "))
		fields += " and apiVersions"
	}
	s.warn(fmt.Sprintf("chart %s: its images depend on the cluster; Skerry has assumed Kubernetes %s, but %s would need "+
		"%s; name the chart only in mirror.helm of an ImageSetConfiguration, with your cluster's %s",
		c.Name, a.KubeVersion, other, image, fields))
}

// warn records a guess about the far side that selects images.
func (s *Set) warn(message string) { s.Warnings = appendNew(s.Warnings, message) }

func appendNew(all []string, one string) []string {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
