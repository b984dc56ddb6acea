package nodeconfig

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

const defaultSourcesNote = "turn off the default catalogs of a disconnected cluster, because one failing source " +
	"blocks all subscriptions: oc patch operatorhub cluster --type merge " +
	`-p '{"spec":{"disableAllDefaultSources":true}}'`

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
	names, notes := catalogNames(s.Catalogs)
	for _, image := range slices.Sorted(slices.Values(s.Catalogs)) {
		objects = append(objects, catalogSource(names[image], host, image))
	}
	for _, image := range slices.Sorted(slices.Values(s.ClusterCatalogs)) {
		if !oldCatalogTag().MatchString(image) {
			objects = append(objects, clusterCatalog(names[image], host, image))
		}
	}
	if len(objects) > len(s.Catalogs) {
		notes = append(notes, "OpenShift before 4.18 has no kind ClusterCatalog: add --no-cluster-catalogs for it")
	}
	return objects, append(notes, defaultSourcesNote)
}

// catalogNames returns a unique object name for each image. Subscriptions refer to these names, so a name gets a hash
// only if it is invalid for a Service, or if an earlier catalog has it.
func catalogNames(images []string) (names map[string]string, notes []string) {
	const nameMax, hashBytes = 63, 4
	dashes := strings.NewReplacer("_", "-", ".", "-", ":", "-", "@", "-")
	names = map[string]string{}
	owners := map[string]string{}
	for _, image := range images {
		name := "skerry-" + strings.ToLower(dashes.Replace(path.Base(image)))
		owner := owners[name]
		if owner != "" || len(name) > nameMax || strings.HasSuffix(name, "-") {
			sum := sha256.Sum256([]byte(image))
			name = fmt.Sprintf("%.*s-%x", nameMax-1-2*hashBytes, name, sum[:hashBytes])
		}
		if owner != "" {
			notes = append(notes, fmt.Sprintf("the source for %s is %s, because %s has the name %s: check spec.source of "+
				"your subscriptions", image, name, owner, names[owner]))
		}
		names[image] = name
		owners[name] = image
	}
	return names, notes
}

// catalogSource returns the object that makes the Operator Lifecycle Manager read a catalog from this registry. The
// manager polls a tag as often as it polls its default catalogs.
func catalogSource(name, host, image string) object {
	spec := map[string]any{
		"sourceType":    "grpc",
		"image":         host + "/" + image,
		"displayName":   strings.Replace(path.Base(image), ":", " ", 1),
		"grpcPodConfig": map[string]string{"securityContextConfig": "restricted"},
	}
	if !strings.Contains(image, "@") {
		spec["updateStrategy"] = map[string]any{"registryPoll": map[string]string{"interval": "10m"}}
	}
	o := newObject("operators.coreos.com/v1alpha1", "CatalogSource", "openshift-marketplace", name)
	o.Spec = spec
	return o
}

// clusterCatalog returns the object that version 1 of the Operator Lifecycle Manager reads instead of a CatalogSource.
func clusterCatalog(name, host, image string) object {
	source := map[string]any{"ref": host + "/" + image}
	if !strings.Contains(image, "@") { // the API server rejects an interval for a digest
		source["pollIntervalMinutes"] = 10
	}
	o := newObject("olm.operatorframework.io/v1", "ClusterCatalog", "", name)
	o.Spec = map[string]any{"source": map[string]any{"type": "Image", "image": source}}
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
