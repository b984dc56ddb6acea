package access

import (
	"context"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

var errScoped = fmt.Errorf("%w: this bearer token is only for some repositories; run skerry login", api.ErrForbidden)

// WhoAmI implements api.AccessOperator.
func (o accountOperator) WhoAmI(r *http.Request) (api.Identity, error) {
	if auth.IsLocal(r) {
		return api.Identity{
			Name: auth.ActorLocal, Kind: meta.SubjectUser, Method: fromSocket, Active: true,
			Permissions: []api.Permission{{Actions: (^auth.Action(0)).Verbs(), On: "*"}},
		}, nil
	}
	who, err := o.access.Authority.Authenticate(r)
	if err != nil {
		return api.Identity{}, refusal(err)
	}
	if who.Scoped() {
		return api.Identity{}, errScoped
	}
	i := o.identity(who)
	i.Method = string(who.Method)
	return i, nil
}

// UserIdentity implements api.AccessOperator.
func (o accountOperator) UserIdentity(_ context.Context, name string) (api.Identity, error) {
	marked, err := o.access.Authority.Marked(name)
	if err == nil && !marked {
		_, err = o.account(name)
	}
	if err != nil {
		return api.Identity{}, err
	}
	return o.identityOf(meta.SubjectUser, name)
}

// identityOf returns the identity that an account or a token gets at a login.
func (o accountOperator) identityOf(kind meta.SubjectKind, name string) (api.Identity, error) {
	who, active, err := o.access.Authority.PrincipalOf(kind, name)
	if !active {
		return api.Identity{Name: name, Kind: kind, Permissions: []api.Permission{}}, err
	}
	return o.identity(who), nil
}

func (o accountOperator) identity(who *auth.Principal) api.Identity {
	i := api.Identity{
		Name: who.Name, Kind: who.Kind, Groups: who.Groups, Active: true, Permissions: []api.Permission{},
		Incomplete: o.access.Kubernetes != nil,
	}
	for _, p := range who.Permissions() {
		i.Permissions = append(i.Permissions, api.Permission{
			Actions: p.Actions.Verbs(), On: p.On, Within: p.Within, Group: p.Group,
		})
	}
	return i
}
