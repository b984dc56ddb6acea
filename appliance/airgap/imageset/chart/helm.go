package chart

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	helm "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/engine"

	"skerry.dev/skerry/appliance/plain"
)

// render takes the steps of helm template. Helm's package action has them too, but brings kubectl and SQL along.
func (q Request) render(ctx context.Context) (Result, error) {
	c, p, err := q.load()
	if err != nil {
		return Result{}, err
	}
	if c.Metadata.Type == "library" { // it has only templates for other charts
		return Result{Package: p}, nil
	}
	if err := q.check(c); err != nil {
		return Result{}, err
	}
	values, err := q.renderValues(c)
	if err != nil {
		return Result{}, err
	}
	files, err := engine.Engine{}.RenderWithContext(ctx, c, values) // the zero value asks neither a cluster nor DNS
	if err != nil {
		return Result{}, fmt.Errorf("%.1500w; if the chart needs a value, set it under values in mirror.helm", err)
	}
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasSuffix(name, "NOTES.txt") })
	left := renderedBytesMax
	for _, text := range files {
		if left -= len(text); left < 0 {
			return Result{}, fmt.Errorf("its manifests are over the limit of %s", plain.Bytes(renderedBytesMax))
		}
	}
	return Result{Package: p, Assumptions: q.assumptions(c), Manifests: files, Annotations: c.Metadata.Annotations}, nil
}

// check returns an error if Helm would not install the chart.
func (q Request) check(c *helm.Chart) error {
	for _, d := range c.Metadata.Dependencies {
		if !slices.ContainsFunc(c.Dependencies(), func(sub *helm.Chart) bool { return sub.Name() == d.Name }) {
			return fmt.Errorf("its subchart %s is missing: run %s", d.Name,
				plain.Command("helm", "dependency", "build", q.Path))
		}
	}
	return nil
}

// renderValues returns all that the templates can read. It removes the subcharts from c that the values turn off.
func (q Request) renderValues(c *helm.Chart) (common.Values, error) {
	cluster := common.DefaultCapabilities.Copy()
	cluster.APIVersions = slices.Concat(cluster.APIVersions, q.APIVersions)
	version, err := common.ParseKubeVersion(cmp.Or(q.KubeVersion, assumedVersion))
	if err != nil {
		return nil, fmt.Errorf("kubeVersion %q: expected a version of Kubernetes, such as 1.34.0", q.KubeVersion)
	}
	cluster.KubeVersion = *version
	if want, is := c.Metadata.KubeVersion, cluster.KubeVersion.String(); want != "" &&
		!chartutil.IsCompatibleRange(want, is) {
		return nil, fmt.Errorf("it is for Kubernetes %s, not for %s: set kubeVersion in mirror.helm", want, is)
	}
	given := map[string]any{}
	for _, name := range q.ValuesFiles {
		text, err := plain.ReadFile(name)
		if err != nil {
			return nil, err
		}
		values, err := loader.LoadValues(bytes.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		given = loader.MergeMaps(given, values)
	}
	given = loader.MergeMaps(given, q.Values)
	if err := chartutil.ProcessDependencies(c, given); err != nil {
		return nil, err
	}
	release := common.ReleaseOptions{Name: "release-name", Namespace: "default", Revision: 1, IsInstall: true}
	const skipSchema = true // a schema can make Helm read any URL or file
	return util.ToRenderValuesWithSchemaValidation(c, given, release, cluster, skipSchema)
}
