package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// routes returns the hosts of routes that have their own certificates. It also returns the problems of the other
// routes, by name.
func (o *Objects) routes(routes []resource.Route) ([]tls.Host, map[string]string, error) {
	var hosts []tls.Host
	problems := map[string]string{}
	for _, r := range routes {
		host, problem, err := o.route(r)
		switch {
		case err != nil:
			return nil, nil, err
		case problem != "":
			problems[r.Name] = problem
		case host.Cert != nil:
			hosts = append(hosts, host)
		}
	}
	return hosts, problems, nil
}

// route returns the host of a route, or its problem. It returns neither if the certificate of this node covers the
// host.
func (o *Objects) route(r resource.Route) (host tls.Host, problem string, err error) {
	switch {
	case r.Hostname == "":
		return host, "it has no hostname, and without a router there is no default; set hostname", nil
	case r.Secret == "":
		if !o.covered(r.Hostname) {
			problem = "it has no secretName, and the certificate of this node does not cover the host; " +
				"add the host to name in skerry.yaml"
		}
		return host, problem, nil
	}
	secret, err := o.Secret(r.Secret)
	if errors.Is(err, meta.ErrNotFound) {
		return host, fmt.Sprintf("there is no Secret %s", r.Secret), nil
	}
	if err != nil {
		return host, "", err
	}
	host.Names = []string{r.Hostname}
	if host.Cert, host.Key, err = resource.RouteCertificate(secret, r.Hostname, o.Now()); err != nil {
		return host, err.Error(), nil
	}
	if o.tls == nil {
		return host, "the registry speaks plain HTTP; turn on tls in skerry.yaml", nil
	}
	return host, "", nil
}

// covered reports whether a certificate of this node is valid for host. It returns true without TLS.
func (o *Objects) covered(host string) bool {
	if o.tls == nil {
		return true // plain HTTP needs no certificate
	}
	_, rest, _ := strings.Cut(host, ".")
	for _, c := range o.tls.Status().Certificates {
		if slices.Contains(c.Names, host) || slices.Contains(c.Names, "*."+rest) {
			return true
		}
	}
	return false
}

// expose applies the TLS profile in next. It also serves the certificates of the routes in next, in addition to those
// of the node.
func (o *Objects) expose(ctx context.Context, before, next *Effective) {
	if o.tls != nil && !before.TLS.Equal(next.TLS) {
		o.tls.SetProfile(ctx, tls.Profile{OnlyTLS13: next.TLS.OnlyTLS13(), CipherSuites: next.TLS.CipherSuites})
	}
	if o.tls == nil || reflect.DeepEqual(before.hosts, next.hosts) {
		return // next has the hostsError of before
	}
	next.hostsError = ""
	if err := o.tls.SetHosts(ctx, next.hosts); err != nil {
		next.hostsError = err.Error()
		o.Log.WarnContext(ctx, "cannot serve the certificates of routes", "err", err)
	}
}

// RouteProblems returns the problems of the routes that this registry serves itself, by name.
func (o *Objects) RouteProblems(routes []resource.Route) (map[string]string, error) {
	_, problems, err := o.routes(routes)
	if err != nil {
		return nil, err
	}
	for _, r := range routes {
		if r.Secret != "" && problems[r.Name] == "" {
			problems[r.Name] = cmp.Or(o.Effective().hostsError, o.tls.HostError(r.Hostname))
		}
	}
	return problems, nil
}
