package setup

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// sharing names the other upstreams with the registry of t, which use the same entries. It returns "" for none.
func (s Setup) sharing(t Target) string {
	return namesOf(s.Objects.Effective().Upstreams.Beside(resource.Upstream{Name: t.Name, Registry: t.host()}))
}

// checkSharedLogin returns an error if a new upstream would replace the credentials of another one. planned is the
// result of the dry run.
func (s Setup) checkSharedLogin(q api.UpstreamSetup, t Target, planned []api.Applied) error {
	changesLogin := func(a api.Applied) bool { return a.Object == "secret/"+resource.PullSecret && changed(a) }
	others := s.sharing(t)
	if !q.Create || q.Replace || others == "" || !slices.ContainsFunc(planned, changesLogin) {
		return nil
	}
	stored, err := s.logins(api.UpstreamSetup{}, t.host())
	if err != nil || len(stored.Of(t.host(), "")) == 0 {
		return err
	}
	return fmt.Errorf("%w: the upstreams of %s share their credentials, so this would replace those of %s; "+
		"create the upstream without credentials, and edit it to change them for all", api.ErrConflict, t.host(), others)
}

// noteShared adds a warning to the first change that also affects other upstreams.
func (s Setup) noteShared(t Target, applied []api.Applied) {
	at := slices.IndexFunc(applied, func(a api.Applied) bool { return a.Object != "upstream/"+t.Name && changed(a) })
	if others := s.sharing(t); at >= 0 && others != "" {
		applied[at].Warnings = append(applied[at].Warnings, "the connection settings of "+t.host()+" also apply to "+
			others+", but the credentials only with spec.login")
	}
}

func changed(a api.Applied) bool { return a.Result != "unchanged" }
