package ready

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

// applyNodeConfig is the remedy for most settings of a cluster.
const applyNodeConfig = "run skerry node-config openshift, and follow its output"

// checkSettings checks that the cluster finds this registry, trusts it and may pull from it.
func (k *readinessCheck) checkSettings(ctx context.Context) {
	c := k.cluster
	for _, part := range slices.Sorted(maps.Keys(c.Unread)) {
		k.addProblem("cannot read %s from the cluster: %v; for a missing permission, apply access.yaml of "+
			"packaging/kubernetes and trust.yaml of packaging/openshift again", part, c.Unread[part])
	}
	if c.Version == nil {
		if len(c.unmirrored) > 0 {
			k.addNote("the mirrors of the machines are not checked, because only OpenShift has objects for them")
		}
		return
	}
	k.checkUpstream()
	if c.knowsMirrors() && len(c.unmirrored) > 0 {
		k.addProblem("no mirror of the cluster leads to this registry for %s: %s. If a mirror has another name of this "+
			"registry, add that name to the setting names", listFirstNames(c.unmirrored), applyNodeConfig)
	}
	for _, set := range slices.Sorted(maps.Keys(c.hidden)) {
		k.addProblem("%s hides this registry for %s: machines use only the longest source, so load all missing "+
			"images, and then run oc delete %[1]s, which drains the nodes", set, listFirstNames(c.hidden[set]))
	}
	for _, host := range c.hosts {
		trusted := c.ProxyCA + "\n" + c.MachineCA + "\n" + c.RegistryCAs[naming.CAKey(host)]
		if name, _ := naming.Split(host); !strings.HasSuffix(name, ".svc") && !k.trusts(trusted, host) {
			k.addProblem("the machines do not trust the CA of %s: %s", host, applyNodeConfig)
		}
		if repos := c.mirrored[host]; len(repos) > 0 && c.Unread[usage.PartLogins] == nil {
			k.checkLogin(ctx, host, repos)
		}
	}
}

// listFirstNames lists the first names.
func listFirstNames[S ~string](names []S) string {
	const most = 5
	var shown []string
	for _, name := range slices.Sorted(slices.Values(names))[:min(len(names), most)] {
		shown = append(shown, string(name))
	}
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), len(names)-most)
	}
	return strings.Join(shown, ", ")
}

// checkUpstream checks that the cluster asks this registry for updates, and that it gets an answer.
func (k *readinessCheck) checkUpstream() {
	v, shown := k.cluster.Version, k.answer.Cluster
	shown.Version = v.Version
	shown.Channel = v.Channel
	at, err := url.Parse(v.Upstream)
	if err == nil && v.Upstream != "" {
		shown.Upstream = (&url.URL{Scheme: at.Scheme, Host: at.Host, Path: at.Path}).String()
		shown.AsksHere = k.Ours(at.Host) &&
			slices.Contains([]string{"/api/upgrades_info/graph", "/api/upgrades_info/v1/graph"}, at.Path)
	}
	switch {
	case !shown.AsksHere:
		k.addProblem("the cluster does not ask this registry for updates (spec.upstream of ClusterVersion): %s",
			applyNodeConfig)
	case at.Scheme == "https" && !k.trusts(k.cluster.ProxyCA, at.Host):
		k.addProblem("the Cluster Version Operator does not trust the CA of %s (spec.trustedCA of proxy/cluster): %s",
			at.Host, applyNodeConfig)
	}
	if v.Channel == "" {
		k.addProblem("the cluster has no channel, so it asks for no updates: run oc adm upgrade channel %s",
			k.channelOf("", v.Version, k.cluster.architecture))
	}
	k.checkService()
}

// trusts reports whether certificates in PEM have the CA that a client of host needs. It returns true if that CA or
// the cluster's certificates are unknown.
func (k *readinessCheck) trusts(certificates, host string) bool {
	ca, _ := pem.Decode(k.CA(host))
	if ca == nil || k.cluster.Unread[usage.PartCAs] != nil {
		return true
	}
	for block, rest := pem.Decode([]byte(certificates)); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, ca.Bytes) {
			return true
		}
	}
	return false
}

// checkLogin checks that the machines may pull from repositories with the pull secret of the cluster.
func (k *readinessCheck) checkLogin(ctx context.Context, host string, repos []meta.RepoName) {
	const secret = "secret/pull-secret in openshift-config"
	keys, err := remote.ReadKeyring(map[string][]byte{".dockerconfigjson": k.cluster.PullSecret})
	if err != nil {
		k.addProblem("%s is invalid: %v; correct it", secret, err)
		return
	}
	principals := map[remote.Login]*auth.Principal{}
	var denied []meta.RepoName
	for _, repo := range repos {
		login := append(keys.Of(host, string(repo)), remote.Login{})[0]
		if principals[login] == nil {
			who, err := k.logIn(ctx, host, login)
			if err != nil {
				k.addProblem("the credentials for %s in %s fail: %v; replace them", host, secret, err)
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
		k.addProblem("%s has no credentials for %s: create a token with skerry token create, and add it", secret, host)
	default:
		k.addProblem("the credentials for %s in %s may not pull %s: grant the role with skerry role grant", host, secret,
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
