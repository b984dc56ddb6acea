package nodecmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
)

// buildx ignores certs.d when it asks for a token, and so does the containerd image store before Docker 29.5. They
// need the CA among those of the system. It then counts for all hosts, so only the administrator takes that step.

const restartDocker = "sudo systemctl restart docker    # stops its containers, unless live-restore is on"

// adviseDocker prints the steps that docker still needs after skerry trust.
func (s trustStores) adviseDocker(c *cli.Context, host string, ca []byte) {
	hosts := s.path("etc", "docker", "certs.d", host, "hosts.toml")
	if slices.Contains(s.clients, docker) && strings.HasPrefix(readText(hosts), nodeconfig.Mark) {
		warnf(c, "%s hides a new CA from docker: run skerry node-config --install again", hosts)
	}

	if slices.Contains(s.clients, system) {
		if s.root == "" && s.hasClient(docker) {
			_, _ = fmt.Fprintf(c.App.ErrWriter, "docker reads the system's CAs only once. Run:\n  %s\n", restartDocker)
		}
		return
	}
	if slices.Contains(s.clients, docker) {
		printDockerSteps(c, cmp.Or(c.String("server"), "https://"+host), ca)
	}
}

// printDockerSteps prints the commands that make the system trust a registry's CA, unless it has that CA already.
func printDockerSteps(c *cli.Context, server string, ca []byte) {
	fingerprint, err := tls.Fingerprint(ca)
	if err != nil {
		return // the registry has no CA of its own
	}

	var stores trustStores
	trust := "sudo skerry trust --server " + plain.Command(server) + " --fingerprint " + fingerprint + " system"
	steps := trust + "\n  " + restartDocker
	if root := c.String("root"); root != "" {
		stores.root, _ = filepath.Abs(root) // the command has checked it
		steps = trust + " --root " + plain.Command(root)
	}

	if !stores.systemHas(ca) {
		_, _ = fmt.Fprintf(c.App.ErrWriter, "docker build, and pushes of some Docker versions, need the CA among the "+
			"system's CAs.\nAll programs then trust it for all hosts. To add it, run:\n  %s\n", steps)
	}
}

// systemHas reports whether a CA is among the additional CAs of the system.
func (s trustStores) systemHas(ca []byte) bool {
	dir, _ := s.systemStore()
	files, _ := os.ReadDir(dir) // in doubt, the advice is printed
	return slices.ContainsFunc(files, func(f os.DirEntry) bool {
		return readText(filepath.Join(dir, f.Name())) == string(ca)
	})
}

// warnOfSystemTrust names each CA that the system still trusts after a removal (I16).
func (s trustStores) warnOfSystemTrust(c *cli.Context, hosts []string) {
	for _, host := range hosts {
		if file := s.files(system, host, nil)[0].path; readText(file) != "" {
			warnf(c, "all programs still trust %s: to remove it, repeat this command with the argument system", file)
		}
	}
}
