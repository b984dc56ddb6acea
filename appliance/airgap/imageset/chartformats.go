package imageset

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// This file finds the charts in the formats of deployment tools. chartflux.go has Flux.

// findCharts adds the charts that an object names. It must run before walk, which removes fields.
func (ic *imageCollector) findCharts(o map[string]any) {
	group, _, _ := strings.Cut(ic.apiVersion, "/")
	kind, spec := field(o, "kind"), o["spec"]
	before := len(ic.charts)
	switch {
	case strings.HasSuffix(group, ".toolkit.fluxcd.io"):
		ic.fluxObject(o)
		return
	case strings.HasSuffix(group, ".hauler.cattle.io"):
		ic.haulerCharts(spec)
	case group == "argoproj.io" && kind == "Application":
		ic.argoCharts(spec)
	case group == "argoproj.io" && kind == "ApplicationSet":
		ic.noteUnknown(spec, argoSetFields)
		ic.argoCharts(dig(spec, "template", "spec"))
		ic.otherCharts(dig(spec, "generators"), "a generator names it")
		return
	case group == "helm.cattle.io" && kind == "HelmChart":
		ic.addHelmChart(k3sChart(spec))
	case group == "helm.cattle.io" && kind == "HelmChartConfig":
		ic.note("images that only these values select; give the values to the chart in mirror.helm")
		return
	case group == "fleet.cattle.io" && kind == "GitRepo":
		ic.noteGit()
	case group == "fleet.cattle.io":
		ic.fleetChart(spec)
	case group == "builtin" && kind == "HelmChartInflationGenerator":
		c := chartAt(field(o, "repo"), field(o, "name"), o["version"])
		c.addValues(o, "valuesInline")
		c.addUnknown(o, inflationFields)
		ic.addHelmChart(c)
	case isZarf(o):
		ic.zarfCharts(o)
	case kind == "":
		ic.fleetChart(o)
		ic.helmfileCharts(o)
		if o["releases"] != nil { // they may all be uninstalled
			ic.noteUnknown(o, helmfileFields)
			return
		}
	}
	if len(ic.charts) == before && ic.apiVersion != "v1" { // the data of a ConfigMap may have any keys
		ic.otherCharts(o, "Skerry cannot read this way to name a chart")
	}
}

// isToolFile reports whether a document is one of Zarf, Fleet, helmfile or kustomize. These need no apiVersion.
func isToolFile(doc any) bool {
	if field(doc, "kind") != "" {
		return isZarf(doc)
	}
	namesChart := func(release any) bool { return field(release, "chart") != "" }
	return hasFleetChart(doc) || slices.ContainsFunc(items(doc, "releases"), namesChart) ||
		items(doc, "helmfiles") != nil || items(doc, "helmCharts") != nil
}

func hasFleetChart(spec any) bool {
	options := dig(spec, "helm")
	return field(options, "chart") != "" || field(options, "repo") != ""
}

func isZarf(doc any) bool { return strings.HasPrefix(field(doc, "kind"), "Zarf") }

func (ic *imageCollector) addChart(c namedChart) {
	c.by = ic.object
	ic.charts = append(ic.charts, c)
}

// addHelmChart adds the chart of a tool that leaves the download to Helm.
func (ic *imageCollector) addHelmChart(c namedChart) {
	c.client = byHelm
	ic.addChart(c)
}

// noteGit records that the object deploys the content of a Git repository.
func (ic *imageCollector) noteGit() {
	ic.note("the images and charts in its Git repository, unless their files are given here")
}

func (ic *imageCollector) haulerCharts(spec any) {
	for _, entry := range items(spec, "charts") {
		c := chartAt(field(entry, "repoURL"), field(entry, "name"), dig(entry, "version"))
		c.addUnknown(entry, haulerChartFields)
		ic.addHelmChart(c)
	}
}

// argoCharts reads the spec of an Application of Argo CD.
func (ic *imageCollector) argoCharts(spec any) {
	ic.noteUnknown(spec, argoFields)
	sources := items(spec, "sources")
	if len(sources) == 0 { // otherwise Argo CD ignores source
		sources = []any{dig(spec, "source"), dig(spec, "sourceHydrator", "drySource")}
	}
	for _, source := range sources {
		ic.noteUnknown(source, argoSourceFields)
		url, name, dir := field(source, "repoURL"), field(source, "chart"), field(source, "path")
		switch {
		case name != "" || strings.HasPrefix(url, "oci://"):
			ic.addChart(argoChart(source))
		case dir != "" && (dig(source, "helm") != nil || chartPath().MatchString(dir)):
			ic.addChart(leftChart(dir, "it is in Git"))
		case dir != "" || url != "" && field(source, "ref") == "": // a source with only ref has files of values
			ic.noteGit()
		}
	}
}

// chartPath matches a path in Git that is probably the directory of a chart.
var chartPath = lazy.Regexp(`(?i)chart|helm`)

func argoChart(source any) namedChart {
	url, name := field(source, "repoURL"), field(source, "chart")
	switch {
	case strings.HasPrefix(url, "oci://") && (name == "" || strings.HasSuffix(url, "/"+name)): // url has the name
		name = ""
	case !strings.Contains(url, "://"):
		url = "oci://" + url
	}
	c := chartAt(url, name, dig(source, "targetRevision"))
	if strings.HasPrefix(c.Version, "sha256:") {
		c.Version = "@" + c.Version
	}
	options := dig(source, "helm")
	if dig(options, "valuesObject") == nil {
		c.addValues(options, "values")
	}
	c.addValues(options, "valuesObject")
	c.addSettings(options, "parameters")
	c.addUnknown(options, argoHelmFields)
	c.KubeVersion = field(options, "kubeVersion")
	return c
}

