package access

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// teamKind is the kind of the objects with the text of a team. Only this package uses them.
	teamKind record.Kind[api.Team] = "TeamText"

	teamTitleMax       = 100 // bytes
	teamDescriptionMax = 500
)

// Teams implements api.DelegateOperator.
func (o accountOperator) Teams(context.Context) ([]api.Team, error) { return o.teams() }

func (o accountOperator) teams() ([]api.Team, error) {
	stored, err := teamKind.List(o.access.Meta.DB)
	if err != nil {
		return nil, err
	}
	teams := make([]api.Team, len(stored))
	for i, s := range stored {
		if teams[i], err = teamKind.Decode(s); err != nil {
			return nil, err
		}
	}
	return teams, nil
}

// SetTeam implements api.DelegateOperator.
func (o accountOperator) SetTeam(ctx context.Context, t api.Team, _ string) error {
	t, err := checkTeam(t)
	if err != nil {
		return err
	}
	old, _ := teamKind.Get(o.access.Meta.DB, "", t.Name) // an absent text is empty
	old.Name = t.Name
	if t.Title == "" && t.Description == "" {
		err = teamKind.Delete(ctx, o.access.Meta, "", t.Name)
	} else {
		err = teamKind.Put(ctx, o.access.Meta, "", t.Name, t)
	}
	if err == nil {
		api.RecordView(ctx, resource.NamespaceKind, "namespace/"+t.Name, old, t, t.Name)
	}
	return err
}

// checkTeam returns the text of a team as it is stored.
func checkTeam(t api.Team) (api.Team, error) {
	if repo, err := meta.ParseRepoName(t.Name); err != nil || repo.Namespace() != t.Name {
		return t, fmt.Errorf("%w: %.255q is not the name of a namespace", api.ErrInvalid, t.Name)
	}
	t.Title, t.Description = plain.Line(t.Title), plain.Line(t.Description)
	if len(t.Title) > teamTitleMax || len(t.Description) > teamDescriptionMax {
		return t, fmt.Errorf("%w: a title has at most %d bytes, and a description %d", api.ErrInvalid,
			teamTitleMax, teamDescriptionMax)
	}
	return t, nil
}

// Teams implements api.DelegateOperator. It returns the teams from which the user may pull everything.
func (o userOperator) Teams(ctx context.Context) ([]api.Team, error) {
	all, err := o.all.Teams(ctx)
	return slices.DeleteFunc(all, func(t api.Team) bool { return !o.who.Has("system:image-puller", t.Name) }), err
}

// SetTeam implements api.DelegateOperator.
func (o userOperator) SetTeam(ctx context.Context, t api.Team, actor string) error {
	if !o.who.Delegates(t.Name) {
		return fmt.Errorf("%w: %s may not describe the team %.255s; this needs the role registry-admin there",
			api.ErrForbidden, o.who, t.Name)
	}
	return o.all.SetTeam(ctx, t, actor)
}
