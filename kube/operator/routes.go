package operator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	registryv1 "github.com/openshift/api/imageregistry/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// defaultRoute is the name of the route for spec.defaultRoute.
const defaultRoute = "default-route"

// A route is an existing object through which clients outside of the cluster reach the registry: a Route, an Ingress, a
// TLSRoute or an HTTPRoute.
type route struct {
	object
	ours  bool
	hosts []string
	wrong string // why it does not work; empty if no problem is known
}

// routeOf reads a route from an object.
func routeOf(k kind, o *unstructured.Unstructured) (route, error) {
	r := route{kind: k, namespace: o.GetNamespace(), name: o.GetName()}
	r.ours = o.GetAnnotations()[ownerNote] == "true"
	type conditions []struct{ Type, Status, Message string }
	var found struct {
		Spec struct {
			Rules     []struct{ Host string }
			Hostnames []string
		}
		Status struct {
			Ingress []struct {
				Host, RouterName string
				Conditions       conditions
			}
			Parents []struct{ Conditions conditions }
		}
	}
	if k.name == ingresses().name {
		unstructured.RemoveNestedField(o.Object, "status") // the status of an Ingress has another form, and no conditions
	}
	if err := read(o, &found); err != nil {
		return r, err
	}
	r.hosts = found.Spec.Hostnames
	for _, rule := range found.Spec.Rules {
		if rule.Host != "" {
			r.hosts = append(r.hosts, rule.Host)
		}
	}
	refused := func(all conditions, kind, where string) {
		for _, c := range all {
			if c.Type == kind && c.Status != "True" {
				r.wrong = fmt.Sprintf("route %s (%s) not admitted: %s", r.name, where, c.Message)
			}
		}
	}
	for _, i := range found.Status.Ingress {
		refused(i.Conditions, "Admitted", "host "+i.Host+", router "+i.RouterName)
		if i.Host != "" && !slices.Contains(r.hosts, i.Host) {
			r.hosts = append(r.hosts, i.Host)
		}
	}
	for _, p := range found.Status.Parents {
		refused(p.Conditions, "Accepted", "host "+strings.Join(r.hosts, ", "))
	}
	return r, nil
}

// addExistingRoutes adds the existing routes, and their problems, to the result.
func (s observedState) addExistingRoutes(w *desiredState) {
	for _, r := range s.routes {
		gone := slices.ContainsFunc(w.remove, func(o object) bool { return o.kind == r.kind && o.name == r.name })
		if !r.ours || gone {
			continue
		}
		if r.wrong != "" {
			w.came.Routes = append(w.came.Routes, r.wrong)
		}
		if r.name == defaultRoute && len(r.hosts) > 0 {
			w.came.Default = r.hosts[0]
			continue
		}
		w.came.Hosts = append(w.came.Hosts, r.hosts...)
	}
}

// obsoleteRoutes returns the routes that were created here and are no longer wanted. It keeps routes with the names in
// kept, and what a Gateway needs for them.
func (s observedState) obsoleteRoutes(wanted []object, kept []string) (gone []object) {
	for _, r := range s.routes {
		stays := slices.ContainsFunc(wanted, func(o object) bool { return o.kind == r.kind && o.name == r.name }) ||
			slices.Contains(kept, r.name) || len(kept) > 0 && r.kind.name == tlsPolicy
		if r.ours && !stays {
			gone = append(gone, r.object)
		}
	}
	return gone
}

// wantedRoutes returns the routes that the Config demands. If a route cannot be created, the result has the reason, and
// kept has its name. The existing route stays then, because clients use it while its Secret or the Service is replaced.
func (s observedState) wantedRoutes(w *desiredState) (all []object, kept []string) {
	asked := slices.Clone(s.spec.Routes)
	if s.spec.DefaultRoute {
		asked = append(asked, registryv1.ImageRegistryConfigRoute{Name: defaultRoute})
	}
	for _, r := range asked {
		made, err := s.route(r)
		if err != nil {
			w.came.Routes = append(w.came.Routes, fmt.Sprintf("route %s (host %s): %v", r.Name, r.Hostname, err))
			kept = append(kept, r.Name)
			continue
		}
		all = append(all, made)
	}
	switch {
	case !slices.ContainsFunc(all, func(o object) bool { return o.kind == httpRoutes() }):
	case !s.serves(tlsPolicy):
		w.came.Routes = append(w.came.Routes, "the Gateway cannot speak TLS with the registry: the cluster has no "+
			tlsPolicy+"; install the Gateway API 1.4, or its experimental channel before that")
	default:
		all = append(all, s.behindGateway())
	}
	return all, kept
}

