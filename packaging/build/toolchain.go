package main

import (
	"context"
	"encoding/json"
	"fmt"
	"go/version"
	"io"
	"os"
	"os/exec"
	"strings"
)

// warnOfOldGo writes a warning if the Go that compiles the sources is older than the toolchain line of their go.mod.
// That Go may be another one than that of this program, which has its own go.mod.
func (j buildJob) warnOfOldGo(ctx context.Context, w io.Writer) error {
	out, err := j.goCommand(ctx, "mod", "edit", "-json")
	if err != nil {
		return err
	}
	var module struct{ Toolchain string }
	if err := json.Unmarshal(out, &module); err != nil {
		return fmt.Errorf("read go.mod: %w", err)
	}

	out, err = j.goCommand(ctx, "env", "GOVERSION")
	if err != nil {
		return err
	}
	used, _, _ := strings.Cut(strings.TrimSpace(string(out)), " ") // a vendor's text may follow
	if version.Compare(used, module.Toolchain) >= 0 {
		return nil
	}

	_, err = fmt.Fprintf(w, "Warning: this build uses %s, which lacks the security fixes of %s.\n"+
		"For a release, install that Go, or set GOTOOLCHAIN=auto to let the go command download it.\n",
		used, module.Toolchain)
	return err
}

// goCommand runs the go command in the directory of the sources, and returns its output.
func (j buildJob) goCommand(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = j.root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w", strings.Join(args, " "), err)
	}
	return out, nil
}
