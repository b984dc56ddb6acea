package declare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// deletesImages reports whether the objects of a kind have rules that delete images.
func deletesImages(kind string) bool {
	return kind == resource.RetentionKind || kind == resource.PrunerKind
}

// keep lets a step keep an object that the request should delete. A rule that no file has must delete nothing (I11).
func (r *syncRun) keep(ctx context.Context, s *planStep, why string) error {
	s.Result, s.Warnings = api.ResultKept, []string{why}
	if r.Prune && (!r.withholdsPruning() || deletesImages(s.kind.Name)) {
		s.after = r.state.members[s.key()].clone()
		s.after.Dropped = true
		s.before = s.after
	}
	if !deletesImages(s.kind.Name) {
		return nil
	}
	doc, err := r.withoutDeletions(s.kind, s.name)
	if err != nil {
		return err
	}
	if doc != nil {
		apply := r.Objects.Operator().ApplyObject
		would, err := apply(ctx, api.ApplyRequest{Document: string(doc), DryRun: true}, r.actor)
		if isMistake(err) { // an earlier release has stored it, and it must not block the other objects
			s.Warnings[0] = "it is invalid, so its rules cannot be stopped; " + why
			return nil
		}
		if err != nil {
			return err
		}
		s.Changes = would.Changes
		s.change = func(ctx context.Context) error {
			_, err := apply(ctx, api.ApplyRequest{Document: string(doc)}, r.actor)
			return err
		}
	}
	s.Warnings[0] = stoppedText(s.kind) + "; " + why
	return nil
}

func stoppedText(k resource.Kind) string {
	if k.Name == resource.PrunerKind {
		return "it is suspended, and deletes nothing"
	}
	return "it deletes nothing, and keeps all tags that it matches"
}

// withoutDeletions returns a stored ImagePruner as suspended, or a stored RetentionPolicy with an empty keep in each
// rule. All releases then keep the matching tags. It returns nil if the object deletes nothing already.
func (s *Syncer) withoutDeletions(k resource.Kind, name string) ([]byte, error) {
	stored, err := s.Objects.Get(k, name)
	if err != nil {
		return nil, err
	}
	doc, err := resource.Export(stored.Doc, false)
	var tree map[string]any
	if err := errors.Join(err, json.Unmarshal(doc, &tree)); err != nil {
		return nil, err
	}
	spec, _ := tree["spec"].(map[string]any) // both kinds always have one
	suspended, _ := spec["suspend"].(bool)
	deletes := k.Name == resource.PrunerKind && !suspended
	if deletes {
		spec["suspend"] = true
	}
	rules, _ := spec["rules"].([]any)
	for _, rule := range rules {
		fields, _ := rule.(map[string]any)
		deletes = deletes || fields["keep"] != nil
		delete(fields, "keep")
	}
	if !deletes {
		return nil, nil
	}
	return json.Marshal(tree)
}

// describeKept returns the status text for a dropped rule or administrator. It returns "" for any other member.
func (s *Syncer) describeKept(st *storedState, k itemKey) (string, error) {
	switch {
	case !st.members[k].Dropped:
		return "", nil
	case k.kind == resource.UserKind && st.hashOf(k) != "" && st.administers(k.name, nil):
		return keptAdmin, nil
	case !deletesImages(k.kind):
		return "", nil
	}
	kind, _ := resource.KindOf(k.kind)
	if exists, err := s.Objects.Has(kind, k.name); err != nil || !exists {
		return "", err
	}
	if doc, err := s.withoutDeletions(kind, k.name); err != nil || doc != nil {
		return "it can still delete images, so sync the set again. " + pruneAdvice(kind), err
	}
	text := stoppedText(kind)
	if k.kind == resource.RetentionKind {
		policies, err := s.Meta.Resources(k.kind)
		if err != nil {
			return "", err
		}
		if shadowed := shadowedRules(k.name, policies); len(shadowed) > 0 {
			text += fmt.Sprintf(". These later rules cannot delete those tags: %.1000s", strings.Join(shadowed, "; "))
		}
	}
	return text + ". " + pruneAdvice(kind), nil
}

// shadowedRules returns the deleting rules that follow a policy, and may share repositories with it.
func shadowedRules(policy string, all []meta.Resource) (names []string) {
	var patterns []string
	for _, p := range all {
		rules, _ := resource.ReadRetention(p.Doc) // an invalid policy has a problem of its own
		for _, rule := range rules {
			if path.Join(p.Namespace, p.Name) == policy {
				patterns = append(patterns, rule.Repos...)
			} else if !rule.KeepsAll() && resource.MayOverlap(rule.Repos, patterns) {
				names = append(names, rule.Name)
			}
		}
	}
	return names
}
