package edit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A nameUser is a role, a rule or an object that selects repositories by their names.
type nameUser struct {
	text    string
	applies func(meta.RepoName) bool
}

// addNameUsers lists what applies to only one of the two names. A move changes none of it.
func addNameUsers(db *meta.DB, m *api.MovedRepository) error {
	rules, rulesErr := rolesAndRules(db)
	objects, objectsErr := selectingObjects(db)
	streams, streamsErr := streamObjects(db)
	m.OldName, m.NewName = []string{}, []string{}
	for _, u := range slices.Concat(rules, objects, streams) {
		switch before, after := u.applies(m.Source), u.applies(m.Target); {
		case before && !after:
			m.OldName = append(m.OldName, u.text)
		case after && !before:
			m.NewName = append(m.NewName, u.text)
		}
	}
	return errors.Join(rulesErr, objectsErr, streamsErr)
}

func byPatterns(text string, patterns ...string) nameUser {
	return nameUser{text, func(repo meta.RepoName) bool {
		return slices.ContainsFunc(patterns, func(p string) bool { return meta.MatchGlob(p, string(repo)) })
	}}
}

func rolesAndRules(db *meta.DB) (all []nameUser, err error) {
	bindings, bindingsErr := db.Bindings()
	for _, b := range bindings {
		text := fmt.Sprintf("role %s of %s %s on %s", b.Role, strings.ToLower(string(b.Kind)), b.Subject, b.On)
		all = append(all, nameUser{text, func(repo meta.RepoName) bool { return auth.Covers(b.On, string(repo)) }})
	}
	rules, rulesErr := db.TagRules()
	for _, r := range rules {
		all = append(all, byPatterns("protected tags "+r.Tags+" in "+r.Repositories, r.Repositories))
	}
	quotas, quotasErr := db.Quotas()
	for _, q := range quotas {
		all = append(all, nameUser{"quota " + q.Name, func(repo meta.RepoName) bool {
			return q.Repository == repo || q.Namespace == repo.Namespace()
		}})
	}
	gate, gateErr := db.Gate()
	all = append(all, nameUser{"the vulnerability gate", gate.Covers})
	return all, errors.Join(bindingsErr, rulesErr, quotasErr, gateErr)
}

// A selectingObject has the fields with which several kinds select repositories.
type selectingObject struct {
	Spec struct {
		Repositories []string
		Rules        []struct{ Repositories []string }
		Images       []struct{ Repository string }
	}
}

func (o selectingObject) users(name string) []nameUser {
	patterns := o.Spec.Repositories
	for _, i := range o.Spec.Images {
		patterns = append(patterns, i.Repository)
	}
	all := []nameUser{byPatterns(name, patterns...)}
	for at, r := range o.Spec.Rules {
		all = append(all, byPatterns(fmt.Sprintf("%s, rule %d", name, at+1), r.Repositories...))
	}
	return all
}

func selectingObjects(db *meta.DB) (all []nameUser, err error) {
	for _, kind := range []string{
		resource.RetentionKind, resource.RolloutKind, resource.WebhookKind, resource.ScannerKind, resource.UpdateGraphKind,
	} {
		stored, err := db.Resources(kind)
		if err != nil {
			return nil, err
		}
		for _, r := range stored {
			name := path.Join(strings.ToLower(kind), r.Namespace, r.Name)
			var o selectingObject
			if err := json.Unmarshal(r.Doc, &o); err != nil {
				return nil, fmt.Errorf("read %s: %w", name, err)
			}
			all = append(all, o.users(name)...)
		}
	}
	return all, nil
}

// streamObjects returns the stored image streams. Each applies to its repository, and to those that its tags follow.
func streamObjects(db *meta.DB) (all []nameUser, err error) {
	stored, err := db.Resources(meta.StreamKind)
	for _, r := range stored {
		var stream struct {
			Spec struct {
				Tags []struct {
					From struct{ Kind, Namespace, Name string }
				}
			}
		}
		if err := json.Unmarshal(r.Doc, &stream); err != nil {
			return nil, fmt.Errorf("read imagestream/%s: %w", r.Name, err)
		}
		repos := []string{r.Name}
		for _, t := range stream.Spec.Tags {
			if end := strings.IndexAny(t.From.Name, ":@"); end > 0 && t.From.Kind != "DockerImage" {
				repos = append(repos, path.Join(cmp.Or(t.From.Namespace, path.Dir(r.Name)), t.From.Name[:end]))
			}
		}
		all = append(all, byPatterns("imagestream/"+r.Name, repos...))
	}
	return all, err
}
