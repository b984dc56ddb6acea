package imageset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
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
		if err := m.read([]byte(r.Manifests[name])); err != nil {
			return nil, r, fmt.Errorf("output of %s: %w", name, err)
		}
	}
	return m, r, nil
}

// warnOfAssumptions renders the chart for other clusters than the assumed one. It warns if they need images that are
// not in shown. A chart may reject such a cluster, so errors are ignored.
func (c chartSpec) warnOfAssumptions(
	ctx context.Context, s *Set, q chart.Request, a chart.Assumptions, shown []string,
) {
	const remedy = "name the chart only in mirror.helm of an ImageSetConfiguration, with your cluster's"
	further := func(q chart.Request) (string, error) {
		m, _, err := c.render(ctx, q)
		if err != nil {
			return "", err
		}
		return firstAbsent(withGuesses(m.images, m.guesses), shown), nil
	}

	for _, version := range a.OtherKubeVersions {
		other := q
		other.KubeVersion = version
		image, err := further(other)
		if image != "" {
			s.warn(fmt.Sprintf("chart %s: its images depend on the version of Kubernetes; Skerry has assumed %s, but %s "+
				"would need %s; %s kubeVersion", c.Name, a.KubeVersion, version, image, remedy))
		}
		if err == nil || errors.Is(err, plain.ErrLimit) {
			break
		}
	}

	if len(a.AbsentAPIs) > 0 {
		q.APIVersions = a.AbsentAPIs
		if image, _ := further(q); image != "" {
			s.warn(fmt.Sprintf("chart %s: a cluster with the APIs %.300s would need %s; %s apiVersions",
				c.Name, a.AbsentAPIs, image, remedy))
		}
	}
}

// warn records a guess about the far side that selects images.
func (s *Set) warn(message string) { s.Warnings = appendNew(s.Warnings, message) }

func appendNew(all []string, one string) []string {
	if slices.Contains(all, one) {
		return all
	}
	return append(all, one)
}
