package nodeconfig

import (
	"bytes"
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// An object is a Kubernetes API object.
type object struct {
	APIVersion string `yaml:"apiVersion"`
	Kind       string `yaml:"kind"`
	Metadata   struct {
		Name      string            `yaml:"name"`
		Namespace string            `yaml:"namespace,omitempty"`
		Labels    map[string]string `yaml:"labels,omitempty"`
	} `yaml:"metadata"`
	Data       map[string]string `yaml:"data,omitempty"`
	BinaryData map[string]string `yaml:"binaryData,omitempty"`
	Spec       any               `yaml:"spec,omitempty"`
}

func newObject(apiVersion, kind, namespace, name string) object {
	o := object{APIVersion: apiVersion, Kind: kind}
	o.Metadata.Namespace = namespace
	o.Metadata.Name = name
	return o
}

// A mirrored is a rule of an ImageDigestMirrorSet or ImageTagMirrorSet.
type mirrored struct {
	Source  string   `yaml:"source"`
	Mirrors []string `yaml:"mirrors"`
	Policy  string   `yaml:"mirrorSourcePolicy,omitempty"`
}

// openshift returns the plan for an OpenShift cluster, which consists of API objects. Any change of the mirrors may
// drain all nodes, so the same site must always give the same bytes. Zones are ignored, because the objects apply to
// the nodes of all zones.
func (s Site) openshift() Plan {
	s.Endpoints = Near("", s.Endpoints)
	var docs [][]byte
	p := Plan{
		Runtime: OpenShift,
		Notes: []string{
			"without the ImageTagMirrorSet, images are pulled through the registry by digest only, and nothing is drained",
			"credentials are in the cluster's pull secret: secret/pull-secret in openshift-config",
		},
	}
	if s.CA != nil {
		docs = append(docs, encode(s.trustedCA()))
		p.Notes = append(p.Notes, "image.config.openshift.io/cluster has to name the ConfigMap, without a drain: spec."+
			"additionalTrustedCA.name: skerry-ca. If it names another, add the keys to that one instead")
	}
	trusted, notes := s.updates()
	p.Notes = append(p.Notes, notes...)
	for _, o := range append(trusted, s.signatureMaps()...) {
		docs = append(docs, encode(o))
	}
	byDigest, byTag := s.releaseRules()
	if rules := append(s.rules(), byDigest...); len(rules) > 0 {
		digests := newObject("config.openshift.io/v1", "ImageDigestMirrorSet", "", "skerry")
		digests.Spec = map[string][]mirrored{"imageDigestMirrors": rules}
		docs = append(docs, encode(digests))
	}
	if rules := append(s.rules(), byTag...); len(rules) > 0 {
		tags := newObject("config.openshift.io/v1", "ImageTagMirrorSet", "", "skerry")
		tags.Spec = map[string][]mirrored{"imageTagMirrors": rules}
		docs = append(docs, encode(tags))
	}
	for _, image := range s.Catalogs {
		docs = append(docs, encode(catalog(s.Endpoints[0].Host, image)))
	}
	if images := slices.DeleteFunc(slices.Clone(s.ClusterCatalogs), beforeClusterCatalogs); len(images) > 0 {
		for _, image := range images {
			docs = append(docs, encode(clusterCatalog(s.Endpoints[0].Host, image)))
		}
		p.Notes = append(p.Notes, "OpenShift before 4.18 has no kind ClusterCatalog: add --no-cluster-catalogs for it")
	}
	p.Files = []File{{Content: bytes.Join(docs, []byte("---\n"))}}
	return p
}

// trustedCA returns the ConfigMap with the CA certificate for each endpoint. OpenShift wants the keys as host..port.
func (s Site) trustedCA() object {
	o := newObject("v1", "ConfigMap", "openshift-config", "skerry-ca")
	o.Data = map[string]string{}
	for _, e := range s.Endpoints {
		if !e.Plain {
			o.Data[strings.Replace(e.Host, ":", "..", 1)] = string(s.CA)
		}
	}
	return o
}

func (s Site) rules() (all []mirrored) {
	for _, u := range s.Upstreams {
		rule := s.rule(u.Registry, u.Name)
		if u.Offline {
			rule.Policy = "NeverContactSource"
		}
		all = append(all, rule)
	}
	slices.SortFunc(all, func(a, b mirrored) int { return cmp.Compare(a.Source, b.Source) })
	return all
}

// catalog returns a CatalogSource that makes the Operator Lifecycle Manager read an operator catalog from this
// registry. The manager polls the tag as often as it polls its default catalogs.
func catalog(host, image string) object {
	name, tag, _ := strings.Cut(path.Base(image), ":")
	o := newObject("operators.coreos.com/v1alpha1", "CatalogSource", "openshift-marketplace",
		"skerry-"+strings.ToLower(strings.NewReplacer("_", "-", ".", "-").Replace(name+"-"+tag)))
	o.Spec = map[string]any{
		"sourceType":     "grpc",
		"image":          host + "/" + image,
		"displayName":    name + " " + tag,
		"grpcPodConfig":  map[string]string{"securityContextConfig": "restricted"},
		"updateStrategy": map[string]any{"registryPoll": map[string]string{"interval": "10m"}},
	}
	return o
}

// clusterCatalog returns the ClusterCatalog that version 1 of the Operator Lifecycle Manager reads instead of a
// CatalogSource.
func clusterCatalog(host, image string) object {
	o := newObject("olm.operatorframework.io/v1", "ClusterCatalog", "", catalog(host, image).Metadata.Name)
	o.Spec = map[string]any{"source": map[string]any{
		"type":  "Image",
		"image": map[string]any{"ref": host + "/" + image, "pollIntervalMinutes": 10},
	}}
	return o
}

// oldCatalogTag matches the catalogs for OpenShift 4.0 to 4.17.
var oldCatalogTag = regexp.MustCompile(`:v?4\.(\d|1[0-7])(\D|$)`)

// beforeClusterCatalogs reports whether the tag of a catalog names a version of OpenShift without ClusterCatalogs.
func beforeClusterCatalogs(image string) bool { return oldCatalogTag.MatchString(image) }
