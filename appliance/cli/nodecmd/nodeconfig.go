package nodecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
)

// ConfigCommand returns skerry node-config.
func ConfigCommand() *cli.Command {
	return &cli.Command{
		Name:      "node-config",
		Usage:     "configure container runtimes to pull through this registry",
		ArgsUsage: "[containerd|podman|docker|k3s|rke2|k0s|talos|openshift]... | install-config",
		Description: "Prints the configuration files for the container runtimes of a machine. With them, a runtime\n" +
			"pulls images from this registry first, and from the upstream if that fails or is denied.\n" +
			"The command also says whether a restart is needed. The files for podman also work for buildah,\n" +
			"skopeo and CRI-O. For openshift, it prints objects for oc apply, and for talos a patch for\n" +
			"talosctl. Without arguments, it finds the installed runtimes. With install-config, it prints the\n" +
			"mirrors and the CA for the installer of OpenShift.\n" +
			"   skerry node-config install-config >> install-config.yaml\n" +
			"   skerry node-config --install            # on a machine of the registry\n" +
			"   skerry node-config --server https://registry.example:5000 --ca ca.crt containerd",
		Flags: cmdutil.ConnectFlags(
			&cli.StringFlag{
				Name: "zone", EnvVars: cmdutil.EnvVars("ZONE"),
				Usage: "prefer registry nodes in `ZONE` (default: on a node of the registry, the zone of the node)",
			},
			&cli.StringSliceFlag{
				Name:  "host",
				Usage: "pull from `HOST[:PORT]`, for example a load balancer, instead of the registry's nodes (repeatable)",
			},
			&cli.StringSliceFlag{
				Name: "upstream",
				Usage: "configure only the upstream `NAME`, or a registry whose images are here (repeatable; default: all, " +
					"for containerd and K3s also future ones)",
			},
			&cli.BoolFlag{
				Name: "no-fallback",
				Usage: "never pull from the upstreams, even if this registry denies an image or is down; " +
					"also stops pushes and logins to them",
			},
			&cli.BoolFlag{Name: "no-cluster-catalogs", Usage: "print no ClusterCatalog, for OpenShift before 4.18"},
			&cli.BoolFlag{Name: "install", Usage: "write the files on this machine, and keep a copy of the old files"},
			&cli.BoolFlag{Name: "remove", Usage: "restore the files from before --install, and from before the DaemonSet"},
			&cli.StringFlag{
				Name: "root", Usage: "write below `DIR` instead of /, for example in an image that you build; runs no programs",
			},
		),
		Action: nodeConfig,
	}
}

func nodeConfig(c *cli.Context) error {
	var machine nodeconfig.Machine
	if root := c.String("root"); root != "" {
		var err error
		if machine.Root, err = filepath.Abs(root); err != nil {
			return err
		}
	}
	runtimes, err := runtimesOf(c, machine)
	if err != nil {
		return err
	}
	if c.Bool("install") && c.Bool("remove") {
		return cmdutil.Usagef("--install and --remove: leave out one of them")
	}
	if c.Bool("remove") {
		return removeNodeConfig(c, machine, runtimes)
	}
	site, err := siteOf(c, runtimes)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	if err := addHere(c, client, &site); err != nil {
		return err
	}
	if err := cmp.Or(applyNoFallback(c, site.Upstreams), hostsAlone(site), site.Check(runtimes...)); err != nil {
		return err
	}
	if slices.Contains(runtimes, nodeconfig.K0s) {
		if site.K0s, err = machine.K0s(); err != nil {
			return refused(nodeconfig.K0s, err)
		}
	}
	if c.Bool("install") {
		return installNodeConfig(c, machine, site, runtimes)
	}
	if r := nodeconfig.Containerd; slices.Contains(runtimes, r) {
		printWarnings(c, r, machine.Judge(site.Plan(r), programOf(c.Context, machine, r)).NoEffect)
	}
	return printPlans(c, site, runtimes)
}

// applyNoFallback applies --no-fallback to the upstreams.
func applyNoFallback(c *cli.Context, all []nodeconfig.Upstream) error {
	if c.Bool("no-fallback") && len(all) == 0 {
		return errors.New("--no-fallback has no effect, because the registry has no upstream: " +
			"first run skerry upstream create")
	}
	for i := range all {
		all[i].NoFallback = c.Bool("no-fallback")
	}
	return nil
}

// printPlans prints the plan of each runtime.
func printPlans(c *cli.Context, site nodeconfig.Site, runtimes []nodeconfig.Runtime) error {
	for i, r := range runtimes {
		p := site.Plan(r)
		if r == nodeconfig.InstallConfig && len(p.Files) == 0 {
			return errNoRelease
		}
		if i > 0 {
			_, _ = fmt.Fprintln(c.App.Writer)
		}
		if err := printPlan(c, p); err != nil {
			return err
		}
		if r == nodeconfig.Docker {
			printDockerSteps(c, site.Endpoints[0].URL(), site.CA)
		}
	}
	return nil
}

