package nodecmd

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/nodeconfig/nodesync"
	"skerry.dev/skerry/kube"
)

// SyncCommand returns skerry node-sync.
func SyncCommand() *cli.Command {
	return &cli.Command{
		Name:      "node-sync",
		Usage:     "keep a Kubernetes machine connected to the registry",
		ArgsUsage: " ",
		Description: "Keeps the registry's address in /etc/hosts, and its CA in the container runtime's certs.d.\n" +
			"It runs in the DaemonSet that the chart value machines.enabled creates. Example:\n" +
			"   skerry node-sync --namespace skerry --machine worker-1 --root /host",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "namespace", Value: "skerry", Usage: "connect to the registry in `NAMESPACE`"},
			&cli.StringFlag{Name: "machine", Usage: "the `NAME` of this machine's Node object"},
			&cli.StringFlag{Name: "root", Usage: "find the machine's files below `DIR`"},
			&cli.StringFlag{Name: "runtime", Value: "containerd", Usage: "configure `NAME`: containerd, k3s, rke2 or cri-o"},
			&cli.StringSliceFlag{Name: "mirror", Usage: "pull images of `REGISTRY` through Skerry; * is all (repeatable)"},
			&cli.BoolFlag{Name: "no-fallback", Usage: "never pull from or push to the registries of --mirror directly"},
			&cli.StringFlag{Name: "host", Usage: "the registry's host `NAME` (default: skerry.NAMESPACE.svc)"},
			&cli.StringFlag{Name: "ca-config-map", Value: "image-registry-ca", Usage: "read ca.crt from the ConfigMap `NAME`"},
			&cli.StringFlag{Name: "listen", Value: "127.0.0.1:8080", Usage: "respond to readiness probes at `ADDRESS`"},
		},
		Action: nodeSync,
	}
}

func nodeSync(c *cli.Context) error {
	syncer, err := syncerOf(c)
	if err != nil {
		return err
	}
	syncer.Cluster, err = kube.Find(kube.Config{UserAgent: "skerry-node-sync"})
	if errors.Is(err, kube.ErrNone) {
		return errors.New("node-sync runs only in a pod with a service account: on a machine, run skerry node-config")
	}
	if err != nil {
		return err
	}
	probes, err := net.Listen("tcp", c.String("listen"))
	if err != nil {
		return err
	}
	return syncer.Run(c.Context, probes)
}

// syncerOf returns the Syncer that the flags describe, without its cluster.
func syncerOf(c *cli.Context) (nodesync.Syncer, error) {
	runtimes := map[string]nodeconfig.Runtime{
		"containerd": nodeconfig.Containerd, "k3s": nodeconfig.K3s, "rke2": nodeconfig.RKE2, "cri-o": nodeconfig.Podman,
	}
	s := nodesync.Syncer{
		Namespace:   c.String("namespace"),
		CAConfigMap: c.String("ca-config-map"),
		Host:        c.String("host"),
		Mirrors:     c.StringSlice("mirror"),
		NoFallback:  c.Bool("no-fallback"),
		// These are no flags, so that the manifests also work with an older image.
		DaemonSet:   kube.Name{Namespace: os.Getenv("DAEMONSET_NAMESPACE"), Name: os.Getenv("DAEMONSET_NAME")},
		Machine:     nodeconfig.Machine{Root: filepath.Clean(c.String("root"))},
		MachineName: c.String("machine"),
		Runtime:     runtimes[c.String("runtime")],
		Log:         slog.New(slog.NewTextHandler(c.App.ErrWriter, nil)),
	}
	switch {
	case s.MachineName == "" || !filepath.IsAbs(s.Machine.Root):
		return s, cmdutil.Usagef("node-sync needs --machine, and an absolute path in --root")
	case s.Runtime == "":
		return s, cmdutil.Usagef("runtime %q: expected containerd, k3s, rke2 or cri-o", c.String("runtime"))
	case s.Runtime == nodeconfig.Podman && len(s.Mirrors) > 0:
		return s, cmdutil.Usagef("--mirror is not for cri-o: run skerry node-config on the machine instead")
	case s.NoFallback && (len(s.Mirrors) == 0 || slices.Contains(s.Mirrors, nodesync.AllRegistries)):
		return s, cmdutil.Usagef("--no-fallback needs the name of each registry in --mirror, and not *")
	case s.Host != "" && (!cmdutil.HostPattern().MatchString(s.Host) || strings.Contains(s.Host, ":")):
		return s, cmdutil.Usagef("host %q: expected a host name without a port", s.Host)
	}
	for _, registry := range s.Mirrors {
		if registry != nodesync.AllRegistries && !cmdutil.HostPattern().MatchString(registry) {
			return s, cmdutil.Usagef("mirror %q: expected HOST, HOST:PORT or *", registry)
		}
	}
	return s, nil
}
