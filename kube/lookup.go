package kube

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

// ServiceAddress returns the cluster IP and the first port of a Service.
func (c *Cluster) ServiceAddress(ctx context.Context, name Name) (netip.AddrPort, error) {
	var service struct {
		Spec struct {
			ClusterIP string
			Ports     []struct{ Port uint16 }
		}
	}
	if err := c.client.read(ctx, corePath("services", name), &service); err != nil {
		return netip.AddrPort{}, err
	}
	ip, err := netip.ParseAddr(service.Spec.ClusterIP)
	if err != nil || len(service.Spec.Ports) == 0 {
		return netip.AddrPort{}, fmt.Errorf("the Service %s has no cluster IP or no port", name.Name)
	}
	return netip.AddrPortFrom(ip, service.Spec.Ports[0].Port), nil
}

// ConfigMapValue returns the value of a key in a ConfigMap, or "" if the ConfigMap or the key does not exist.
func (c *Cluster) ConfigMapValue(ctx context.Context, name Name, key string) (string, error) {
	var configMap struct{ Data map[string]string }
	err := c.client.read(ctx, corePath("configmaps", name), &configMap)
	if apierrors.IsNotFound(err) {
		return "", nil
	}
	return configMap.Data[key], err
}

// ContainerRuntime returns the runtime of a machine as kubelet reports it, such as containerd://2.1.4.
func (c *Cluster) ContainerRuntime(ctx context.Context, machine string) (string, error) {
	var node struct {
		Status struct {
			NodeInfo struct{ ContainerRuntimeVersion string }
		}
	}
	err := c.client.read(ctx, "/api/v1/nodes/"+url.PathEscape(machine), &node)
	return node.Status.NodeInfo.ContainerRuntimeVersion, err
}

// corePath returns the path of an object in the core API group.
func corePath(resource string, name Name) string {
	return "/api/v1/namespaces/" + url.PathEscape(name.Namespace) + "/" + resource + "/" + url.PathEscape(name.Name)
}

// ServiceTransport returns a transport to the pods of a Service that accepts the cluster's tokens. It sends the token
// of this registry, so each pod must have a certificate for host from the authority ca. It uses no proxy.
func (c *Cluster) ServiceTransport(host string, ca []byte) (http.RoundTripper, error) {
	if len(ca) == 0 {
		return nil, fmt.Errorf("the CA of %s is unknown", host)
	}
	return rest.TransportFor(&rest.Config{
		ServerName: host, CAData: ca,
		BearerToken: c.at.server.BearerToken, BearerTokenFile: c.at.server.BearerTokenFile,
		UserAgent: c.cfg.UserAgent, Proxy: http.ProxyURL(nil),
	})
}
