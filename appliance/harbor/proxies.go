package harbor

import (
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

// endpointOf returns the upstream of a proxy project, or the zero value.
func (t *translator) endpointOf(p project) endpoint {
	i := slices.IndexFunc(t.harbor.endpoints, func(e endpoint) bool { return e.ID == p.EndpointID })
	if i < 0 || !p.isProxy() {
		return endpoint{}
	}
	return t.harbor.endpoints[i]
}

// host returns the registry of an Upstream, or "". An address with a path stands for only a part of its host.
func (e endpoint) host() string {
	u, err := url.Parse(e.URL)
	if err != nil || strings.Trim(u.Path, "/") != "" || strings.Contains(u.Host, "*") || naming.CheckScope(u.Host) != nil {
		return ""
	}
	if naming.SameHost(u.Host, "hub.docker.com") {
		return naming.Hub
	}
	return naming.Host(u.Host)
}

func (e endpoint) hasCredentials() bool {
	return e.Credential.Username != "" || e.Credential.Mask != "" || strings.Contains(e.URL, "@")
}

// whyNoUpstream returns "" if a proxy project can become an Upstream.
func (t *translator) whyNoUpstream(p project) string {
	switch {
	case objectName(p.Name) != p.Name:
		return "the name is not valid for an Upstream"
	case t.endpointOf(p).host() == "":
		return "the address of the upstream is unknown, or has a path"
	}
	return ""
}

// proxyRestriction returns why a cache could serve more than the proxy project p, or "". Skerry has one login for each
// host. Two endpoints with one user name still differ, because their hidden passwords can be tokens with other scopes.
func (t *translator) proxyRestriction(p project) string {
	if !p.isProxy() {
		return ""
	}
	if why := t.whyNoUpstream(p); why != "" {
		return why
	}
	own := t.endpointOf(p)
	host := own.host()
	if naming.SameHost(host, t.harbor.host) {
		return "the cache would use the credentials of the import"
	}
	for _, other := range t.harbor.projects {
		if e := t.endpointOf(other); e.ID != own.ID && e.hasCredentials() && e.host() == host {
			return "the cache would use the credentials of another cache of " + host
		}
	}
	return ""
}

func (t *translator) writeUpstream(p project) {
	if !p.isProxy() {
		return
	}
	if why := t.whyNoUpstream(p); why != "" {
		t.omit("proxy cache %s: %s", p.Name, why)
		return
	}
	e := t.endpointOf(p)
	t.object(configGroup, "Upstream", p.Name, field("registry", e.host()))
	var flags []string
	if e.hasCredentials() { // some registries take a token as the user name, so the name is not printed
		flags = append(flags, "--upstream-username", "USER")
	}
	if e.Insecure || strings.HasPrefix(e.URL, "http://") {
		flags = append(flags, "--plain-http")
	}
	if len(flags) == 0 {
		t.Exact++
		return
	}
	t.stricter("the cache lacks Harbor's connection settings: skerry upstream edit %s %s", p.Name, plain.Command(flags...))
}
