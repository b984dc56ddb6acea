package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "build:", err)
		os.Exit(1)
	}
}

// A buildJob has the parameters of one run of the command.
type buildJob struct {
	publisher

	root    string // the directory of the sources
	out     string // the directory for the artifacts
	stage   string // the directory for intermediate files
	version string
	key     string    // the file with the private key that signs a release; "" for none
	archs   []string  // values of GOARCH, for Linux
	laptops bool      // whether a release also has the programs for Windows and macOS
	time    time.Time // the timestamp of all files in the artifacts
}

func run(ctx context.Context, args []string) (err error) {
	flags := flag.NewFlagSet("build", flag.ContinueOnError)
	root := flags.String("root", ".", "`directory` of the sources")
	out := flags.String("out", "dist", "`directory` for what is made")
	version := flags.String("version", "", "`version`, as in 1.2.3 or 1.3.0~rc.1 (default: from git describe)")
	archs := flags.String("arch", "amd64,arm64", "`architectures` to build for")
	laptops := flags.Bool("laptops", false, "add the programs for Windows and macOS to a release")
	key := flags.String("key", "", "`file` with the private key that signs a release")
	homepage := flags.String("homepage", "", "`URL` that the packages and the image name as their home page")
	maintainer := flags.String("maintainer", "", "`contact` for the packages and the image, as NAME <ADDRESS>")
	if err := flags.Parse(args); err != nil {
		return err
	}
	j := buildJob{root: *root, out: *out, key: *key, archs: strings.Split(*archs, ","), laptops: *laptops}
	if j.publisher, err = newPublisher(*homepage, *maintainer); err != nil {
		return err
	}
	if j.version, err = j.pickVersion(ctx, *version); err != nil {
		return err
	}
	if j.time, err = j.pickTime(ctx); err != nil {
		return err
	}
	if err := j.warnOfOldGo(ctx, os.Stderr); err != nil {
		return err
	}
	if j.stage, err = os.MkdirTemp("", "skerry-build-"); err != nil {
		return err
	}
	defer os.RemoveAll(j.stage)
	if err := j.compile(ctx); err != nil {
		return err
	}
	for _, what := range flags.Args() {
		switch what {
		case "release":
			err = j.release(ctx)
		case "packages":
			err = j.packages(ctx)
		case "image":
			err = j.image()
		default:
			err = fmt.Errorf("%q: expected release, packages or image", what)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pickTime returns the time in SOURCE_DATE_EPOCH, or else the time of the commit, or else the Unix epoch.
func (j buildJob) pickTime(ctx context.Context) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		var err error
		if text, err = j.git(ctx, "log", "-1", "--format=%ct"); err != nil {
			text = "0" // the sources are not a git checkout
		}
	}
	sec, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	return time.Unix(sec, 0).UTC(), nil
}

func (j buildJob) git(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = j.root
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}

// source returns the path of a file in the sources.
func (j buildJob) source(path string) string { return filepath.Join(j.root, path) }

// stagePath returns the path of an intermediate file.
func (j buildJob) stagePath(name string) string { return filepath.Join(j.stage, name) }