// k3sChart reads the spec of a HelmChart of k3s or RKE2.
func k3sChart(spec any) namedChart {
	if field(spec, "chartContent") != "" {
		return leftChart(cmp.Or(field(spec, "chart"), "in chartContent"), notInRepository)
	}
	name := field(spec, "chart")
	if alias, rest, is := strings.Cut(name, "/"); is && !strings.HasSuffix(alias, ":") { // as in stable/app
		name = rest
	}
	c := chartAt(field(spec, "repo"), name, dig(spec, "version"))
	c.addValues(spec, "valuesContent")
	c.addValues(spec, "values")
	c.addSettings(spec, "set")
	c.addUnknown(spec, k3sFields)
	return c
}

// fleetChart reads a fleet.yaml, or the spec of a HelmOp or a Bundle.
func (ic *imageCollector) fleetChart(spec any) {
	if !hasFleetChart(spec) {
		if items(spec, "resources") != nil && ic.apiVersion != "" { // the manifests of a Bundle
			ic.noteUnknown(spec, fleetFields)
		}
		return
	}
	options := dig(spec, "helm")
	targets := slices.Concat(items(spec, "targetCustomizations"), items(spec, "targets"))
	for _, target := range append([]any{spec}, targets...) { // a target may change the chart and its values
		ic.noteUnknown(target, fleetFields)
		own := dig(target, "helm")
		if own == nil {
			continue
		}
		setting := func(key string) string { return cmp.Or(field(own, key), field(options, key)) }
		version := dig(own, "version")
		if version == nil {
			version = dig(options, "version")
		}
		c := chartAt(setting("repo"), setting("chart"), version)
		for _, from := range []any{options, own} {
			c.addValues(from, "values")
			c.addUnknown(from, fleetHelmFields)
		}
		if strings.HasPrefix(ic.object, "HelmOp") { // it resolves ranges itself
			ic.addChart(c)
		} else {
			ic.addHelmChart(c)
		}
	}
}

// helmfileCharts reads a document of a helmfile. Its repositories also count for the later documents.
func (ic *imageCollector) helmfileCharts(o any) {
	for _, r := range items(o, "repositories") {
		url := field(r, "url")
		if dig(r, "oci") == true && !strings.Contains(url, "://") {
			url = "oci://" + url
		}
		ic.aliases[field(r, "name")] = url
	}
	if items(o, "helmfiles") != nil {
		ic.addChart(leftChart("under helmfiles", "another helmfile names it"))
	}
	for _, release := range items(o, "releases") {
		if dig(release, "installed") == false {
			continue
		}
		url, name := "", cmp.Or(field(release, "chart"), field(release, "name"))
		if alias, rest, is := strings.Cut(name, "/"); is && ic.aliases[alias] != "" {
			url, name = ic.aliases[alias], rest
		}
		c := chartAt(url, name, dig(release, "version"))
		for _, values := range items(release, "values") {
			if _, isFile := values.(string); isFile || !c.merge(values) {
				c.unread = append(c.unread, "values")
			}
		}
		c.addSettings(release, "set")
		c.addUnknown(release, helmfileReleaseFields)
		ic.addHelmChart(c)
	}
}

func (ic *imageCollector) zarfCharts(o any) {
	for _, component := range items(o, "components") {
		ic.noteUnknown(component, zarfComponentFields)
		if dig(component, "import") != nil || dig(component, "manifests") != nil {
			ic.note("the imports and manifests of its component " + field(component, "name"))
		}
		for _, entry := range items(component, "charts") {
			url, name := field(entry, "url"), cmp.Or(field(entry, "repoName"), field(entry, "name"))
			switch {
			case strings.HasPrefix(url, "oci://"):
				name = ""
			case field(entry, "gitPath") != "" || strings.Contains(url+"@", ".git@"):
				url = ""
			}
			c := chartAt(url, name, dig(entry, "version"))
			c.addUnknown(entry, zarfChartFields)
			ic.addHelmChart(c)
		}
	}
}

var (
	// chartKey matches the fields in which other tools name charts.
	chartKey = lazy.Regexp(`(?i)^(helm|remote)?_?chart(s|_?(name|path|ref|url|content))?$`)
	// labelsKey matches the fields with labels, among which chart is common.
	labelsKey = lazy.Regexp(`(?i)label|selector|annotation|metadata|^status$`)
)

// otherCharts adds the charts in a value of an unknown format, as left out.
func (ic *imageCollector) otherCharts(value any, obstacle string) {
	for _, name := range distinct(chartNames("", value)) {
		ic.addChart(leftChart(name, obstacle))
	}
}

// chartNames returns what may be the names of charts in the value of a key.
func chartNames(key string, value any) (names []string) {
	switch v := value.(type) {
	case string:
		if v != "" && chartKey().MatchString(key) {
			names = []string{v}
		}
	case []any:
		for _, item := range v {
			names = append(names, chartNames(key, item)...)
		}
	case map[string]any:
		for _, inner := range slices.Sorted(maps.Keys(v)) {
			if !labelsKey().MatchString(inner) {
				names = append(names, chartNames(inner, v[inner])...)
			}
		}
		if names == nil {
			names = chartNames(key, cmp.Or(field(v, "name"), field(v, "url"), field(v, "repository"), field(v, "path")))
		}
	}
	return names
}
