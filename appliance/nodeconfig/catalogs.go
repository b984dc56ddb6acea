package nodeconfig

import (
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

const defaultSourcesNote = "turn off the default catalogs of a disconnected cluster, because one failing source " +
	"blocks all subscriptions: oc patch operatorhub cluster --type merge " +
	`-p '{"spec":{"disableAllDefaultSources":true}}'`

// The command patches only the catalogs that exist, because newer versions of OLM have no marketplace.
const defaultClusterCatalogsNote = "also turn off the default ClusterCatalogs, because OLM v1 resolves nothing while " +
	"one is unreachable: oc patch clustercatalog $(oc get clustercatalog openshift-redhat-operators " +
	"openshift-certified-operators openshift-community-operators openshift-redhat-marketplace " +
	"--ignore-not-found -o jsonpath='{.items[*].metadata.name}') --type merge " +
	`-p '{"spec":{"availabilityMode":"Unavailable"}}'`

// firstPriority is the priority of the first ClusterCatalog. Those of OpenShift and oc-mirror have at most 0.
const firstPriority = 1000

var (
	// oldCatalogTag matches the catalogs for OpenShift 4.0 to 4.17, which have no ClusterCatalogs.
	oldCatalogTag = lazy.Regexp(`:v?4\.(\d|1[0-7])(\D|$)`)
	// defaultCatalog matches the images of OpenShift's default sources, with or without their host.
	defaultCatalog = lazy.Regexp(`(?:^|/)(redhat/(?:(?:redhat|certified|community)-operator|` +
		`redhat-marketplace)-index):`)
)

// catalogObjects returns the objects that give a cluster the catalogs of the site, and notes about them.
func (s Site) catalogObjects() (objects []object, notes []string) {
	if len(s.Catalogs) == 0 {
		return nil, nil
	}
	host := s.Endpoints[0].Host
	catalogs, notes := s.namedCatalogs()
	var clusterCatalogs []object
	var ranking []string
	for _, c := range catalogs {
		if slices.Contains(s.ClusterCatalogs, c.image) && !oldCatalogTag().MatchString(c.image) {
			clusterCatalogs = append(clusterCatalogs, clusterCatalog(c.name, host, c.image, firstPriority-len(ranking)))
			ranking = append(ranking, c.name+" ("+c.image+")")
		}
	}
	slices.SortFunc(catalogs, func(a, b namedCatalog) int { return strings.Compare(a.image, b.image) })
	for _, c := range catalogs {
		extractDir := s.ExtractDirs[c.image]
		objects = append(objects, catalogSource(c.name, host, c.image, extractDir))
		if extractDir != "" {
			notes = append(notes, "the CatalogSource "+c.name+" has extractContent, because its image runs no opm: "+
				"if an older cluster rejects that field or demands cacheDir, build the catalog on an image with opm")
		}
	}
	notes = append(notes, defaultSourcesNote)
	if len(ranking) > 0 {
		notes = append(notes, defaultClusterCatalogsNote,
			"OpenShift before 4.18 has no kind ClusterCatalog: add --no-cluster-catalogs for it")
	}
	if len(ranking) > 1 {
		notes = append(notes, "OLM v1 takes a package from the first of these catalogs that has it, even if a later one "+
			"has an update. If no cluster needs a catalog any more, delete its objects, and then its image with skerry rm. "+
			"Otherwise this command prints the objects again. The catalogs are: "+strings.Join(ranking, ", "))
	}
	return append(objects, clusterCatalogs...), notes
}

// catalogSource returns the object that makes the Operator Lifecycle Manager read a catalog from this registry. The
// manager polls a tag as often as it polls its default catalogs.
func catalogSource(name, host, image, extractDir string) object {
	pod := map[string]any{"securityContextConfig": "restricted"}
	if extractDir != "" {
		// There is no cacheDir, because the image's cache can be absent, or describe the catalog before it was filtered.
		pod["extractContent"] = map[string]string{"catalogDir": extractDir}
	}

	spec := map[string]any{
		"sourceType":    "grpc",
		"image":         host + "/" + image,
		"displayName":   strings.Replace(path.Base(image), ":", " ", 1),
		"grpcPodConfig": pod,
	}
	if !strings.Contains(image, "@") {
		spec["updateStrategy"] = map[string]any{"registryPoll": map[string]string{"interval": "10m"}}
	}
	o := newObject("operators.coreos.com/v1alpha1", "CatalogSource", "openshift-marketplace", name)
	o.Spec = spec
	return o
}

// clusterCatalog returns the object that version 1 of the Operator Lifecycle Manager reads instead of a CatalogSource.
// That version rejects a choice between catalogs of equal priority.
func clusterCatalog(name, host, image string, priority int) object {
	source := map[string]any{"ref": host + "/" + image}
	if !strings.Contains(image, "@") { // the API server rejects an interval for a digest
		source["pollIntervalMinutes"] = 10
	}
	o := newObject("olm.operatorframework.io/v1", "ClusterCatalog", "", name)
	o.Spec = map[string]any{"priority": priority, "source": map[string]any{"type": "Image", "image": source}}
	return o
}

// catalogRules returns digest rules that keep OpenShift's default sources away from filtered catalogs, on which they
// crash. A runtime uses only the longest source that matches, so such a rule hides the tag mirror of the registry.
func (s Site) catalogRules() (digests []mirrorRule) {
	var sources []string
	for _, image := range s.FilteredCatalogs {
		if match := defaultCatalog().FindStringSubmatch(image); match != nil {
			sources = append(sources, "registry.redhat.io/"+match[1])
		}
	}
	slices.Sort(sources)
	for _, source := range slices.Compact(sources) {
		if below := s.below(source); len(below) > 0 {
			digests = append(digests, s.rule(source, below...))
		}
	}
	return digests
}
