package objects

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A View selects how [Objects.WithStatus] renders an object. The zero value hides secret values.
type View struct {
	since  func(kind string) resource.Since // returns the times of conditions; nil means the recorded ones
	reveal bool                             // show secret values
}

// WithStatus returns the document of a stored object with its current status.
func (o *Objects) WithStatus(r meta.Resource, v View) ([]byte, error) {
	doc, err := resource.Show(r.Doc, r.Version, v.reveal)
	if err != nil {
		return nil, err
	}
	if k, known := resource.KindOf(r.Kind); known {
		if doc, err = resource.WithMistakes(k, doc, o.checkBareName); err != nil {
			return nil, err
		}
	}
	since := v.since
	if since == nil {
		since = o.transitions.of
	}
	switch r.Kind {
	case resource.ConfigKind:
		facts, err := o.Facts.Config(r.Doc, since(r.Kind))
		if err != nil {
			return nil, err
		}
		return resource.ConfigWithStatus(doc, facts)
	case resource.PrunerKind:
		facts, err := o.Facts.Pruner(r.Doc, since(r.Kind))
		if err != nil {
			return nil, err
		}
		return resource.PrunerWithStatus(doc, facts)
	case resource.ImageKind:
		facts, err := o.Facts.Image(r.Doc)
		if err != nil {
			return nil, err
		}
		return resource.ImageWithStatus(doc, facts)
	case resource.SiteKind, resource.RolloutKind:
		if o.Brief != nil {
			return resource.WithBrief(r.Kind, doc, o.Brief(r.Kind, r.Name))
		}
	case resource.QuotaKind:
		return o.quotaStatus(doc)
	case resource.LimitRangeKind:
		return o.limitRangeStatus(doc)
	case resource.WebhookKind:
		facts, err := o.Facts.Webhook(r.Doc)
		if err != nil {
			return nil, err
		}
		return resource.WebhookWithStatus(doc, facts)
	}
	return doc, nil
}

// hasRepository reports whether a repository exists. If that cannot be read, it returns true.
func (o *Objects) hasRepository(name meta.RepoName) bool {
	_, _, err := o.Meta.Tags(name, "", 1)
	return !meta.Absent(err)
}

// Conditions returns the conditions of the Config object.
func (o *Objects) Conditions() ([]resource.Condition, error) {
	conditions, _, err := o.ConfigState()
	return conditions, err
}

// ConfigState returns the conditions of the Config object, and the result of [resource.ConfigProblems].
func (o *Objects) ConfigState() ([]resource.Condition, []problem.Problem, error) {
	k, _ := resource.KindOf(resource.ConfigKind)
	r, err := o.Get(k, resource.SingleName)
	if err != nil {
		return nil, nil, err
	}
	facts, err := o.Facts.Config(r.Doc, o.transitions.of(r.Kind))
	if err != nil {
		return nil, nil, err
	}
	doc, err := resource.ConfigWithStatus(r.Doc, facts)
	if err != nil {
		return nil, nil, err
	}
	conditions, err := resource.Conditions(doc)
	if err != nil {
		return nil, nil, err
	}
	problems, err := resource.ConfigProblems(r.Doc, facts)
	return conditions, problems, err
}

// show returns the documents of stored objects of one kind, as users see them.
func (o *Objects) show(ctx context.Context, k resource.Kind, all ...meta.Resource) (docs [][]byte, err error) {
	listed := k.Topic != "" && o.Problems != nil && len(all) > 0
	var problems []problem.Problem
	if listed {
		problems = o.Problems(ctx)
	}
	for _, r := range all {
		doc, err := o.WithStatus(r, View{})
		if err == nil && listed {
			doc, err = k.WithProblems(doc, r.Name, problems)
		}
		if err != nil {
			return nil, fmt.Errorf("%s/%s: %w", k.Short, k.FullName(r.Namespace, r.Name), err)
		}
		docs = append(docs, doc)
	}
	return docs, nil
}
