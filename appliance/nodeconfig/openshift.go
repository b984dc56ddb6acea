package nodeconfig

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/oci/naming"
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

// A mirrorRule is a rule of an ImageDigestMirrorSet or ImageTagMirrorSet.
type mirrorRule struct {
	Source  string   `yaml:"source"`
	Mirrors []string `yaml:"mirrors"`
	Policy  string   `yaml:"mirrorSourcePolicy,omitempty"`
}

const otherSetsNote = "other mirror sets, such as those of oc-mirror, hide this registry where they name a longer " +
	"source. First load all images that the cluster needs, then apply these objects, and then delete the old sets, " +
	"which drains the nodes. To list them: oc get imagedigestmirrorsets,imagetagmirrorsets,imagecontentsourcepolicies"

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
			otherSetsNote,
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
	byDigest = slices.Concat(s.withOperatorPrefixes(s.rules()), byDigest, s.catalogRules())
	for _, o := range mirrorSets(byDigest, append(s.rules(), byTag...)) {
		docs = append(docs, encode(o))
	}
	catalogs, notes := s.catalogObjects()
	p.Notes = append(p.Notes, notes...)
	for _, o := range catalogs {
		docs = append(docs, encode(o))
	}
	p.Files = []File{{Content: bytes.Join(docs, []byte("---\n"))}}
	return p
}

// trustedCA returns the ConfigMap with the CA certificate for each endpoint.
func (s Site) trustedCA() object {
	o := newObject("v1", "ConfigMap", "openshift-config", "skerry-ca")
	o.Data = map[string]string{}
	for _, e := range s.Endpoints {
		if !e.Plain {
			o.Data[naming.CAKey(e.Host)] = string(s.CA)
		}
	}
	return o
}

func (s Site) rules() (all []mirrorRule) {
	for _, u := range s.Upstreams {
		rule := s.rule(u.Registry, u.Name)
		if u.closed() {
			rule.Policy = "NeverContactSource"
		}
		all = append(all, rule)
	}
	slices.SortFunc(all, func(a, b mirrorRule) int { return cmp.Compare(a.Source, b.Source) })
	return all
}

// withOperatorPrefixes adds the other places of operators to the digest rules for whole registries.
func (s Site) withOperatorPrefixes(rules []mirrorRule) []mirrorRule {
	for _, registry := range slices.Sorted(maps.Keys(s.OperatorPrefixes)) {
		prefixes := slices.Compact(slices.Sorted(slices.Values(s.OperatorPrefixes[registry])))
		more := s.rule(registry, prefixes...)
		at := slices.IndexFunc(rules, func(r mirrorRule) bool { return r.Source == registry })
		if at >= 0 {
			known := func(mirror string) bool { return slices.Contains(rules[at].Mirrors, mirror) }
			rules[at].Mirrors = append(rules[at].Mirrors, slices.DeleteFunc(more.Mirrors, known)...)
		} else if len(prefixes) > 0 && !s.Named {
			rules = append(rules, more)
		}
	}
	return rules
}