// runtimesOf returns the runtimes that the arguments name. Without arguments, it returns the runtimes on this machine;
// with --remove, only those that an earlier --install has configured.
func runtimesOf(c *cli.Context, machine nodeconfig.Machine) (runtimes []nodeconfig.Runtime, err error) {
	writes := c.Bool("install") || c.Bool("remove")
	if slices.Contains(c.Args().Slice(), string(nodeconfig.InstallConfig)) {
		if writes || c.NArg() > 1 {
			return nil, cmdutil.Usagef("install-config only prints a part of install-config.yaml: " +
				"leave out runtimes, --install and --remove")
		}
		return []nodeconfig.Runtime{nodeconfig.InstallConfig}, nil
	}
	for _, name := range c.Args().Slice() {
		r := nodeconfig.Runtime(name)
		if name == "cri-o" || name == "crio" {
			r = nodeconfig.Podman
		}
		if !slices.Contains(nodeconfig.Runtimes(), r) {
			return nil, cmdutil.Usagef("runtime %q: expected one of %v, or install-config", name, nodeconfig.Runtimes())
		}
		runtimes = append(runtimes, r)
	}
	if writes && slices.Contains(runtimes, nodeconfig.OpenShift) {
		return nil, cmdutil.Usagef("openshift needs cluster objects, not files: print them for oc apply -f -")
	}
	if writes && slices.Contains(runtimes, nodeconfig.Talos) {
		return nil, cmdutil.Usagef("talos has no files to write: print its patch, for talosctl patch machineconfig")
	}
	if len(runtimes) == 0 && c.Bool("remove") {
		return machine.Installed(), nil
	}
	if len(runtimes) == 0 {
		runtimes = machine.Runtimes()
	}
	if len(runtimes) == 0 {
		return nil, cmdutil.Usagef("no container runtime found: specify one of %v", nodeconfig.Runtimes())
	}
	return runtimes, nil
}

// printPlan writes the files of a plan to standard output, and its notes to standard error.
func printPlan(c *cli.Context, p nodeconfig.Plan) error {
	for i, f := range p.Files {
		if i > 0 {
			_, _ = fmt.Fprintln(c.App.Writer)
		}
		if f.Path != "" {
			what := ""
			if f.Shared() {
				what = ", merged with its existing content"
			}
			_, _ = fmt.Fprintf(c.App.Writer, "# %s%s\n", f.Path, what)
		}
		if _, err := c.App.Writer.Write(f.Content); err != nil {
			return err
		}
	}
	printActivation(c, p.Runtime, p.Runtime.Effect(), append(p.Notes, p.Needs)...)
	return nil
}

// printActivation prints on standard error how a change takes effect in a runtime, and then the notes.
func printActivation(c *cli.Context, r nodeconfig.Runtime, effect string, notes ...string) {
	_, _ = fmt.Fprintf(c.App.ErrWriter, "%s: %s.\n", r, effect)
	for _, n := range notes {
		if strings.Contains(n, "\n") { // a full stop would become part of the line to paste
			_, _ = fmt.Fprintf(c.App.ErrWriter, "  note: %s\n", n)
		} else if n != "" {
			_, _ = fmt.Fprintf(c.App.ErrWriter, "  note: %s.\n", n)
		}
	}
}

func installNodeConfig(
	c *cli.Context, machine nodeconfig.Machine, site nodeconfig.Site, runtimes []nodeconfig.Runtime,
) error {
	here := machine.Root == ""
	if here {
		machine.DockerdFlags = dockerdArgs("/proc")
		if err := checkEndpoints(c, site); err != nil {
			return fmt.Errorf("nothing was written: %w", err)
		}
		site.WithHubPath = slices.Contains(runtimes, nodeconfig.Docker) && takesHubPath(c.Context, site)
	}
	var plans []nodeconfig.Plan
	for _, r := range runtimes {
		p, err := machine.Plan(site, r)
		if err != nil {
			return refused(r, err)
		}
		plans = append(plans, p)
	}
	all, err := installAll(c, machine, plans)
	if err != nil {
		return err
	}
	return reportInstall(c, machine, site, all)
}

// installResult is a plan whose files have been written.
type installResult struct {
	plan    nodeconfig.Plan
	changes []nodeconfig.Change
	needs   []string // changes that the runtime's own configuration still needs
	verdict nodeconfig.Verdict
	present bool // the runtime's program is on this machine; false with --root
}

// installAll writes the files of each plan. If one plan fails, the files of all plans are restored. For that, each plan
// is installed inside the check of the plan before it.
func installAll(c *cli.Context, machine nodeconfig.Machine, plans []nodeconfig.Plan) (all []installResult, err error) {
	if len(plans) == 0 {
		return nil, nil
	}
	var others error
	now := installResult{plan: plans[0]}
	now.changes, err = machine.Install(now.plan, func() (err error) {
		if machine.Root == "" && now.plan.Runtime == nodeconfig.Docker {
			if now.needs, err = judgeDocker(c.Context, machine.DockerdFlags); err != nil {
				return err
			}
		}
		all, others = installAll(c, machine, plans[1:])
		return others
	})
	switch {
	case others != nil:
		return nil, err // err names the failed runtime already
	case err != nil:
		return nil, refused(now.plan.Runtime, err)
	}
	return append([]installResult{now}, all...), nil
}

func removeNodeConfig(c *cli.Context, machine nodeconfig.Machine, runtimes []nodeconfig.Runtime) error {
	var left error
	for _, r := range runtimes {
		changes, err := machine.Remove(r)
		if err != nil {
			return refused(r, err)
		}
		if tellChanges(c, r, changes) {
			printActivation(c, r, machine.Effect(r, changes))
		}
		if slices.ContainsFunc(changes, func(f nodeconfig.Change) bool { return f.Done == nodeconfig.Left }) {
			printWarnings(c, r, "an edited file may still name this registry: remove it from the file, or delete the file")
			left = cmdutil.ErrFound
		}
	}
	return left
}

// tellChanges prints the result for each file, and reports whether any file has changed.
func tellChanges(c *cli.Context, r nodeconfig.Runtime, changes []nodeconfig.Change) (changed bool) {
	for _, f := range changes {
		cmdutil.Row(c.App.Writer, r, f.Done, f.Path)
		changed = changed || f.Done != nodeconfig.Unchanged && f.Done != nodeconfig.Left
	}
	return changed
}

func refused(r nodeconfig.Runtime, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w: run it as root (with sudo)", err)
	}
	return fmt.Errorf("node-config for %s: %w", r, err)
}
