package resource

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	configv1 "github.com/openshift/api/config/v1"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// DigestMirrorKind is the name of the kind ImageDigestMirrorSet.
const DigestMirrorKind = "ImageDigestMirrorSet"

func digestMirrorKind() Kind {
	return Kind{
		Name: DigestMirrorKind, Group: "config.openshift.io", Version: "v1",
		Plural: "imagedigestmirrorsets", Short: "imagedigestmirrorset", Alias: "idms", Many: true,
		funcs: kindFuncsOf(kindFuncs[*configv1.ImageDigestMirrorSet]{
			fields:   mirrorFields("spec.imageDigestMirrors[]."),
			validate: eachDigestMirror(validateMirrors), mistakes: eachDigestMirror(mirrorMistakes),
		}),
	}
}

// TagMirrorKind is the name of the kind ImageTagMirrorSet.
const TagMirrorKind = "ImageTagMirrorSet"

func tagMirrorKind() Kind {
	return Kind{
		Name: TagMirrorKind, Group: "config.openshift.io", Version: "v1",
		Plural: "imagetagmirrorsets", Short: "imagetagmirrorset", Alias: "itms", Many: true,
		funcs: kindFuncsOf(kindFuncs[*configv1.ImageTagMirrorSet]{
			fields:   mirrorFields("spec.imageTagMirrors[]."),
			validate: eachTagMirror(validateMirrors), mistakes: eachTagMirror(mirrorMistakes),
		}),
	}
}

func mirrorFields(prefix string) func() []Field {
	return func() []Field { return fields(Honoured, "", prefix, "source mirrors mirrorSourcePolicy") }
}

// A mirrorCheck reports the problems of one rule of a mirror set. The rules of both kinds have the same fields.
type mirrorCheck func(p *problems, path string, rule configv1.ImageDigestMirrors)

func eachDigestMirror(check mirrorCheck) func(*configv1.ImageDigestMirrorSet, *problems) {
	return func(o *configv1.ImageDigestMirrorSet, p *problems) {
		for i, rule := range o.Spec.ImageDigestMirrors {
			check(p, "spec.imageDigestMirrors["+itoa(i)+"]", rule)
		}
	}
}

func eachTagMirror(check mirrorCheck) func(*configv1.ImageTagMirrorSet, *problems) {
	return func(o *configv1.ImageTagMirrorSet, p *problems) {
		for i, rule := range o.Spec.ImageTagMirrors {
			check(p, "spec.imageTagMirrors["+itoa(i)+"]", configv1.ImageDigestMirrors(rule))
		}
	}
}

func mirrorMistakes(p *problems, path string, rule configv1.ImageDigestMirrors) {
	checked := rule.Source
	if name, port := naming.Split(rule.Source); port != "" { // unlike other scopes, a source with * may have a port
		checked = name
	}
	if err := naming.CheckScope(checked); err != nil {
		p.add(path+".source", "%v", err)
	}
	checkEach(p, path+".mirrors", rule.Mirrors, checkPlace)
}

// validateMirrors reports the values that the CRDs of config.openshift.io refuse.
func validateMirrors(p *problems, path string, rule configv1.ImageDigestMirrors) {
	if !isSource(rule.Source) {
		p.add(path+".source", "%q: expected hostname[:port][/path] or *.hostname, without tag or digest", rule.Source)
	}
	seen := map[configv1.ImageMirror]bool{}
	for i, m := range rule.Mirrors {
		at := path + ".mirrors[" + itoa(i) + "]"
		if strings.HasPrefix(string(m), "*") || !isSource(string(m)) {
			p.add(at, "%q: expected hostname[:port][/path], without tag or digest", m)
		}
		if seen[m] {
			p.add(at, "%q: is there twice", m)
		}
		seen[m] = true
	}
	oneOf(p, path+".mirrorSourcePolicy", rule.MirrorSourcePolicy,
		"", configv1.NeverContactSource, configv1.AllowContactingSource)
}

// Mirrors are the rules of mirror sets. Each rule names other places that have the images of a source.
type Mirrors []mirrorSetRule

// A mirrorSetRule is one rule of a mirror set.
type mirrorSetRule struct {
	Source  string   `json:"source"` // such as quay.io, quay.io/team or *.example
	Mirrors []string `json:"mirrors"`
	Policy  string   `json:"mirrorSourcePolicy"`

	tags bool // the mirrors also have the tags of the source
}

