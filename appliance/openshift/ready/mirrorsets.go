package ready

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/kube/resource"
)

// A mirrorSet is an ImageDigestMirrorSet, an ImageTagMirrorSet or an ImageContentSourcePolicy of the cluster.
type mirrorSet struct {
	name  string // as KIND/NAME
	rules resource.Mirrors
}

func readMirrorSets(docs [][]byte) (all []mirrorSet, err error) {
	for _, doc := range docs {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
		}
		if err := json.Unmarshal(doc, &o); err != nil {
			return nil, fmt.Errorf("read mirror set: %w", err)
		}
		set := mirrorSet{name: strings.ToLower(o.Kind) + "/" + o.Metadata.Name}
		if set.rules, err = resource.ReadMirrors(doc); err != nil {
			return nil, err
		}
		all = append(all, set)
	}
	return all, nil
}

// rulesFor returns the rules that a machine uses for a repository, and the names of their sets. These are the rules
// with the longest source, whether they are for tags or for digests.
func (c *cluster) rulesFor(repository string) (rules resource.Mirrors, sets []string) {
	longest := 0
	for _, set := range c.mirrorSets {
		for _, rule := range set.rules {
			hasMirror := !slices.Equal(resource.Mirrors{rule}.Of(repository, false), []string{repository})
			if !hasMirror || len(rule.Source) < longest {
				continue
			}
			if len(rule.Source) > longest {
				longest, rules, sets = len(rule.Source), nil, nil
			}
			rules, sets = append(rules, rule), appendUnique(sets, set.name)
		}
	}
	return rules, sets
}

// hidingSets returns the sets whose rules for an image hide a rule of another set that leads to this registry.
func (k *readinessCheck) hidingSets(i image) []string {
	_, used := k.cluster.rulesFor(i.repository())
	if slices.ContainsFunc(used, func(name string) bool { return strings.HasSuffix(name, "/skerry") }) {
		return nil // node-config has written the rule
	}
	leadsHere := func(place string) bool {
		host, _, _ := strings.Cut(place, "/")
		return k.Ours(host)
	}
	for _, set := range k.cluster.mirrorSets {
		if !slices.Contains(used, set.name) && slices.ContainsFunc(set.rules.Of(i.repository(), i.digest == ""), leadsHere) {
			return used
		}
	}
	return nil
}