// serves reports whether the cluster has the kind with this name.
func (s observedState) serves(name string) bool {
	_, has := s.served[name]
	return has
}

// kindOf returns the kind for a route. A kind that the cluster gains must not replace a route that works, so only the
// Config can change the kind of an existing route.
//
//	existing route         without a Gateway        with a Gateway
//	Route                  Route                    Route
//	TLSRoute, HTTPRoute    as for none              the same kind
//	Ingress                Ingress                  as for none
//	none                   Route, or else Ingress   HTTPRoute, or the kind in gatewayKindNote
//
// The Gateway counts only if the cluster has the Gateway API, and if the route has a hostname.
func (s observedState) kindOf(r registryv1.ImageRegistryConfigRoute) (kind, error) {
	exists := func(name string) bool {
		return slices.ContainsFunc(s.routes, func(o route) bool { return o.ours && o.name == r.Name && o.kind.name == name })
	}
	hasGatewayAPI := s.serves(httpRoute) || s.serves(tlsRoute)
	byGateway := s.gateway != "" && hasGatewayAPI && r.Hostname != ""

	switch {
	case exists(routes().name):
		return routes(), nil
	case byGateway && exists(tlsRoute):
		return s.served[tlsRoute], nil
	case byGateway && exists(httpRoute):
		return httpRoutes(), nil
	case byGateway:
		return s.newGatewayKind()
	case s.serves(routes().name) && !exists(ingresses().name):
		return routes(), nil
	}
	return ingresses(), nil
}

// newGatewayKind returns the kind for a new route through the Gateway.
func (s observedState) newGatewayKind() (kind, error) {
	name := cmp.Or(s.gatewayKind, httpRoute)
	if name != httpRoute && name != tlsRoute {
		return kind{}, fmt.Errorf("the annotation %s is %.40q; use HTTPRoute or TLSRoute", gatewayKindNote, name)
	}
	if !s.serves(name) {
		return kind{}, fmt.Errorf("the cluster has no %s; install that kind, or change the annotation %s",
			name, gatewayKindNote)
	}
	return s.served[name], nil
}

// route returns the object for a route.
func (s observedState) route(r registryv1.ImageRegistryConfigRoute) (object, error) {
	k, err := s.kindOf(r)
	if err != nil {
		return object{}, err
	}

	made := object{kind: k, namespace: s.set.Metadata.Namespace, name: r.Name}
	if s.service == nil {
		return made, fmt.Errorf("no Service leads to the registry's pods")
	}
	foreign := func(o route) bool { return o.kind == made.kind && o.name == made.name && !o.ours }
	if slices.ContainsFunc(s.routes, foreign) {
		return made, fmt.Errorf("there is a %s of that name, made by somebody else", k.name)
	}
	cert, has := s.secrets[r.SecretName]
	if r.SecretName != "" && !has {
		return made, fmt.Errorf("there is no Secret %s/%s", made.namespace, r.SecretName)
	}
	about := map[string]string{ownerNote: "true"}
	if k.name != routes().name && r.Hostname == "" {
		return made, fmt.Errorf("it needs a hostname: nothing in this cluster would give it one")
	}
	var spec map[string]any
	switch k.name {
	case routes().name:
		spec = s.reencrypt(r.Hostname, cert.data)
	case ingresses().name:
		if cert.own {
			return made, fmt.Errorf("an Ingress cannot read the registry's own Secret %s; create it with kubectl --namespace %s",
				r.SecretName, made.namespace)
		}
		if has && cert.at != "" && cert.at != made.namespace {
			return made, fmt.Errorf("an Ingress takes its Secret from its own namespace: have %s in %s, not in %s",
				r.SecretName, made.namespace, cert.at)
		}
		spec = s.ingress(r)
		maps.Copy(about, encrypted())
	default:
		spec = s.throughGateway(r)
	}
	made.fields = map[string]any{"metadata": annotated(about), "spec": spec}
	return made, nil
}

