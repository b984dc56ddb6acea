package operator

import (
	"slices"
	"strings"
	"testing"
)

func byName(kinds ...kind) map[string]kind {
	all := map[string]kind{}
	for _, k := range kinds {
		all[k.name] = k
	}
	return all
}

func TestOnlyTheConfigChangesTheKindOfARoute(t *testing.T) {
	old := []kind{ingresses(), httpRoutes(), tlsPolicies("v1")}
	gatewayAPI := append(slices.Clone(old), tlsRoutes("v1"))
	openShift := append(slices.Clone(gatewayAPI), routes())
	for name, c := range map[string]struct {
		served         []kind
		gateway, asked string
		existing       kind
		want           string // the kinds that are applied
		removed        bool   // the existing route
		problem        string
	}{
		"no Gateway":       {served: gatewayAPI, want: "Ingress"},
		"no Gateway API":   {served: []kind{ingresses()}, gateway: "g", want: "Ingress"},
		"new":              {served: gatewayAPI, gateway: "g", want: "HTTPRoute BackendTLSPolicy"},
		"new on OpenShift": {served: openShift, gateway: "g", want: "HTTPRoute BackendTLSPolicy"},
		"TLS is asked for": {served: gatewayAPI, gateway: "g", asked: "TLSRoute", want: "TLSRoute"},
		"TLS is missing":   {served: old, gateway: "g", asked: "TLSRoute", problem: "the cluster has no TLSRoute"},
		"a wrong kind":     {served: openShift, gateway: "g", asked: "Route", problem: "use HTTPRoute or TLSRoute"},

		"a TLSRoute stays": {served: gatewayAPI, gateway: "g", existing: tlsRoutes("v1"), want: "TLSRoute"},
		"a Route stays":    {served: openShift, gateway: "g", existing: routes(), want: "Route"},
		"an Ingress stays": {served: openShift, existing: ingresses(), want: "Ingress"},
		"an HTTPRoute stays": {
			served: gatewayAPI, gateway: "g", asked: "TLSRoute", existing: httpRoutes(), want: "HTTPRoute BackendTLSPolicy",
		},
		"the Gateway is set": {
			served: gatewayAPI, gateway: "g", existing: ingresses(), want: "HTTPRoute BackendTLSPolicy", removed: true,
		},
		"the Gateway is unset": {served: gatewayAPI, existing: httpRoutes(), want: "Ingress", removed: true},
	} {
		s := inPods(t, `{"routes": [{"name": "r", "hostname": "r.example"}]}`)
		s.served, s.gateway, s.gatewayKind = byName(c.served...), c.gateway, c.asked
		if c.existing != (kind{}) {
			s.routes = []route{{kind: c.existing, name: "r", ours: true}}
		}

		var w desiredState
		made, kept := s.wantedRoutes(&w)
		var kinds []string
		for _, o := range made {
			kinds = append(kinds, o.kind.name)
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: %q are applied, want %q", name, got, c.want)
		}
		if gone := s.obsoleteRoutes(made, kept); (len(gone) > 0) != c.removed {
			t.Errorf("%s: %v are removed", name, gone)
		}
		if got := strings.Join(w.came.Routes, "\n"); !strings.Contains(got, c.problem) || (got == "") != (c.problem == "") {
			t.Errorf("%s: the status has %q, want %q", name, got, c.problem)
		}
	}
}

// Only OpenShift's router can give a route a hostname.
func TestTheDefaultRouteIgnoresTheGateway(t *testing.T) {
	s := inPods(t, `{"defaultRoute": true}`)
	s.served, s.gateway = byName(routes(), httpRoutes()), "g"
	if made, _ := s.wantedRoutes(new(desiredState)); len(made) != 1 || made[0].kind != routes() {
		t.Errorf("%v are applied, want a Route", made)
	}
}
