package setup

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A deletion is what happens beside the removal of an Upstream object.
type deletion struct {
	host     string // of the registry, if it loses its last upstream; otherwise ""
	edits    []edit
	warnings []string
}

// PreviewUpstreamDeletion implements [api.UpstreamOperator].
func (s Setup) PreviewUpstreamDeletion(ctx context.Context, name string) (api.UpstreamDeletion, error) {
	if _, err := s.Objects.Get(kindOf(resource.UpstreamKind), name); err != nil {
		return api.UpstreamDeletion{}, err
	}
	d, err := s.planDeletion(ctx, name)
	return api.UpstreamDeletion{Warnings: d.warnings}, err
}

// RemoveEntries carries out what [Setup.PreviewUpstreamDeletion] describes, and adds those warnings to ctx. It must run
// before the Upstream is deleted, so that an interrupted deletion can be repeated.
func (s Setup) RemoveEntries(ctx context.Context, name, actor string) error {
	d, err := s.planDeletion(ctx, name)
	if err != nil {
		return err
	}
	if _, err := s.applyAll(ctx, d.edits, false, actor); err != nil {
		return err
	}
	outcome.Warn(ctx, d.warnings...)

	if d.host == "" {
		return nil
	}
	return entriesKind.Delete(ctx, s.Objects.Meta, "", naming.Host(d.host))
}

func (s Setup) planDeletion(ctx context.Context, name string) (d deletion, err error) {
	upstreams := s.Objects.Effective().Upstreams
	u, readable := upstreams.Get(name)
	if !readable {
		return d, nil
	}

	if d.warnings, err = s.roleWarnings(name); err != nil {
		return d, err
	}
	if len(upstreams.Beside(u)) > 0 {
		d.warnings = append(d.warnings, s.loginWarnings(u)...)
		return d, nil
	}

	d.host = u.Registry
	entries, err := s.entriesOf(ctx, d.host)
	if err != nil {
		return d, err
	}
	for _, e := range entries {
		why, err := s.whyKept(ctx, e, u)
		if err != nil {
			return d, err
		}
		if why != "" {
			d.warnings = append(d.warnings, "the deletion keeps "+e.what+why)
			continue
		}
		d.edits = append(d.edits, e.removal)
		d.warnings = append(d.warnings, "the deletion also removes "+e.what)
	}
	return d, nil
}

// roleWarnings returns a warning if roles name a cache.
func (s Setup) roleWarnings(name string) ([]string, error) {
	bindings, err := s.Objects.Meta.Bindings()
	namesCache := func(b meta.Binding) bool { return meta.RepoName(b.On).Namespace() == name }
	if !slices.ContainsFunc(bindings, namesCache) {
		return nil, err
	}
	return []string{"the deletion keeps the roles on " + name + ", and they also apply to a new upstream of that name; " +
		"skerry role list shows them, and skerry role revoke removes them"}, nil
}

// loginWarnings describes what the deletion of u means for the credentials of the remaining upstreams.
func (s Setup) loginWarnings(u resource.Upstream) []string {
	upstreams := s.Objects.Effective().Upstreams
	others := upstreams.Beside(u)
	_, undecided := upstreams.UndecidedBeside(u)

	switch {
	case !s.HasLogin(u.Registry):
		return nil
	case undecided && !upstreams.LogsIn(u):
		return []string{fmt.Sprintf("upstream/%s becomes the only upstream of %s, and so uses its credentials",
			others[0].Name, u.Registry)}
	case upstreams.LogsIn(u) && !slices.ContainsFunc(others, upstreams.LogsIn):
		return []string{fmt.Sprintf("the deletion keeps the credentials of %s, which no cache uses then; for the removal, "+
			"run %s", u.Registry, plain.Command("skerry", "upstream", "edit", others[0].Name, "--anonymous", "--skip-test"))}
	}
	return nil
}

// whyKept returns the end of a sentence with the reason and the remedy if an entry must remain, and otherwise "".
func (s Setup) whyKept(ctx context.Context, e entry, u resource.Upstream) (string, error) {
	kind := kindOf(e.removal.kind)
	owned, err := s.Objects.OwnedByCluster(ctx, kind, e.removal.name, false)
	if err != nil || owned != "" {
		return ", because " + owned, err
	}
	set, err := s.SetOf(kind.Name, e.removal.name)
	if err != nil || set != "" {
		return fmt.Sprintf(", because %s/%s belongs to the set %s; remove the entry from its file, and apply the set",
			kind.Short, e.removal.name, set), err
	}

	remedy := "; for the removal, run " + e.command
	user, err := s.userOf(e, u)
	switch {
	case err != nil || user != "":
		return ", for " + user + remedy, err
	case !e.own:
		return remedy, nil
	}
	return "", nil
}
