package imageset

import (
	"cmp"
	"fmt"
	"strings"
)

// fluxObjects has the objects of Flux. They refer to each other in any order, so they are joined after the last
// document.
type fluxObjects struct {
	sources  map[string][]fluxSource // by KIND/NAME
	releases []fluxRelease
}

// A fluxSource is a HelmRepository, an OCIRepository or a HelmChart.
type fluxSource struct {
	namespace string
	chart     fluxRelease // of a HelmChart
	url       string
	version   string // of an OCIRepository
}

// A fluxRelease is a chart whose repository is not known yet.
type fluxRelease struct {
	namedChart
	version   any
	source    string // KIND/NAME
	namespace string // of the source
}

func (ic *imageCollector) fluxObject(o map[string]any) {
	kind, spec, namespace := field(o, "kind"), o["spec"], field(o["metadata"], "namespace")
	source := fluxSource{namespace: namespace, url: field(spec, "url")}
	switch kind {
	case "HelmRelease":
		r := ic.fluxChart(dig(spec, "chart", "spec"), "sourceRef", namespace)
		if dig(spec, "chartRef") != nil {
			r = ic.fluxChart(spec, "chartRef", namespace)
		}
		r.Name = cmp.Or(r.Name, field(o["metadata"], "name"))
		r.addValues(spec, "values")
		r.skipValues(spec, "valuesFrom", "postRenderers")
		ic.flux.releases = append(ic.flux.releases, r)
	case "HelmChart":
		source.chart = ic.fluxChart(spec, "sourceRef", namespace)
		ic.flux.releases = append(ic.flux.releases, source.chart)
	case "OCIRepository":
		ref := dig(spec, "ref")
		source.version = cmp.Or(field(ref, "semver"), field(ref, "tag"), "latest")
		if pin := field(ref, "digest"); pin != "" {
			source.version = field(ref, "tag") + "@" + pin
		}
	case "GitRepository":
		ic.noteGit()
	}
	if ic.flux.sources == nil {
		ic.flux.sources = map[string][]fluxSource{}
	}
	key := kind + "/" + field(o["metadata"], "name")
	ic.flux.sources[key] = append(ic.flux.sources[key], source)
}

// fluxChart reads a mapping that names its source under the key ref.
func (ic *imageCollector) fluxChart(spec any, ref, namespace string) fluxRelease {
	to := dig(spec, ref)
	r := fluxRelease{
		version: dig(spec, "version"), source: field(to, "kind") + "/" + field(to, "name"),
		namespace: cmp.Or(field(to, "namespace"), namespace),
	}
	r.by, r.Name = ic.object, field(spec, "chart")
	r.skipValues(spec, "valuesFile", "valuesFiles")
	return r
}

// allCharts returns the charts of all documents.
func (ic *imageCollector) allCharts() []namedChart {
	all := ic.charts
	for _, r := range ic.flux.releases {
		c := ic.flux.locate(r)
		c.by, c.Values, c.unread = r.by, r.Values, r.unread
		all = append(all, c)
	}
	return all
}

// locate returns the repository, the name and the version of a release's chart.
func (f fluxObjects) locate(r fluxRelease) namedChart {
	source, found := f.source(r)
	if found && strings.HasPrefix(r.source, "HelmChart/") {
		r = source.chart
		source, found = f.source(r)
	}
	switch kind, _, _ := strings.Cut(r.source, "/"); {
	case kind == "GitRepository", kind == "Bucket":
		return leftChart(r.Name, notInRepository)
	case !found:
		return leftChart(r.Name, fmt.Sprintf("its source %.300s is not among the manifests", r.source))
	case kind == "OCIRepository":
		return chartAt(source.url, "", source.version)
	}
	return chartAt(source.url, r.Name, r.version)
}

// source returns the source of a release. An object without a namespace may get any namespace when it is applied.
func (f fluxObjects) source(r fluxRelease) (source fluxSource, found bool) {
	for _, s := range f.sources[r.source] {
		if s.namespace == r.namespace {
			return s, true
		}
		if s.namespace == "" || r.namespace == "" {
			source, found = s, true
		}
	}
	return source, found
}
