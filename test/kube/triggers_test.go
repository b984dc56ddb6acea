//go:build kube

package kube

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// limitedTriggers runs two nodes with the permissions of the chart, and changes the value triggers.
func limitedTriggers(t *testing.T, p *plane.Plane, packaging string) {
	const account = "system:serviceaccount:limited:skerry"
	helm := func(triggers string) {
		rendered(t, "upgrade", "--install", "any", filepath.Join(packaging, "helm"), "--namespace", "limited",
			"--create-namespace", "--kubeconfig", p.Admin, "--set", "triggers="+triggers)
	}
	p.Kubectl("create", "namespace", "shop")
	helm("{shop,default,shop}")
	config := p.Kubeconfig(account, "system:serviceaccounts")
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", config, "--name", "127.0.0.1"}})
	second := skerry.New(t, skerry.Options{Args: []string{
		"--kubeconfig", config, "--node", "two", "--join", s.Addr,
		"--token", strings.TrimSpace(s.Must("cluster", "token", "create", "--quiet", "--data", s.Options.Data)),
	}})
	second.Password = s.Password
	second.Restart()

	const field = "spec.template.spec.containers[1].image"
	for _, at := range [][2]string{{"shop", "web"}, {"team", "web"}, {"team", "api"}} {
		o := follower{kind: "Deployment", name: at[1]}.object(t, map[string]any{
			"from": map[string]any{"kind": "ImageStreamTag", "namespace": "team", "name": "web:prod"}, "fieldPath": field,
		})
		o["metadata"].(map[string]any)["namespace"] = at[0]
		p.Apply(text(t, o))
	}
	follows := func(namespace, image string) {
		t.Helper()
		p.Kubectl("wait", "--namespace", namespace, "--timeout", "45s",
			"--for", "jsonpath={."+field+"}="+image, "deployment/web")
	}
	shows := func(node *skerry.Server, text string, want bool) {
		t.Helper()
		s.soon(t, "status about "+text, func() error {
			out := node.Must("status", "--output", "json", "--data", node.Options.Data)
			if strings.Contains(out, text) != want {
				return errors.New(out)
			}
			return nil
		})
	}
	const denied = "the registry has no permission for triggers in namespace team"
	follows("shop", s.pushes(t, "1"))
	s.tells(t, "web", denied)
	follows("shop", s.pushes(t, "2"))
	follows("team", "none")
	shows(second, "Deployment team/api (and 1 more): "+denied, true)
	if n := strings.Count(s.Log(), "workload does not follow its tags"); n != 2 {
		t.Errorf("%d log lines for two workloads", n)
	}
	p.Kubectl("delete", "deployment/api", "--namespace", "team")
	shows(s.Server, "Deployment team/web: "+denied, true)

	helm("{shop,team}")
	follows("team", s.pushes(t, "3"))
	shows(s.Server, "triggersError", false)

	helm("false")
	s.pushes(t, "4")
	shows(s.Server, "Deployment shop/web (and 1 more)", true)
}
