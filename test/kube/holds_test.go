//go:build kube

package kube

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/test/kube/plane"
)

// holdPolicy removes the objects of guards.yaml one by one, and checks them with the permissions of a pod.
func holdPolicy(t *testing.T, p *plane.Plane, packaging string) {
	cluster, err := kube.Find(kube.Config{Kubeconfig: p.Kubeconfig("system:serviceaccount:skerry:skerry")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.HoldPolicyGap(t.Context()); !apierrors.IsForbidden(err) {
		t.Errorf("without the ClusterRole: %v", err)
	}
	after := func(want string, kubectl ...string) {
		t.Helper()
		p.Kubectl(kubectl...)
		gap, err := cluster.HoldPolicyGap(t.Context())
		for n := 0; n < 300 && err != nil && wait.For(t.Context(), 100*time.Millisecond); n++ { // roles take a moment
			gap, err = cluster.HoldPolicyGap(t.Context())
		}
		if err != nil || !strings.Contains(gap, want) || want == "" && gap != "" {
			t.Errorf("after kubectl %q: %q, %v; want %q", kubectl, gap, err, want)
		}
	}
	const binding = "validatingadmissionpolicybinding/holds.skerry.skerry.dev"
	restricted(p, "skerry")
	after("", "apply", "--filename", filepath.Join(packaging, "kubernetes", "guards.yaml"))
	after("no binding", "patch", binding, "--type=merge", `--patch={"spec": {"validationActions": ["Warn"]}}`)
	after("no binding", "delete", binding)
	after("is missing", "delete", "validatingadmissionpolicy/holds.skerry.skerry.dev")
}
