//go:build kube

package kube

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// charts renders the chart as people might want it.
func charts(t *testing.T, p *plane.Plane, packaging string) {
	t.Helper()
	restricted(p, "images")
	for _, values := range [][]string{
		nil,
		{
			"replicas=3", "image=registry.example/skerry:1", "storage.size=1Ti", "storage.class=fast", "zones=require",
			"service.type=LoadBalancer", "ingress.host=registry.example", "ingress.class=nginx", "ingress.tlsSecret=tls",
			"settings.log-level=debug", "names={a.example,b.example}", "resources.limits.memory=1Gi", "nodeSelector.disk=ssd",
			"pullSecrets={opens}", "service.nodePort=30500", "priorityClassName=system-node-critical",
			"podAnnotations.port=4711", "podLabels.team=platform",
			"affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=cabinet",
			"extraVolumes[0].name=own", "extraVolumes[0].secret.secretName=own-certificate",
			"extraVolumeMounts[0].name=own", "extraVolumeMounts[0].mountPath=/etc/own",
		},
	} {
		args := []string{
			"template", "any", filepath.Join(packaging, "helm"), "--namespace", "images", "--include-crds",
			"--kube-version", "1.34",
		}
		for _, v := range values {
			args = append(args, "--set", v)
		}
		documents := rendered(t, args...)
		accepted(t, p, documents)
		for _, v := range values {
			_, value, _ := strings.Cut(v, "=")
			value, _, _ = strings.Cut(strings.Trim(value, "{}"), ",")
			if value = strings.Replace(value, "require", "DoNotSchedule", 1); !strings.Contains(documents, value) {
				t.Errorf("%s changes nothing", v)
			}
		}
	}
	// Only what comes from outside can lose its address on the way.
	for kind, want := range map[string]bool{"ClusterIP": false, "NodePort": false, "LoadBalancer": true} {
		documents := rendered(t, "template", "any", filepath.Join(packaging, "helm"), "--kube-version", "1.34",
			"--set", "service.type="+kind)
		if strings.Contains(documents, "externalTrafficPolicy: Local") != want {
			t.Errorf("service of type %s: externalTrafficPolicy Local is %t, want %t", kind, !want, want)
		}
	}
	products(t, packaging)
	argoOnOpenShift(t, packaging)
	timeouts(t, packaging)
	if out, err := exec.CommandContext(t.Context(), "helm", "template", filepath.Join(packaging, "helm"),
		"--set", "replica=3").CombinedOutput(); err == nil || !strings.Contains(string(out), "replica") {
		t.Errorf("a value that there is not: %v: %s", err, out)
	}
}

// products renders the chart for the APIs of several kinds of clusters. One API decides about the user of the pods, and
// another about roles and triggers.
func products(t *testing.T, packaging string) {
	t.Helper()
	const security, images = "security.openshift.io/v1", "image.openshift.io/v1"
	const streams = images + "," + images + "/ImageStream"
	for name, c := range map[string]struct {
		apis        string
		user, roles bool
	}{
		"OpenShift":                       {security + "," + images, false, false},
		"OpenShift, with kinds":           {security + "," + streams + "," + images + "/ImageSignature", false, false},
		"MicroShift":                      {security + ",route.openshift.io/v1", false, true},
		"Kubernetes, with our own stream": {streams, true, true},
	} {
		documents := rendered(t, "template", "any", filepath.Join(packaging, "helm"), "--namespace", "images",
			"--kube-version", "1.34", "--api-versions", c.apis)
		for text, want := range map[string]bool{
			"runAsUser": c.user, "runAsGroup": c.user, "fsGroup:": c.user,
			"system:image-puller": c.roles, "images:triggers": c.roles,
		} {
			if strings.Contains(documents, text) != want {
				t.Errorf("%s: the chart has %s: %t, want %t", name, text, !want, want)
			}
		}
	}
}

// argoOnOpenShift renders the chart with the kinds that Argo CD shows, which are those that it can list and watch.
func argoOnOpenShift(t *testing.T, packaging string) {
	t.Helper()
	const roles = "system:image-puller system:image-pusher system:image-pruner " +
		"registry-viewer registry-editor registry-admin"
	args := []string{
		"template", "any", filepath.Join(packaging, "helm"), "--namespace", "images", "--kube-version", "1.34",
		"--api-versions", "image.openshift.io/v1,image.openshift.io/v1/ImageStream,config.openshift.io/v1/ClusterVersion",
	}
	out, err := exec.CommandContext(t.Context(), "helm", args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), roles+" argocd.argoproj.io/sync-options=Prune=false") {
		t.Errorf("with the default values: %v: %.500s", err, out)
	}

	documents := rendered(t, append(args, "--set", "roles=false")...)
	for _, name := range append(strings.Fields(roles), "images:triggers") {
		if strings.Contains(documents, "name: "+name) {
			t.Errorf("with roles=false, the chart has %s", name)
		}
	}
}

