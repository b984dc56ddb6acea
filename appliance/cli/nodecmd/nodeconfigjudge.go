package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/plain"
)

// checkWithRuntime checks the written files with the runtime's own program. Only containerd and docker offer such a
// check. The notes explain what the user must change so that the runtime reads the files.
func checkWithRuntime(ctx context.Context, r nodeconfig.Runtime) (notes []string, err error) {
	if r == nodeconfig.Containerd {
		dump, failed := exec.CommandContext(ctx, "containerd", "config", "dump").Output()
		if failed != nil { // containerd has no configuration file
			dump, _ = exec.CommandContext(ctx, "containerd", "config", "default").Output()
		}
		notes = nodeconfig.ContainerdAdvice(string(dump), readText)
	}
	if r == nodeconfig.Docker {
		return judgeDocker(ctx, dockerdArgs("/proc"))
	}
	return notes, err
}

// judgeDocker lets dockerd validate daemon.json together with flags, which are the flags of the running dockerd.
func judgeDocker(ctx context.Context, flags []string) (notes []string, err error) {
	all := strings.Join(flags, " ")
	if strings.Contains(all, "--registry-mirror") {
		return nil, errors.New("dockerd is started with --registry-mirror and does not start if daemon.json also has " +
			"mirrors; nothing was changed. Remove the flag first")
	}
	if strings.Contains(all, "--config-file") && !strings.Contains(all, dockerFile) {
		notes = []string{"dockerd is started with --config-file and does not read " + dockerFile +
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
		if filepath.Base(args[0]) == "dockerd" {
			return args[1:]
		}
	}
	return nil
}

// readText returns the content of a file, or "" if the file cannot be read.
func readText(file string) string {
	text, _ := plain.ReadBytes(file, plain.FileBytesMax)
	return string(text)
}

const dockerFile = "/etc/docker/daemon.json"
