package kube

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"

	"skerry.dev/skerry/appliance/sockets"
)

// ErrNone is returned if no cluster is configured and this process does not run in a pod.
var ErrNone = errors.New("no Kubernetes cluster")

const (
	// FromPod is the source if the cluster was found because this process runs in one of its pods.
	FromPod = "the pod's service account"
	// namespaceFile has the namespace of the pod that this process runs in.
	namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"
)

// Config determines the cluster.
type Config struct {
	// Kubeconfig is the path of a kubeconfig. If it is empty, the cluster is the one that this process runs in.
	Kubeconfig string
	// Host is the host name of this machine or pod, which is needed to find its zone. If it is empty, the zone is not
	// determined.
	Host string
	// UserAgent is the name of this program in the API server's audit log.
	UserAgent string
	// Log gets messages for operators. If nil, they are discarded.
	Log *slog.Logger
	// Now returns the time. If nil, it is [time.Now].
	Now func() time.Time
	// Network has the sockets. If nil, client-go uses its own dialer.
	Network sockets.Network
}

// LogTo lets client-go log to l, for the whole process. Call it before a cluster is in use, because client-go reads its
// logger without a lock.
func LogTo(l *slog.Logger) { klog.SetSlogLogger(l) }

// Find returns the cluster that cfg determines, or [ErrNone]. It only reads files. The first call to the API server is
// made by [Cluster.Run] or for a user who logs in.
func Find(cfg Config) (*Cluster, error) {
	at, err := locate(cfg.Kubeconfig)
	if err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Network != nil {
		at.server.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return cfg.Network.Dial(ctx, new(net.Dialer), network, address)
		}
	}
	at.server.UserAgent = cfg.UserAgent
	b := &retryAfterState{}
	at.server.Wrap(func(t http.RoundTripper) http.RoundTripper { return busyTransport{t, b} })
	c, err := newClient(at.server)
	if err != nil {
		return nil, fmt.Errorf("use %s: %w", at.source, err)
	}
	objects, err := newObjects(at.server)
	if err != nil {
		return nil, fmt.Errorf("use %s: %w", at.source, err)
	}
	return newCluster(cfg, at, c, objects, b), nil
}

// A clusterLocation is the address of a cluster, and where it was found.
type clusterLocation struct {
	source    string // the kubeconfig, or FromPod
	namespace string // of the pod that this process runs in; empty if it runs in none
	home      string // the namespace of the registry's own objects
	server    *rest.Config
}

// locate returns the location of the cluster, from a kubeconfig or from the pod.
func locate(kubeconfig string) (clusterLocation, error) {
	if kubeconfig != "" {
		file := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
			&clientcmd.ClientConfigLoadingRules{ExplicitPath: kubeconfig}, &clientcmd.ConfigOverrides{})
		server, err := file.ClientConfig()
		if err != nil {
			return clusterLocation{}, fmt.Errorf("read kubeconfig %s: %w", kubeconfig, err)
		}
		home, _, err := file.Namespace()
		if err != nil {
			return clusterLocation{}, fmt.Errorf("read kubeconfig %s: %w", kubeconfig, err)
		}
		return clusterLocation{source: kubeconfig, home: home, server: server}, nil
	}
	server, err := rest.InClusterConfig()
	// If the token of a pod is not mounted, the pod is not meant to use the API.
	if errors.Is(err, rest.ErrNotInCluster) || errors.Is(err, fs.ErrNotExist) {
		return clusterLocation{}, ErrNone
	}
	if err != nil {
		return clusterLocation{}, fmt.Errorf("read %s: %w", FromPod, err)
	}
	namespace, err := os.ReadFile(namespaceFile)
	if err != nil {
		return clusterLocation{}, fmt.Errorf("read %s: %w", FromPod, err)
	}
	return clusterLocation{FromPod, string(namespace), string(namespace), server}, nil
}

// Pod returns the name of the pod that this process runs in. It is empty if there is none.
func (c *Cluster) Pod() Name {
	host, err := os.Hostname()
	if c.at.namespace == "" || err != nil {
		return Name{}
	}
	return Name{Namespace: c.at.namespace, Name: host}
}

// Home returns the namespace of the registry's own objects: that of its pods, or that of the kubeconfig.
func (c *Cluster) Home() string { return c.at.home }
