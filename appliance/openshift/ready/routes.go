package ready

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

// routes has the ways by which the cluster pulls images, now or for an update.
type routes struct {
	report     func(format string, args ...any) // adds a finding about these images to the answer
	hosts      []string                         // the names of this registry that the machines use
	logins     map[string][]meta.RepoName       // by such a name, the repositories that need the cluster's pull secret
	unmirrored []string                         // needed repositories from which no mirror leads to the image here
	hidden     map[string][]string              // such repositories, by the mirror set that hides this registry
}

func newRoutes(report func(string, ...any)) *routes {
	return &routes{report: report, logins: map[string][]meta.RepoName{}, hidden: map[string][]string{}}
}

// recordRoute remembers by which way the cluster pulls an image, for checkRoutes.
func (k *readinessCheck) recordRoute(r *routes, p pullResult) {
	if p.host == "" {
		sets := k.hidingSets(p.image)
		for _, set := range sets {
			r.hidden[set] = appendUnique(r.hidden[set], p.repository())
		}
		if len(sets) == 0 {
			r.unmirrored = appendUnique(r.unmirrored, p.repository())
		}
		return
	}

	r.hosts = appendUnique(r.hosts, p.host)
	mirrored := !naming.SameHost(p.image.host, p.host) // CRI-O sends no pod's secret to a mirror
	if p.why == "" && (mirrored || p.byOLM && !isService(p.host)) {
		r.logins[p.host] = appendUnique(r.logins[p.host], p.repo)
	}
}

// isService reports whether host is a Service. OpenShift gives its CA to the machines, and its credentials to all pods.
func isService(host string) bool {
	name, _ := naming.Split(host)
	return strings.HasSuffix(name, ".svc")
}

// checkRoutes checks the mirrors, the CA and the login for the recorded images.
func (k *readinessCheck) checkRoutes(ctx context.Context, r *routes) {
	c := k.cluster
	if c.knowsMirrors() && len(r.unmirrored) > 0 {
		r.report("no mirror of the cluster leads to this registry for %s: %s. If a mirror has another name of this "+
			"registry, add that name to the setting name", listFirstNames(r.unmirrored), applyNodeConfig)
	}
	for _, set := range slices.Sorted(maps.Keys(r.hidden)) {
		r.report("%s hides this registry for %s: machines use only the longest source, so load all missing "+
			"images, and then run oc delete %[1]s, which drains the nodes", set, listFirstNames(r.hidden[set]))
	}

	for _, host := range r.hosts {
		trusted := c.ProxyCA + "\n" + c.MachineCA + "\n" + c.RegistryCAs[naming.CAKey(host)]
		if !isService(host) && !k.trusts(trusted, host) {
			r.report("the machines do not trust the CA of %s: %s", host, applyNodeConfig)
		}
		if len(r.logins[host]) > 0 && c.Unread[usage.PartLogins] == nil {
			k.checkLogin(ctx, r, host)
		}
	}
}

// checkLogin checks that the machines may pull from repositories with the pull secret of the cluster.
func (k *readinessCheck) checkLogin(ctx context.Context, r *routes, host string) {
	const secret = "secret/pull-secret in openshift-config"
	keys, err := remote.ReadKeyring(map[string][]byte{".dockerconfigjson": k.cluster.PullSecret})
	if err != nil {
		r.report("%s is invalid: %v; correct it", secret, err)
		return
	}
	principals := map[remote.Login]*auth.Principal{}
	var denied []meta.RepoName
	for _, repo := range r.logins[host] {
		login := append(keys.Of(host, string(repo)), remote.Login{})[0]
		if principals[login] == nil {
			who, err := k.logIn(ctx, host, login)
			if err != nil {
				r.report("the credentials for %s in %s fail: %v; replace them", host, secret, err)
				return
			}
			principals[login] = who
		}
		if principals[login].Allow(ctx, auth.Pull, string(repo)) != nil {
			denied = append(denied, repo)
		}
	}
	switch {
	case len(denied) == 0:
	case len(principals) == 1 && principals[remote.Login{}] != nil:
		r.report("%s has no credentials for %s: create a token with skerry token create, and add it", secret, host)
	default:
		r.report("the credentials for %s in %s may not pull %s: grant the role with skerry role grant", host, secret,
			listFirstNames(denied))
	}
}

// logIn returns the principal of a login. The zero Login is anonymous.
func (k *readinessCheck) logIn(ctx context.Context, host string, login remote.Login) (*auth.Principal, error) {
	//nolint:contextcheck // it ends with ctx
	r, err := http.NewRequestWithContext(valuelessContext{ctx}, http.MethodGet, "https://"+host+"/v2/", nil)
	if err != nil {
		return nil, err
	}
	r.RemoteAddr = "pull secret of the cluster"
	login.SetAuthHeader(r)
	who, err := k.Authenticate(r)
	if errors.Is(err, auth.ErrNoCredentials) && who != nil {
		return who, nil
	}
	return who, err
}

// valuelessContext hides the values of a context, because they describe the login of the administrator who asks.
type valuelessContext struct{ context.Context } //nolint:containedctx // it is a context itself

// Value implements [context.Context].
func (valuelessContext) Value(any) any { return nil }