func TestTheChartRecognizesOpenShiftOrIsTold(t *testing.T) {
	const down = "config.openshift.io/v1,config.openshift.io/v1/ClusterVersion" // without openshift-apiserver
	const up = down + ",security.openshift.io/v1,image.openshift.io/v1,image.openshift.io/v1/ImageStream"
	chart := filepath.Join(skerry.ModuleRoot(t), "packaging", "helm")
	args := func(apis, values string) []string {
		return []string{"template", "any", chart, "--kube-version", "1.34", "--api-versions", apis, "--set", values}
	}

	openShift, plain := rendered(t, args(up, "roles=false")...), rendered(t, args("v1", "roles=true")...)
	if strings.Contains(openShift, "runAsUser") || !strings.Contains(plain, "runAsUser") {
		t.Error("only plain Kubernetes must get runAsUser")
	}
	for _, c := range []struct{ apis, values, want string }{
		{down, "roles=false", openShift},
		{down, "roles=false,openshift=null", openShift}, // the values of an earlier chart
		{"v1", "openshift=true", openShift},
		{down, "openshift=false", plain},
		{up, "openshift=false", plain},
	} {
		if rendered(t, args(c.apis, c.values)...) != c.want {
			t.Errorf("with %s and %s, the chart is for another cluster", c.apis, c.values)
		}
	}

	for values, want := range map[string]string{
		"roles=true": "Prune=false", "openshift=true": "Prune=false", "roles=false,openshift=yes": "schema",
	} {
		out, err := exec.CommandContext(t.Context(), "helm", args(down, values)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("with %s: %v: %.500s", values, err, out)
		}
	}
}

// timeouts checks that no default of another program cuts a transfer short, or keeps a hung process alive.
func timeouts(t *testing.T, packaging string) {
	t.Helper()
	// The values of an earlier chart lack the annotation.
	documents := rendered(t, "template", "any", filepath.Join(packaging, "helm"), "--kube-version", "1.34",
		"--set", `ingress.host=registry.example,ingress.annotations.projectcontour\.io/response-timeout=null`)
	if !strings.Contains(documents, "projectcontour.io/response-timeout: infinity") {
		t.Error("the Ingress leaves Contour's limit for a response")
	}
	if n := strings.Count(documents, "terminationGracePeriodSeconds: 45\n"); n != 2 {
		t.Errorf("%d probes have their own grace period, want the startup probe and the liveness probe", n)
	}
}

// upgraded installs the chart, and gives it other values when somebody has scaled it.
func upgraded(t *testing.T, p *plane.Plane, packaging string) {
	t.Helper()
	helm := func(verb string, args ...string) string {
		return rendered(t, append([]string{
			verb, "any", filepath.Join(packaging, "helm"), "--namespace", "images", "--kubeconfig", p.Admin,
		}, args...)...)
	}
	replicas := func(want string) {
		t.Helper()
		got := p.Kubectl("get", "statefulset/skerry", "--namespace", "images", "--output", "jsonpath={.spec.replicas}")
		if got != want {
			t.Errorf("there are to be %s nodes, want %s", got, want)
		}
	}
	if notes := helm("install"); !strings.Contains(notes, "exec -it -n images skerry-0") {
		t.Errorf("nobody is told how to come in: %s", notes)
	}
	replicas("1")
	p.Kubectl("scale", "statefulset/skerry", "--namespace", "images", "--replicas", "3")
	helm("upgrade", "--set", "image=registry.example/skerry:2")
	replicas("3")
	rendered(t, "rollback", "any", "--namespace", "images", "--kubeconfig", p.Admin)
	replicas("3")
	helm("upgrade", "--set", "replicas=5")
	helm("upgrade", "--set", "image=registry.example/skerry:3")
	replicas("5")
	p.Kubectl("scale", "statefulset/skerry", "--namespace", "images", "--replicas", "4")
	helm("upgrade", "--set", "image=registry.example/skerry:4")
	replicas("4")
	helm("upgrade", "--set", "replicas=2")
	p.Kubectl("scale", "statefulset/skerry", "--namespace", "images", "--replicas", "3")
	if notes := helm("upgrade", "--set", "replicas=2"); !strings.Contains(notes, "keeps its current number, 3") {
		t.Errorf("the notes do not say that the value has no effect: %s", notes)
	}
	replicas("3")
	rendered(t, "uninstall", "any", "--namespace", "images", "--kubeconfig", p.Admin)
}

func rendered(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "helm", args...).Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		t.Fatalf("helm %v: %v: %s", args, err, exit.Stderr)
	} else if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
