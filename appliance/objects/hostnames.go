package objects

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
)

// Ours reports whether host, with or without a port, is a name of this registry.
func (o *Objects) Ours(host string) bool {
	if o.Addr == nil {
		return false
	}
	_, port, err := net.SplitHostPort(o.Addr.String())
	if err != nil {
		return false
	}
	name, at := naming.Split(host)
	if cmp.Or(at, "443") == port && (name == "localhost" || net.ParseIP(strings.Trim(name, "[]")).IsLoopback()) {
		return true
	}
	host = naming.Host(host)
	same := func(ours string) bool { return naming.Host(ours) == host }
	if o.Settings.Front().Has(host) {
		return true
	}
	names := append([]string{o.Settings.Node}, o.Settings.Names...)
	for _, r := range o.Effective().Routes {
		names = append(names, r.Hostname)
	}
	for _, n := range names {
		if n != "" && (same(o.Published(n)) || same(n)) {
			return true
		}
	}
	if external, err := o.externalHostnames(); same(o.ImageHost()) || err == nil && slices.ContainsFunc(external, same) {
		return true
	}
	for _, n := range o.Meta.Nodes() {
		if same(n.Address) {
			return true
		}
	}
	return false
}

// IsProxyOrRoute reports whether host, with or without a port, belongs to a proxy or a route of this registry.
func (o *Objects) IsProxyOrRoute(host string) bool {
	name, _ := naming.Split(host)
	route := func(r resource.Route) bool { return naming.SameHost(r.Hostname, name) }
	return o.Settings.Front().Has(naming.Host(host)) || slices.ContainsFunc(o.Effective().Routes, route)
}

// ImageHosts returns the names by which images of this registry may be called in a Kubernetes cluster, with a port if
// needed. New images get the first one: the external hostname of image.config, which all nodes share, or else the name
// of this node. If the registry is removed, there are none.
func (o *Objects) ImageHosts() ([]string, error) {
	now := o.Effective()
	if now.State == resource.Removed {
		return nil, nil
	}
	hosts, err := o.externalHostnames()
	if err != nil {
		return nil, err
	}
	hosts = append(hosts, o.publicHost())
	for _, name := range append(slices.Clone(o.Settings.Names), o.Settings.Node) {
		hosts = append(hosts, o.Published(name))
	}
	for _, r := range now.Routes {
		if r.Hostname != "" {
			hosts = append(hosts, o.Published(r.Hostname))
		}
	}
	for _, n := range o.Meta.Nodes() {
		if !n.Gone() {
			hosts = append(hosts, o.Published(n.Name), n.Address)
		}
	}
	return hosts, nil
}

// externalHostnames returns the external hostnames of image.config.
func (o *Objects) externalHostnames() ([]string, error) {
	k, _ := resource.KindOf(resource.ImageKind)
	r, err := o.Get(k, resource.SingleName)
	if err != nil {
		return nil, err
	}
	return resource.ExternalHostnames(r.Doc)
}

// ImageHost returns the name with which images of this registry begin in the Kubernetes cluster. If the registry runs
// in pods, that is the name of its Service, because all machines of the cluster trust it and have credentials for it.
func (o *Objects) ImageHost() string {
	if there, err := o.ClusterObjects(); err == nil && there.Workload != nil && there.Internal != "" {
		return there.Internal
	}
	hosts, err := o.ImageHosts()
	if err != nil || len(hosts) == 0 {
		return o.publicHost()
	}
	return hosts[0]
}

// publicHost returns the name and, if needed, the port at which clients reach this node.
func (o *Objects) publicHost() string {
	u, _ := o.Settings.Front().URL()
	return cmp.Or(u.Host, o.Published(o.PublicName()))
}

// Published returns host with the port of this node, unless that is 443.
func (o *Objects) Published(host string) string {
	if o.Addr == nil {
		return host
	}
	_, port, err := net.SplitHostPort(o.Addr.String())
	if err != nil || port == "443" {
		return host
	}
	return net.JoinHostPort(host, port)
}

// PublicName returns the name of this node for clients, without a port. If only this machine can reach the node, and
// the settings have no name, that is localhost or the address.
func (o *Objects) PublicName() string {
	own := o.Settings.Node
	if at, ok := o.Addr.(*net.TCPAddr); ok && at.IP.IsLoopback() {
		own = at.IP.String()
		if own == "127.0.0.1" || own == "::1" {
			own = "localhost"
		}
	}
	return cmp.Or(append(slices.Clone(o.Settings.Names), own)...)
}
