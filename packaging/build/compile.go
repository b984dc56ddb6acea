package main

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// compile builds the binary for each platform. It then runs the binary for this machine to generate the documents.
func (j buildJob) compile(ctx context.Context) error {
	platforms := j.platforms()
	if !slices.Contains(j.archs, runtime.GOARCH) {
		platforms = append(platforms, platform{"linux", runtime.GOARCH})
	}
	text, err := os.ReadFile(j.source("packaging/goflags"))
	if err != nil {
		return err
	}
	flags := regexp.MustCompile(`(?m)^#.*`).ReplaceAllString(string(text), "")
	module, err := os.ReadFile(j.source("packaging/gofips140"))
	if err != nil {
		return err
	}
	const linked = " -X skerry.dev/skerry/appliance/build."
	ldflags := "-ldflags=-s -w" + linked + "stamp=" + j.stamp(ctx)
	if j.time.Before(time.Now()) { // with a future build date, the program would take a correct clock for a wrong one
		ldflags += fmt.Sprint(linked, "committed=", j.time.Unix())
	}
	for _, p := range platforms {
		out, err := filepath.Abs(j.stagePath("skerry-" + p.name()))
		if err != nil {
			return err
		}
		cmd := exec.CommandContext(ctx, "go", "build", ldflags, "-o", out, ".")
		cmd.Dir = j.root
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch, "GOFLAGS="+flags, "GOAMD64=v1",
			"GOFIPS140="+strings.TrimSpace(string(module)))
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("build for %s/%s: %w", p.os, p.arch, err)
		}
	}
	return j.documents(ctx)
}

// documents runs the program to generate the manual page, the example configuration, the completion scripts and the
// licenses. It also prepares the changelogs.
func (j buildJob) documents(ctx context.Context) error {
	for name, args := range map[string][]string{
		"skerry.1":    {"man", "--date", j.time.Format(time.DateOnly)},
		"skerry.yaml": {"config", "example", "--data", "/var/lib/skerry"},
		"skerry.bash": {"completion", "bash"},
		"skerry.zsh":  {"completion", "zsh"},
		"skerry.fish": {"completion", "fish"},
		licensesFile:  {"licenses"},
	} {
		cmd := exec.CommandContext(ctx, j.stagePath("skerry-"+runtime.GOARCH), args...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // no SKERRY_ variable may change the output
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return fmt.Errorf("skerry %v: %w", args, err)
		}
		if err := os.WriteFile(j.stagePath(name), out, 0o600); err != nil {
			return err
		}
	}
	return errors.Join(
		j.compress(j.stagePath("skerry.1"), "skerry.1.gz"),
		j.compress(j.source("CHANGELOG.md"), "CHANGELOG.md.gz"),
		j.debianChangelog())
}

// debianChangelog writes a changelog in the format that Debian requires.
func (j buildJob) debianChangelog() error {
	const form = "skerry (%s) stable; urgency=medium\n\n  * See CHANGELOG.md.gz for what has changed.\n\n -- %s  %s\n"
	text := fmt.Sprintf(form, j.version, j.maintainer, j.time.Format(time.RFC1123Z))
	if err := os.WriteFile(j.stagePath("changelog"), []byte(text), 0o600); err != nil {
		return err
	}
	return j.compress(j.stagePath("changelog"), "changelog.gz")
}

// compress writes a gzip copy of a file. The header has no name and no time, so that the build is reproducible.
func (j buildJob) compress(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(j.stagePath(to))
	if err != nil {
		return err
	}
	w, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, in)
	return errors.Join(err, w.Close(), out.Close())
}
