package operator

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	registryv1 "github.com/openshift/api/imageregistry/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
)

// setOf is a StatefulSet with so many pods, all as they should be.
func setOf(t *testing.T, replicas int32, change func(*statefulSet)) *statefulSet {
	t.Helper()
	s := new(statefulSet)
	if err := json.Unmarshal([]byte(`{
		"metadata": {"name": "skerry", "namespace": "skerry", "generation": 4},
		"spec": {
			"selector": {"matchLabels": {"app": "skerry"}}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
			"template": {"metadata": {"labels": {"app": "skerry"}}, "spec": {
				"volumes": [{"name": "scratch", "emptyDir": {}}],
				"containers": [{"name": "registry", "volumeMounts": [
					{"name": "data", "mountPath": "/var/lib/skerry"}, {"name": "scratch", "mountPath": "/tmp/"}]}]}}}
	}`), s); err != nil {
		t.Fatal(err)
	}
	s.Spec.Replicas, s.Status.ReadyReplicas, s.Status.UpdatedReplicas = &replicas, replicas, replicas
	if change != nil {
		change(s)
	}
	return s
}

// inPods is a registry of three pods, as its Config says.
func inPods(t *testing.T, spec string) observedState {
	t.Helper()
	s := observedState{
		set: setOf(t, 3, nil), data: "/var/lib/skerry", home: "skerry", served: byName(routes()), ca: "CA",
		service: &service{"skerry", 5000, "5000-tcp"},
	}
	s.spec.ManagementState, s.spec.Replicas = "Managed", 3
	if err := json.Unmarshal([]byte(spec), &s.spec); err != nil {
		t.Fatal(err)
	}
	return s
}