// ReadMirrors returns the rules of mirror sets that are stored here or in a Kubernetes cluster. It accepts the kinds
// ImageDigestMirrorSet and ImageTagMirrorSet, and their predecessor ImageContentSourcePolicy.
func ReadMirrors(docs ...[]byte) (all Mirrors, err error) {
	for _, doc := range docs {
		var o struct {
			Spec struct {
				Digests []mirrorSetRule `json:"imageDigestMirrors"`
				Old     []mirrorSetRule `json:"repositoryDigestMirrors"`
				Tags    []mirrorSetRule `json:"imageTagMirrors"`
			} `json:"spec"`
		}
		if err := json.Unmarshal(doc, &o); err != nil {
			return all, fmt.Errorf("read mirror set: %w", err)
		}
		for i := range o.Spec.Tags {
			o.Spec.Tags[i].tags = true
		}
		all = append(all, slices.Concat(o.Spec.Digests, o.Spec.Old, o.Spec.Tags)...)
	}
	for i := range all {
		all[i].Source = naming.Scope(all[i].Source)
	}
	return all, nil
}

// Of returns the places to ask for the images of a repository such as quay.io/team/app, in order. The mirrors of the
// longest matching source come first. The repository itself comes last, unless the policy is NeverContactSource.
//
// If tag is set, Of leaves out mirrors that serve only digests. The result can be empty then, because
// NeverContactSource of such a mirror also applies to tags.
func (m Mirrors) Of(repository string, tag bool) (all []string) {
	called := naming.Name(repository)
	closest := 0
	for _, rule := range m {
		mirrors := rule.others(called)
		if len(mirrors) == 0 || len(rule.Source) < closest || tag && !rule.tags {
			continue
		}
		if len(rule.Source) > closest {
			closest, all = len(rule.Source), nil
		}
		for _, to := range mirrors {
			if !slices.Contains(all, to) {
				all = append(all, to)
			}
		}
	}
	if m.never(called) {
		return all
	}
	return append(all, repository)
}

// never reports whether the longest source that matches a repository has the policy NeverContactSource.
func (m Mirrors) never(called string) (never bool) {
	closest := 0
	for _, rule := range m {
		if len(rule.Source) < closest || len(rule.others(called)) == 0 {
			continue
		}
		never = never && len(rule.Source) == closest || rule.Policy == string(configv1.NeverContactSource)
		closest = len(rule.Source)
	}
	return never
}

// others returns the mirrors of a repository by this rule, without the repository itself.
func (m mirrorSetRule) others(called string) (all []string) {
	rest, fits := m.cut(called)
	for _, to := range m.Mirrors {
		if fits && naming.Name(to+rest) != called {
			all = append(all, to+rest)
		}
	}
	return all
}

// cut removes the source from the beginning of a repository name, and reports whether the source matches.
func (m mirrorSetRule) cut(repository string) (rest string, fits bool) {
	if domain, glob := strings.CutPrefix(m.Source, "*"); glob {
		host, path, _ := strings.Cut(repository, "/")
		return "/" + path, strings.HasSuffix(host, domain)
	}
	rest, fits = strings.CutPrefix(repository, m.Source)
	return rest, fits && (rest == "" || rest[0] == '/')
}

// HostsFor returns the hosts of the mirrors that may have images of the registry called host.
func (m Mirrors) HostsFor(host string) (all []string) {
	for _, rule := range m {
		if source, _, _ := strings.Cut(rule.Source, "/"); meta.MatchGlob(source, naming.Host(host)) {
			all = append(all, rule.hosts()...)
		}
	}
	return all
}

// Uses reports whether a mirror is in the registry called host.
func (m Mirrors) Uses(host string) bool {
	host = naming.Host(host)
	return slices.ContainsFunc(m, func(rule mirrorSetRule) bool { return slices.Contains(rule.hosts(), host) })
}

// hosts returns the [naming.Host] of each mirror.
func (m mirrorSetRule) hosts() (all []string) {
	for _, mirror := range m.Mirrors {
		host, _, _ := strings.Cut(mirror, "/")
		all = append(all, naming.Host(host))
	}
	return all
}
