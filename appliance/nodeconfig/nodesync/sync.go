// Package nodesync keeps a machine of a Kubernetes cluster connected to the registry in that cluster. It runs in the
// DaemonSet of packaging/kubernetes/machines. Each round has these steps:
//
//	read the Service and the CA → try them → write /etc/hosts and certs.d → check that the runtime reads certs.d
//
// Only an address and a CA that work are written. The files outlast the process, because a machine needs them at a
// cold start (ADR 41). Only the deletion of the DaemonSet removes them (ADR 234).
package nodesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/tls"
)

const serviceName = "skerry"

// roundMax is how long a round may take.
const roundMax = 10 * time.Second

// AllRegistries stands for every registry in [Syncer.Mirrors].
const AllRegistries = "*"

// A Cluster has the methods of [kube.Cluster] that a [Syncer] needs.
type Cluster interface {
	ServiceAddress(ctx context.Context, name kube.Name) (netip.AddrPort, error)
	ConfigMapValue(ctx context.Context, name kube.Name, key string) (string, error)
	ContainerRuntime(ctx context.Context, machine string) (string, error)
	Deleted(ctx context.Context, r kube.Resource, name kube.Name) (bool, error)
	WatchDeletion(ctx context.Context, r kube.Resource, name kube.Name, report func(deleted bool)) error
}

// A Syncer connects one machine to one registry.
type Syncer struct {
	Cluster     Cluster
	Namespace   string    // of the registry
	CAConfigMap string    // has the registry's CA as ca.crt; if it is missing, the system's CAs apply
	Host        string    // the registry's host name; "" means the name of its Service
	Mirrors     []string  // the registries whose images are pulled through this one
	NoFallback  bool      // the runtime never contacts the named Mirrors itself
	DaemonSet   kube.Name // runs this Syncer; without a name, the files are never removed

	Machine     nodeconfig.Machine
	MachineName string // of its Node object
	Runtime     nodeconfig.Runtime
	Log         *slog.Logger
}

// Sync runs one round. It returns no error if the machine is configured to pull from the registry. The notes name the
// machine's own settings that bypass a mirror. With NoFallback, these are an error.
func (s Syncer) Sync(ctx context.Context) (notes []string, err error) {
	verdict, err := s.connect(ctx)
	if err != nil { // the removal of a mirror must need neither the registry nor the API server
		changes, failed := s.Machine.WithdrawMirrors(s.mirrors(), s.Runtime)
		s.logChanges(ctx, changes)
		return nil, errors.Join(err, failed)
	}
	if verdict.NoEffect != "" {
		return nil, errors.New(verdict.NoEffect)
	}
	if verdict.Bypassed && s.NoFallback {
		return nil, fmt.Errorf("cannot close the fallback: %s", strings.Join(verdict.Notes, "; "))
	}
	return verdict.Notes, nil
}

// connect writes the files, and judges the machine.
func (s Syncer) connect(ctx context.Context) (verdict nodeconfig.Verdict, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundMax)
	defer cancel()
	version, err := s.runtimeVersion(ctx)
	if err != nil {
		return verdict, err
	}
	address, err := s.Cluster.ServiceAddress(ctx, s.object(serviceName))
	if err != nil {
		return verdict, err
	}
	site, err := s.site(ctx, address)
	if err != nil {
		return verdict, err
	}

	hosts, err := s.Machine.SetAddress(s.host(), address.Addr())
	if err != nil {
		return verdict, err
	}
	plan, changes, err := s.Machine.InstallLive(site, s.Runtime)
	s.logChanges(ctx, append(changes, hosts))
	if err != nil {
		return verdict, err
	}
	return s.Machine.Judge(plan, nodeconfig.Program{Version: version}), nil
}

func (s Syncer) logChanges(ctx context.Context, changes []nodeconfig.Change) {
	for _, c := range changes {
		if c.Done != nodeconfig.Unchanged && c.Done != nodeconfig.Left {
			s.Log.InfoContext(ctx, "file changed", "file", strings.TrimPrefix(c.Path, s.Machine.Root), "change", c.Done)
		}
	}
}

func (s Syncer) object(name string) kube.Name { return kube.Name{Namespace: s.Namespace, Name: name} }

func (s Syncer) host() string { return cmp.Or(s.Host, serviceName+"."+s.Namespace+".svc") }

// runtimeVersion returns the version of the runtime that kubelet uses. It returns an error if that is not the
// configured runtime, because a machine may have files of a runtime that it does not use.
func (s Syncer) runtimeVersion(ctx context.Context) (string, error) {
	reported, err := s.Cluster.ContainerRuntime(ctx, s.MachineName)
	if err != nil {
		return "", err
	}
	name, version, _ := strings.Cut(reported, "://")
	var matches bool
	switch {
	case name == "cri-o":
		matches = s.Runtime == nodeconfig.Podman
	case name != "containerd":
		return "", fmt.Errorf("the runtime %q is not supported: run skerry node-config on the machine instead", reported)
	case strings.Contains(version, "-k3s"):
		name = "k3s or rke2"
		matches = s.Runtime == nodeconfig.K3s || s.Runtime == nodeconfig.RKE2
	default:
		matches = s.Runtime == nodeconfig.Containerd
	}
	if !matches {
		return "", fmt.Errorf("the machine runs %s: set the chart's machines.runtime to %s", reported, name)
	}
	return version, nil
}

// site describes the registry at an address, after it has verified the registry's certificate.
func (s Syncer) site(ctx context.Context, address netip.AddrPort) (site nodeconfig.Site, err error) {
	ca, err := s.Cluster.ConfigMapValue(ctx, s.object(s.CAConfigMap), "ca.crt")
	if err != nil {
		return site, err
	}
	if err := s.verify(ctx, address, []byte(ca)); err != nil {
		return site, fmt.Errorf("cannot connect to %s with the CA in the ConfigMap %s: %w", s.host(), s.CAConfigMap, err)
	}
	// The registry may redirect clients to its object store.
	storageCA, err := s.Cluster.ConfigMapValue(ctx, s.object("image-registry-certificates"), "storage-ca-bundle.pem")
	if err != nil {
		return site, err
	}
	site = s.mirrors()
	if all := strings.TrimSpace(ca + "\n" + storageCA); all != "" {
		site.CA = []byte(all + "\n")
	}
	site.Endpoints = []nodeconfig.Endpoint{{Host: fmt.Sprintf("%s:%d", s.host(), address.Port())}}
	return site, nil
}

// mirrors returns a site that has only the wanted mirrors.
func (s Syncer) mirrors() (site nodeconfig.Site) {
	site.Named = !slices.Contains(s.Mirrors, AllRegistries)
	for _, registry := range s.Mirrors {
		if registry != AllRegistries {
			site.Upstreams = append(site.Upstreams,
				nodeconfig.Upstream{Name: registry, Registry: registry, NoFallback: s.NoFallback})
		}
	}
	return site
}

// verify returns nil if the address responds with a trusted certificate for the registry's name.
func (s Syncer) verify(ctx context.Context, address netip.AddrPort, ca []byte) error {
	transport, err := tls.ForeignTransport(ca, false)
	if err != nil {
		return err
	}
	transport.Proxy = nil
	transport.DisableKeepAlives = true
	transport.TLSClientConfig.ServerName = s.host()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address.String()+"/livez", nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