// field is the JSON of a field of the one object of a kind; "" if there is none.
func field(t *testing.T, all []object, kind, path string) string {
	t.Helper()
	i := slices.IndexFunc(all, func(o object) bool { return o.kind.name+" "+o.name == kind || o.kind.name == kind })
	if i < 0 {
		return ""
	}
	doc, err := all[i].document()
	if err != nil {
		t.Fatal(err)
	}
	var v any = doc.Object
	for name := range strings.SplitSeq(path, "/") {
		if list, is := v.([]any); is && len(list) > 0 {
			v = list[0]
		}
		m, _ := v.(map[string]any)
		v = m[name]
	}
	if v == nil {
		return ""
	}
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

const podSpec = "spec/template/spec/"

// Each row of the reference that is about pods, with the check that stands there.
func TestTheConfigIsAppliedToPods(t *testing.T) {
	ours := func(s *observedState) {
		s.set = setOf(t, 3, file(t, kube.Manager, "Apply", `{"f:spec": {"f:replicas": {}}}`))
	}
	for _, c := range []struct {
		row, spec  string
		change     func(*observedState)
		kind, path string
		want       string
	}{
		{"A3.16", `{"replicas": 5}`, ours, "StatefulSet", "spec/replicas", "5"},
		{"A3.16, G3: none is no error", `{"replicas": 0}`, ours, "StatefulSet", "spec/replicas", "0"},
		{
			"A3.18", `{"nodeSelector": {"infra": ""}}`, nil, "StatefulSet", podSpec + "nodeSelector",
			`{"infra":"","kubernetes.io/os":"linux"}`,
		},
		{"A3.19", `{"tolerations": [{"key": "infra"}]}`, nil, "StatefulSet", podSpec + "tolerations", `[{"key":"infra"}]`},
		{"A3.20", `{"rolloutStrategy": "Recreate"}`, nil, "StatefulSet", "spec/updateStrategy/type", `"RollingUpdate"`},
		{
			"A3.5", `{"unsupportedConfigOverrides": {"deployment": {"runtimeClassName": "kata"}}}`, nil,
			"StatefulSet", podSpec + "runtimeClassName", `"kata"`,
		},
		{"httpSecret replaces no pod", `{"httpSecret": "new"}`, nil, "StatefulSet", "spec/template/metadata/annotations", ""},
		{
			"the checksum of an earlier version stays", `{"httpSecret": "new"}`, func(s *observedState) {
				s.set.Spec.Template.Metadata.Annotations = map[string]string{dependenciesNote: "old", "other": "b"}
			},
			"StatefulSet", "spec/template/metadata/annotations", `{"` + dependenciesNote + `":"old"}`,
		},
		{
			"A3.5: on the pods, too", `{"unsupportedConfigOverrides": {"deployment": {"annotations": {"a": "b"}}}}`, nil,
			"StatefulSet", "spec/template/metadata/annotations", `{"a":"b"}`,
		},
		{
			"A3.8: each falls back by itself", `{"proxy": {"http": "http://ours"}}`, func(s *observedState) {
				s.proxy = registryv1.ImageRegistryConfigProxy{HTTP: "http://theirs", HTTPS: "http://theirs", NoProxy: ".local"}
			}, "StatefulSet", podSpec + "containers/env", `[{"name":"HTTP_PROXY","value":"http://ours"},` +
				`{"name":"HTTPS_PROXY","value":"http://theirs"},` +
				`{"name":"NO_PROXY","value":".local,$(KUBERNETES_SERVICE_HOST),.svc,.cluster.local"}]`,
		},
		{"A3.8: none", `{}`, nil, "StatefulSet", podSpec + "containers/env", ""},
		{"A2.2", `{"managementState": "Unmanaged"}`, nil, "StatefulSet", "spec", ""},
	} {
		t.Run(c.row, func(t *testing.T) {
			s := inPods(t, c.spec)
			if c.change != nil {
				c.change(&s)
			}
			if got := field(t, s.desired().apply, c.kind, c.path); got != c.want {
				t.Errorf("%s %s is %s, want %s", c.kind, c.path, got, c.want)
			}
		})
	}
}

// file is what the managed fields of a StatefulSet look like that a file gave something.
func file(t *testing.T, manager, operation, fields string) func(*statefulSet) {
	t.Helper()
	return func(s *statefulSet) {
		managed := fmt.Sprintf(`[{"manager": %q, "operation": %q, "fieldsV1": %s}]`, manager, operation, fields)
		if err := json.Unmarshal([]byte(managed), &s.Metadata.ManagedFields); err != nil {
			t.Fatal(err)
		}
	}
}

// Some fields are what the Config says and nothing else, whatever a file says. OpenShift's
// defaults are for what nobody says.
func TestFieldsAsAWhole(t *testing.T) {
	const (
		own    = `"labelSelector":{"matchLabels":{"app":"skerry"}}`
		policy = `"nodeAffinityPolicy":"Honor","nodeTaintsPolicy":"Honor"`
		spread = `{` + own + `,"matchLabelKeys":["controller-revision-hash"],"maxSkew":1,` + policy +
			`,"topologyKey":%q,"whenUnsatisfiable":"DoNotSchedule"}`
		given = `{"f:spec": {"f:template": {"f:spec": {"f:topologySpreadConstraints": {}, "f:containers": {` +
			`"k:{\"name\":\"registry\"}": {"f:resources": {}}}}}}}`
		resources, constraints = "containers/0/resources", "topologySpreadConstraints"
	)
	filed := func(s *observedState) { s.set = setOf(t, 3, file(t, "kubectl", "Update", given)) }
	for _, c := range []struct {
		row, spec string
		change    func(*observedState)
		path      string
		want      string // "" is as it is
	}{
		{"A3.17: defaults", `{}`, nil, resources, `{"requests":{"cpu":"100m","memory":"256Mi"}}`},
		{
			"A3.17: limits alone", `{"resources": {"limits": {"memory": "1Gi"}}}`, nil,
			resources, `{"limits":{"memory":"1Gi"}}`,
		},
		{"A3.17: a file says something", `{}`, filed, resources, ""},
		{"A3.22: defaults", `{}`, nil, constraints, "[" + fmt.Sprintf(spread, corev1.LabelHostname) + "]"},
		{
			"A3.22: with zones", `{}`, func(s *observedState) { s.labels = []string{corev1.LabelTopologyZone} }, constraints,
			"[" + fmt.Sprintf(spread, corev1.LabelHostname) + "," + fmt.Sprintf(spread, corev1.LabelTopologyZone) + "]",
		},
		{
			"A3.22: a list replaces all", `{"topologySpreadConstraints": [{"maxSkew": 2, "topologyKey": "rack",
				"whenUnsatisfiable": "ScheduleAnyway"}]}`, filed, constraints,
			`[{` + own + `,"maxSkew":2,"topologyKey":"rack","whenUnsatisfiable":"ScheduleAnyway"}]`,
		},
		{"A3.22: a file says something", `{}`, filed, constraints, ""},
		{"A3.18: none beside a nodeSelector", `{"nodeSelector": {"infra": ""}}`, nil, constraints, ""},
	} {
		t.Run(c.row, func(t *testing.T) {
			s, got := inPods(t, c.spec), ""
			if c.change != nil {
				c.change(&s)
			}
			for _, change := range s.desired().exactly {
				if change.Path != "/spec/template/spec/"+c.path {
					continue
				}
				b, err := json.Marshal(plain(t, change.Value))
				if got = string(b); err != nil {
					t.Fatal(err)
				}
			}
			if got != c.want {
				t.Errorf("%s becomes %s, want %s", c.path, got, c.want)
			}
		})
	}
}

// plain is what JSON makes of a value, with sorted fields.
func plain(t *testing.T, v any) (p any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// A2.3, A2.4: the pods go last, and their claims if they are the registry's own. Who starts
// pods again wants them.
func TestRemovedEndsThePods(t *testing.T) {
	const whenScaled = "spec/persistentVolumeClaimRetentionPolicy/whenScaled"
	for storage, want := range map[string]string{"Managed": `"Delete"`, "Unmanaged": `"Retain"`, "": `"Retain"`} {
		s := inPods(t, `{"managementState": "Removed", "storage": {"managementState": "`+storage+`"}}`)
		s.routes = []route{
			{kind: routes(), name: "ours", ours: true}, {kind: routes(), name: "theirs"},
		}
		w := s.desired()
		if w.last == nil || len(w.apply) > 0 || len(w.remove) != 1 || w.remove[0].name != "ours" {
			t.Fatalf("wanted: %+v", w)
		}
		last := []object{*w.last}
		n, claims := field(t, last, "StatefulSet", "spec/replicas"), field(t, last, "StatefulSet", whenScaled)
		if n != "0" || claims != want {
			t.Errorf("storage %q: %s pods, claims %s, want %s", storage, n, claims, want)
		}
		s.ended = true
		if w := s.desired(); w.last != nil {
			t.Errorf("pods that were started again end again: %+v", w.last)
		}
		s.set = setOf(t, 3, file(t, kube.Manager, "Apply", `{"f:spec": {"f:replicas": {}}}`))
		if w := s.desired(); w.last == nil {
			t.Error("they stay when who was to end them ended first")
		}
	}
}

// A5.16: data that ends with its pod.
func TestTheVolumeOfTheData(t *testing.T) {
	set := setOf(t, 1, nil)
	for dir, fleeting := range map[string]bool{
		"/var/lib/skerry": false, "/var/lib/skerry/data": false, "/tmp/data": true, "/var/lib/skerry2": true,
	} {
		if got := set.isEphemeral(dir); got != fleeting {
			t.Errorf("%s: fleeting %v, want %v", dir, got, fleeting)
		}
	}
}

func TestRoutes(t *testing.T) {
	const own = `{"routes": [{"name": "r", "hostname": "r.example", "secretName": "cert"}]}`
	cert := map[string]secret{"cert": {
		data: map[string][]byte{"tls.crt": []byte("C"), "tls.key": []byte("K"), "tls.cacrt": []byte("A")}, at: "skerry",
	}}
	for _, c := range []struct {
		row, spec        string
		change           func(*observedState)
		kind, path, want string
		wrong            string
	}{
		{"A6.1", `{"defaultRoute": true}`, nil, "Route default-route", "spec/tls/termination", `"reencrypt"`, ""},
		{"A6.1: the router names it", `{"defaultRoute": true}`, nil, "Route default-route", "spec/host", "", ""},
		{"A6.1: the port", `{"defaultRoute": true}`, nil, "Route default-route", "spec/port/targetPort", `"5000-tcp"`, ""},
		{
			"A6.1: ours", `{"defaultRoute": true}`, nil, "Route", "metadata/annotations",
			`{"imageregistry.openshift.io":"true"}`, "",
		},
		{"A6.2", own, nil, "Route r", "spec/tls", `{"caCertificate":"A","certificate":"C","destinationCACertificate":"CA",` +
			`"key":"K","termination":"reencrypt"}`, ""},
		{
			"A6.2: OpenShift's routers know its own CA", own, func(s *observedState) { s.serviceCA = true },
			"Route", "spec/tls/destinationCACertificate", "", "",
		},
		{"A6.2: no Secret", own, func(s *observedState) { s.secrets = nil }, "Route", "spec", "", "there is no Secret"},
		{"an Ingress needs its Secret in the cluster", own, func(s *observedState) {
			s.served, s.secrets = nil, map[string]secret{"cert": {own: true}}
		}, "Ingress", "spec", "", "create it with kubectl --namespace"},
		{"not over somebody else's", own, func(s *observedState) {
			s.routes = []route{{kind: routes(), name: "r"}}
		}, "Route", "spec", "", "somebody else"},
		{
			"an Ingress", own, func(s *observedState) { s.served = nil }, "Ingress", "spec/tls",
			`[{"hosts":["r.example"],"secretName":"cert"}]`, "",
		},
		{
			"an Ingress whose Secret is elsewhere", own, func(s *observedState) {
				s.served, s.secrets = nil, map[string]secret{"cert": {at: "openshift-image-registry"}}
			}, "Ingress", "spec", "", "have cert in skerry",
		},
		{
			"an Ingress without a name", `{"defaultRoute": true}`, func(s *observedState) { s.served = nil },
			"Ingress", "spec", "", "needs a hostname",
		},
		{
			"for a Gateway", own, func(s *observedState) {
				s.served, s.gateway, s.gatewayKind = byName(tlsRoutes("v1")), "infra/public", "TLSRoute"
			},
			"TLSRoute", "spec/parentRefs", `[{"name":"public","namespace":"infra"}]`, "",
		},
		{
			"for a Gateway that ends TLS", own, func(s *observedState) {
				s.served, s.gateway = byName(httpRoutes(), tlsPolicies("v1")), "public"
			},
			"BackendTLSPolicy", "spec/validation/caCertificateRefs",
			`[{"group":"","kind":"ConfigMap","name":"image-registry-ca"}]`, "",
		},
		{
			"for a Gateway that cannot speak TLS", own, func(s *observedState) {
				s.served, s.gateway = byName(httpRoutes()), "public"
			},
			"BackendTLSPolicy", "spec", "", "the cluster has no BackendTLSPolicy",
		},
		{
			"an Ingress of a controller that has its own word for TLS", own, func(s *observedState) { s.served = nil },
			"Ingress", "metadata/annotations", `{"haproxy-ingress.github.io/backend-protocol":"h1-ssl",` +
				`"haproxy.org/server-ssl":"true","imageregistry.openshift.io":"true",` +
				`"ingress.cilium.io/tls-passthrough":"enabled","nginx.ingress.kubernetes.io/backend-protocol":"HTTPS",` +
				`"nginx.ingress.kubernetes.io/proxy-body-size":"0",` +
				`"nginx.ingress.kubernetes.io/proxy-request-buffering":"off",` +
				`"projectcontour.io/response-timeout":"infinity"}`, "",
		},
	} {
		t.Run(c.row, func(t *testing.T) {
			s := inPods(t, c.spec)
			s.secrets = cert
			if c.change != nil {
				c.change(&s)
			}
			w := s.desired()
			if got := field(t, w.apply, c.kind, c.path); got != c.want {
				t.Errorf("%s %s is %s, want %s", c.kind, c.path, got, c.want)
			}
			if got := strings.Join(w.came.Routes, "\n"); !strings.Contains(got, c.wrong) || (got == "") != (c.wrong == "") {
				t.Errorf("it says %q, want %q", got, c.wrong)
			}
		})
	}
}

// A6.3, A6.4, A9.2: what there is of routes.
func TestRoutesAreRead(t *testing.T) {
	read := func(k kind, doc string) route {
		t.Helper()
		u := new(unstructured.Unstructured)
		if err := u.UnmarshalJSON([]byte(doc)); err != nil {
			t.Fatal(err)
		}
		r, err := routeOf(k, u)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	const ours = `"annotations": {"imageregistry.openshift.io": "true"}`
	s := inPods(t, `{"defaultRoute": true}`)
	s.routes = []route{
		read(routes(), `{"kind": "Route", "metadata": {"name": "default-route", `+ours+`}, "status": {"ingress": [
			{"host": "default.apps", "routerName": "r", "conditions": [{"type": "Admitted", "status": "True"}]}]}}`),
		read(routes(), `{"kind": "Route", "metadata": {"name": "old", `+ours+`}}`),
		read(routes(), `{"kind": "Route", "metadata": {"name": "by-hand"}}`),
	}
	w := s.desired()
	if w.came.Default != "default.apps" || len(w.came.Routes) > 0 {
		t.Errorf("default %q, wrong %q", w.came.Default, w.came.Routes)
	}
	if len(w.remove) != 1 || w.remove[0].name != "old" {
		t.Errorf("removed: %+v", w.remove)
	}
	taken := read(routes(), `{"kind": "Route", "metadata": {"name": "b", `+ours+`}, "status": {"ingress": [
		{"host": "b.example", "routerName": "r", "conditions": [
			{"type": "Admitted", "status": "False", "message": "taken"}]}]}}`)
	if want := "route b (host b.example, router r) not admitted: taken"; taken.wrong != want {
		t.Errorf("%q, want %q", taken.wrong, want)
	}
	i := read(ingresses(), `{"kind": "Ingress", "metadata": {"name": "i"}, "spec": {"rules": [{"host": "i.example"}]},
		"status": {"loadBalancer": {"ingress": [{"ip": "10.0.0.1"}]}}}`)
	if !slices.Equal(i.hosts, []string{"i.example"}) {
		t.Errorf("hosts of an Ingress: %q", i.hosts)
	}
}

// Clients come in by what there is, while a Secret or the Service is made anew.
func TestRoutesStayWhatTheyWere(t *testing.T) {
	for name, lose := range map[string]func(*observedState){
		"Service": func(s *observedState) { s.service = nil },
		"Secret":  func(s *observedState) { s.secrets = nil },
	} {
		s := inPods(t, `{"routes": [{"name": "r", "hostname": "r.example", "secretName": "cert"}]}`)
		s.served, s.gateway = byName(httpRoutes()), "public"
		s.routes = []route{
			{kind: httpRoutes(), name: "r", ours: true, hosts: []string{"r.example"}},
			{kind: tlsPolicies("v1"), name: "skerry", ours: true},
			{kind: httpRoutes(), name: "old", ours: true},
		}
		lose(&s)
		w := s.desired()
		if len(w.remove) != 1 || w.remove[0].name != "old" || !slices.Contains(w.came.Hosts, "r.example") {
			t.Errorf("without its %s: %v go, %v are published", name, w.remove, w.came.Hosts)
		}
		if len(w.came.Routes) != 1 {
			t.Errorf("without its %s it says %q", name, w.came.Routes)
		}
	}
}

// Routers look for the Service's name of a port: in OpenShift that is another one than the pods'.
func TestThePortOfAService(t *testing.T) {
	var s corev1.Service
	if err := json.Unmarshal([]byte(`{"metadata": {"name": "image-registry"},
		"spec": {"ports": [{"name": "5000-tcp", "port": 5000, "targetPort": "registry"}]}}`), &s); err != nil {
		t.Fatal(err)
	}
	if got, want := *serviceOf(s), (service{"image-registry", 5000, "5000-tcp"}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// A7: certificates for nodes, by host.
func TestCertificates(t *testing.T) {
	s := inPods(t, `{}`)
	s.openshift, s.storageCA = true, "STORE"
	s.trusted = map[string][]byte{"r.example..5000": []byte("R")}
	const own = `"skerry.skerry.svc..5000":"CA\nSTORE","skerry.skerry.svc.cluster.local..5000":"CA\nSTORE"`
	for kind, want := range map[string]string{
		"ConfigMap image-registry-certificates": `{"r.example..5000":"R",` + own + `,"storage-ca-bundle.pem":"STORE"}`,
		"ConfigMap image-registry-ca":           `{` + own + `}`,
		"ConfigMap serviceca":                   "",
	} {
		if got := field(t, s.desired().trust, kind, "data"); got != want {
			t.Errorf("%s: %s, want %s", kind, got, want)
		}
	}
	s.spec.DisableRedirect, s.openshift = true, false // A7.3: nobody is sent on
	const where = "metadata/namespace"
	if got := field(t, s.desired().trust, "ConfigMap", "data"); strings.Contains(got, `CA\nSTORE`) {
		t.Errorf("with disableRedirect: %s", got)
	}
	if got := field(t, s.desired().trust, "ConfigMap", where); got != `"skerry"` {
		t.Errorf("in a plain cluster they are in %s", got)
	}
}

func TestAMissingServiceIsReported(t *testing.T) {
	for _, c := range []struct {
		home    string
		service *service
		missing bool
	}{
		{"skerry", &service{name: "other"}, false},
		{"skerry", nil, true},
		{"openshift-image-registry", &service{name: "image-registry"}, false},
		{"openshift-image-registry", &service{name: "other"}, true},
		{"openshift-image-registry", nil, true},
	} {
		s := inPods(t, `{}`)
		s.openshift, s.home, s.service = true, c.home, c.service
		if w := s.desired(); (w.came.NoService != "") != c.missing || (len(w.wrong) > 0) != c.missing {
			t.Errorf("in %s with %v: %q and %q", c.home, c.service, w.came.NoService, w.wrong)
		}
	}
}