// reencrypt returns the spec of a Route. Its router uses TLS with clients, with the certificate in the Secret or its
// own, and also with the registry.
func (s observedState) reencrypt(host string, cert map[string][]byte) map[string]any {
	tls := map[string]any{"termination": "reencrypt"}
	for field, key := range map[string]string{
		"certificate": corev1.TLSCertKey, "key": corev1.TLSPrivateKeyKey, "caCertificate": "tls.cacrt",
	} {
		if len(cert[key]) > 0 {
			tls[field] = string(cert[key])
		}
	}
	if s.ca != "" && !s.serviceCA {
		tls["destinationCACertificate"] = s.ca
	}
	spec := map[string]any{"to": map[string]any{"kind": "Service", "name": s.service.name}, "tls": tls}
	if s.service.portName != "" { // routers look for the name of the Service's port, not for that of the pods
		spec["port"] = map[string]any{"targetPort": s.service.portName}
	}
	if host != "" {
		spec["host"] = host
	}
	return spec
}

// encrypted returns annotations that tell Ingress controllers to use TLS with the registry, and to accept large images.
// Traefik and Contour expect those for TLS on the Service.
func encrypted() map[string]string {
	return map[string]string{
		"haproxy-ingress.github.io/backend-protocol":          "h1-ssl",
		"haproxy.org/server-ssl":                              "true",
		"ingress.cilium.io/tls-passthrough":                   "enabled",
		"nginx.ingress.kubernetes.io/backend-protocol":        "HTTPS",
		"nginx.ingress.kubernetes.io/proxy-body-size":         "0",
		"nginx.ingress.kubernetes.io/proxy-request-buffering": "off",
		"projectcontour.io/response-timeout":                  "infinity",
	}
}

// ingress returns the spec of an Ingress.
func (s observedState) ingress(r registryv1.ImageRegistryConfigRoute) map[string]any {
	tls := map[string]any{"hosts": []string{r.Hostname}}
	if r.SecretName != "" {
		tls["secretName"] = r.SecretName
	}
	backend := map[string]any{"service": map[string]any{
		"name": s.service.name, "port": map[string]any{"number": s.service.port},
	}}
	path := map[string]any{"path": "/", "pathType": "Prefix", "backend": backend}
	return map[string]any{
		"tls":   []any{tls},
		"rules": []any{map[string]any{"host": r.Hostname, "http": map[string]any{"paths": []any{path}}}},
	}
}

// behindGateway returns the policy by which a Gateway that ends its clients' TLS connections uses TLS with the
// registry, too.
func (s observedState) behindGateway() object {
	namespace := s.set.Metadata.Namespace
	trust := map[string]any{"hostname": s.service.name + "." + namespace + ".svc", "wellKnownCACertificates": "System"}
	if s.ca != "" {
		delete(trust, "wellKnownCACertificates")
		trust["caCertificateRefs"] = []any{map[string]any{"group": "", "kind": "ConfigMap", "name": ownCAName}}
	}
	return object{kind: s.served[tlsPolicy], namespace: namespace, name: s.service.name, fields: map[string]any{
		"metadata": annotated(map[string]string{ownerNote: "true"}),
		"spec": map[string]any{
			"targetRefs": []any{map[string]any{"group": "", "kind": "Service", "name": s.service.name}},
			"validation": trust,
		},
	}}
}

// throughGateway returns the spec of a TLSRoute or an HTTPRoute. Behind a TLSRoute, the registry itself uses the
// certificate of the route. For an HTTPRoute, the Gateway must have it.
func (s observedState) throughGateway(r registryv1.ImageRegistryConfigRoute) map[string]any {
	parent := map[string]any{"name": s.gateway}
	if namespace, name, both := strings.Cut(s.gateway, "/"); both {
		parent = map[string]any{"namespace": namespace, "name": name}
	}
	return map[string]any{
		"parentRefs": []any{parent},
		"hostnames":  []string{r.Hostname},
		"rules": []any{map[string]any{"backendRefs": []any{map[string]any{
			"name": s.service.name, "port": s.service.port,
		}}}},
	}
}
