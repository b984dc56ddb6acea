package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
)

// HasLogin reports whether the pull secret has credentials for the registry called host, or for a substitute of it.
// It is false if the Secret is unreadable, which has a problem of its own.
func (s Setup) HasLogin(host string) bool {
	logins, _ := s.logins(api.UpstreamSetup{}, host)
	return logins.Covers(host) || slices.ContainsFunc(s.Objects.Effective().Mirrors().HostsFor(host), logins.Covers)
}

// Problems returns a warning about the registries whose caches do not log in, only because there are several. It needs
// only the field Objects.
func (s Setup) Problems() []problem.Problem {
	var hosts, texts []string
	upstreams := s.Objects.Effective().Upstreams
	for name, u := range upstreams.All() {
		host, others := naming.Host(u.Registry), upstreams.Beside(u)
		undecided := u.Login == nil && len(others) > 0 && !slices.ContainsFunc(others, upstreams.LogsIn)
		if !undecided || slices.Contains(hosts, host) || !s.HasLogin(host) {
			continue
		}

		hosts = append(hosts, host)
		texts = append(texts, fmt.Sprintf("upstream/%s and %s do not use the credentials of %s. To let one of them "+
			"fetch private images, run for example %s", name, namesOf(others), host, objects.SetLoginCommand(name)))
	}

	if len(hosts) == 0 {
		return nil
	}
	return []problem.Problem{problem.CredentialsUnused.New(strings.Join(texts, ". ")).Affecting(hosts...)}
}

// logsIn reports whether the upstream t uses the credentials of its registry after q, if q does not set spec.login.
func (s Setup) logsIn(q api.UpstreamSetup, t Target) bool {
	upstreams := s.Objects.Effective().Upstreams
	u, _ := upstreams.Get(t.Name)
	if q.Create && u.Login != nil && *u.Login { // a replacement drops the field
		u.Login = nil
	}
	u.Name, u.Registry = t.Name, t.host()
	return upstreams.LogsIn(u)
}

// setsLogin reports whether q must store spec.login: true. An upstream that logs in anyway gets the field only when
// that cannot prevent a rollback.
func (s Setup) setsLogin(ctx context.Context, q api.UpstreamSetup, t Target) bool {
	return q.Username != "" && (!s.logsIn(q, t) || s.Objects.Meta.UpgradeFinal(ctx) == nil)
}

func namesOf(upstreams []resource.Upstream) string {
	var names []string
	for _, u := range upstreams {
		names = append(names, "upstream/"+u.Name)
	}
	return strings.Join(names, ", ")
}
