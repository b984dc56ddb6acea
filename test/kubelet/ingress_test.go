//go:build kubelet

package kubelet

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/kubelet/machine"
)

// traefik pushes and pulls through Traefik, which follows the Ingress of the chart. Traefik runs on the machine, not in
// a pod, because its image cannot be had here.
func (i installation) traefik(t *testing.T) {
	i.Apply(t, traefikDefinitions())
	plane.AwaitDefinitions(t, kubectlOn(i.Machine))
	i.Run(t, fmt.Sprintf(`leaf=%s/tls/leaf.pem # with its key, for localhost too
		kubectl create secret tls front -n skerry --cert $leaf --key $leaf
		helm template any packaging/helm/ -n skerry --kube-version 1.34 --show-only templates/ingress.yaml \
			--set ingress.host=localhost,ingress.class=traefik,ingress.tlsSecret=front | kubectl apply -f -
		kubectl apply -f packaging/proxies/traefik-ingress.yaml
		%s`, i.Volume(t, "skerry", "data-skerry-0"), machine.Manual(t, "proxies.md", "service.serverstransport")))
	i.Serve(t, "traefik", `exec traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false \
		--providers.kubernetesIngress=true --providers.kubernetesCRD=true \
		--entryPoints.websecure.address=127.0.0.1:8443 --entryPoints.websecure.http.tls=true`)
	i.writeCA(t)
	const copyImage = "skopeo --insecure-policy copy --src-cert-dir certs --dest-cert-dir certs "
	const repository, credentials = " docker://localhost:8443/team/", "admin:" + machine.Password
	i.Await(t, copyImage+"--src-creds "+credentials+repository+"app:1 oci:pulled", "")
	i.Run(t, copyImage+"--dest-creds "+credentials+" oci:pulled"+repository+"ingress:1")
	if _, err := i.registry.TryPull(t.Context(), "team/ingress:1"); err != nil {
		t.Error(err)
	}
}

// traefikDefinitions returns the class and the custom resources that come with Traefik, without their schemas.
func traefikDefinitions() string {
	documents := []string{`{"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "traefik"},
		"spec": {"controller": "traefik.io/ingress-controller"}}`}
	for _, kind := range []string{
		"IngressRoute", "IngressRouteTCP", "IngressRouteUDP", "Middleware", "MiddlewareTCP", "ServersTransport",
		"ServersTransportTCP", "TLSOption", "TLSStore", "TraefikService",
	} {
		documents = append(documents, fmt.Sprintf(`{"apiVersion": "apiextensions.k8s.io/v1",
			"kind": "CustomResourceDefinition", "metadata": {"name": "%[1]ss.traefik.io"}, "spec": {
			"group": "traefik.io", "scope": "Namespaced", "names": {"kind": %[2]q, "plural": "%[1]ss", "singular": %[1]q},
			"versions": [{"name": "v1alpha1", "served": true, "storage": true, "schema": {"openAPIV3Schema":
			{"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`, strings.ToLower(kind), kind))
	}
	return strings.Join(documents, "\n")
}
