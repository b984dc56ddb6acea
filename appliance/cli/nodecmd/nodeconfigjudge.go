package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/plain"
)

// isInstalled reports whether the program of a runtime is on this machine.
func isInstalled(r nodeconfig.Runtime) bool {
	names := map[nodeconfig.Runtime][]string{
		nodeconfig.Containerd: {"containerd"},
		nodeconfig.Podman:     {"podman", "crio", "buildah", "skopeo"},
		nodeconfig.Docker:     {"dockerd"},
	}[r]
	if names == nil {
		return true // the programs of K3s, RKE2 and k0s are often outside the PATH of sudo
	}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := exec.LookPath(name)
		return err == nil
	})
}

// programOf asks a runtime for its version, and containerd for its configuration. It runs no program for --root.
func programOf(ctx context.Context, machine nodeconfig.Machine, r nodeconfig.Runtime) (p nodeconfig.Program) {
	if machine.Root != "" {
		return p
	}
	if r == nodeconfig.Podman {
		p.Podman = podmanVersions(ctx)
	}
	if r != nodeconfig.Containerd {
		return p
	}

	// The output is, for example: containerd github.com/containerd/containerd/v2 v2.3.4 COMMIT
	version, _ := exec.CommandContext(ctx, "containerd", "--version").Output() // the version may be unknown
	if fields := strings.Fields(string(version)); len(fields) > 2 {
		p.Version = strings.TrimPrefix(fields[2], "v")
	}
	if dump, err := exec.CommandContext(ctx, "containerd", "config", "dump").Output(); err == nil {
		p.Dump = string(dump)
	}
	return p
}

// podmanVersions asks the programs that share podman's files for their versions.
func podmanVersions(ctx context.Context) (v nodeconfig.PodmanVersions) {
	firstNewer := map[string][]int{"podman": {6, 0}, "buildah": {1, 44}, "skopeo": {1, 23}}
	for name, first := range firstNewer {
		out, _ := exec.CommandContext(ctx, name, "--version").Output() // the program may be absent
		var major, minor int
		if _, err := fmt.Sscanf(string(out), name+" version %d.%d", &major, &minor); err != nil {
			continue
		}

		if slices.Compare([]int{major, minor}, first) < 0 {
			v.Older = true
		} else {
			v.Newer = true
		}
	}
	return v
}

// judgeDocker lets dockerd validate daemon.json together with flags, which are the flags of the running dockerd.
func judgeDocker(ctx context.Context, flags []string) (notes []string, err error) {
	all := strings.Join(flags, " ")
	if strings.Contains(all, "--registry-mirror") {
		return nil, errors.New("dockerd is started with --registry-mirror and does not start if daemon.json also has " +
			"mirrors; nothing was changed. Remove the flag first")
	}
	if strings.Contains(all, "--config-file") && !strings.Contains(all, nodeconfig.DockerFile) {
		notes = []string{"dockerd is started with --config-file and does not read " + nodeconfig.DockerFile +
			": copy registry-mirrors from there"}
	}
	out, failed := exec.CommandContext(ctx, "dockerd", append([]string{"--validate"}, flags...)...).CombinedOutput()
	// dockerd has --validate only since version 23.
	if failed != nil && len(out) > 0 && !strings.Contains(string(out), "unknown flag") {
		err = fmt.Errorf("dockerd would not start with this configuration, so nothing was changed:\n%s", out)
	}
	return notes, err
}

// dockerdArgs returns the flags of the dockerd that runs on this machine. They matter because dockerd does not start if
// daemon.json repeats a flag.
func dockerdArgs(proc string) []string {
	lines, _ := filepath.Glob(filepath.Join(proc, "[0-9]*", "cmdline")) // fails only for a bad pattern
	for _, file := range lines {
		args := strings.Split(strings.TrimSuffix(readText(file), "\x00"), "\x00")
		if filepath.Base(args[0]) == "dockerd" && !inContainer(filepath.Dir(file)) {
			return args[1:]
		}
	}
	return nil
}

// inContainer reports whether a process, given by its directory in /proc, has another network than this one. Such a
// dockerd reads other files.
func inContainer(process string) bool {
	theirs, err := os.Readlink(filepath.Join(process, "ns/net"))
	if err != nil {
		return false
	}
	ours, _ := os.Readlink("/proc/self/ns/net")
	return theirs != ours
}

// readText returns the content of a file, or "" if the file cannot be read.
func readText(file string) string {
	text, _ := plain.ReadBytes(file, plain.FileBytesMax)
	return string(text)
}
