package tour

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/kubelet/machine"
	"skerry.dev/skerry/test/peers"
	"skerry.dev/skerry/test/skerry"
)

// patience limits each command and each start. It is long, because the processor can be busy or emulated.
const patience = 4 * time.Minute

// A tour is the administrator's desk, and the state that steps leave for later steps. Its methods fail the test.
type tour struct {
	t        *testing.T
	use      Use
	registry Registry
	home     string // the working directory of all scripts
	page     string // of the current step

	admin, ann, ci, dev1 *skerry.Server // clients of the registry
	issuer               *peers.Issuer
	upstream             *skerry.Server
	upstreamAddr, cache  string // the upstream's name at the registry, and the prefix of its repositories there
	events               *webhookReceiver
}

func newTour(t *testing.T, use Use) *tour {
	w := &tour{t: t, use: use, home: t.TempDir()}
	w.must(os.Symlink(skerry.Binary(t), w.path("skerry")))
	return w
}

func (w *tour) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *tour) path(name string) string { return filepath.Join(w.home, name) }

func (w *tour) write(name, content string) {
	w.t.Helper()
	w.must(os.WriteFile(w.path(name), []byte(content), 0o600))
}

func (w *tour) read(path string) string {
	w.t.Helper()
	content, err := os.ReadFile(path)
	w.must(err)
	return string(content)
}

// manual returns the first command of the step's page that starts with this text, without its prompt and its comment.
// The pairs are texts of the example, and their replacements.
func (w *tour) manual(start string, pairs ...string) string {
	w.t.Helper()
	page := w.read(filepath.Join(skerry.ModuleRoot(w.t), "appliance", "doc", w.page))
	command := regexp.MustCompile(`(?m)^ *(?:\w*[$#] +)?(` + regexp.QuoteMeta(start) + `.*?)(?: +#.*)?$`)
	found := command.FindStringSubmatch(strings.ReplaceAll(page, "\\\n", ""))
	if found == nil {
		w.t.Fatalf("%s has no command that starts with %q", w.page, start)
	}
	return w.replace(found[1], pairs)
}

// block is like manual, but returns the entire code block that contains the text.
func (w *tour) block(text string, pairs ...string) string {
	w.t.Helper()
	return w.replace(machine.Manual(w.t, w.page, text), pairs)
}

// replace insists on each pair, so that a changed example cannot lead to a real host or path.
func (w *tour) replace(example string, pairs []string) string {
	w.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		w.must(contains(example, pairs[i]))
	}
	return strings.NewReplacer(pairs...).Replace(example)
}

// try runs a bash script, and returns its standard output. It returns an error unless the script exits with code, and
// has the text in one of its outputs.
func (w *tour) try(code int, text, script string) (string, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	var out, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Env = []string{"HOME=" + w.home, "PATH=" + w.home + ":" + os.Getenv("PATH"), "SKERRY_CONFIG=/dev/null"}
	cmd.Dir, cmd.WaitDelay = w.home, 10*time.Second
	cmd.Stdout, cmd.Stderr = &out, &stderr
	err := cmd.Run()
	if all := out.String() + stderr.String(); cmd.ProcessState.ExitCode() != code || !strings.Contains(all, text) {
		return "", errors.Join(fmt.Errorf("%s: want exit code %d and %q:\n%s", script, code, text, all), err)
	}
	return strings.TrimSpace(out.String()), nil
}

// output is like try, but fails the test. A command gets no second attempt.
func (w *tour) output(code int, text, script string) string {
	w.t.Helper()
	out, err := w.try(code, text, script)
	w.must(err)
	return out
}

func (w *tour) run(script string) string {
	w.t.Helper()
	return w.output(0, "", script)
}

// runManual runs a command of the manual.
func (w *tour) runManual(start string, pairs ...string) string {
	w.t.Helper()
	return w.run(w.manual(start, pairs...))
}

// awaitOutput repeats a script until it succeeds and prints the text.
func (w *tour) awaitOutput(text, script string) {
	w.t.Helper()
	w.await(func() error {
		_, err := w.try(0, text, script)
		return err
	})
}

// await repeats try until it returns nil. The node that gets a request may not have applied the last command yet.
func (w *tour) await(try func() error) {
	w.t.Helper()
	machine.Await(w.t, "the step has its effect", try)
}

// awaitRejection repeats a request until the response has this status and text.
func (w *tour) awaitRejection(status int, text string, request func() error) {
	w.t.Helper()
	w.await(func() error {
		err := request()
		if got := new(skerry.StatusError); errors.As(err, &got) && got.Status == status {
			return contains(got.Text, text)
		}
		return errors.Join(fmt.Errorf("want the status %d", status), err)
	})
}

// as returns a client of the registry. It has its own connections, so a load balancer spreads clients over the nodes.
func (w *tour) as(user, password string) *skerry.Server {
	c := skerry.New(w.t, skerry.Options{Ready: patience})
	c.CA, c.User, c.Password = w.path("ca.crt"), user, password
	c.Connect("https://" + w.registry.Address)
	return c
}

// certify returns a certificate for one server. No two servers share a CA, so each feature needs its own.
func (w *tour) certify() peers.Certificate {
	return peers.Certify(w.t, w.t.TempDir(), net.ParseIP(w.use.IP))
}

// prepareRegistry prepares a further registry on this machine.
func (w *tour) prepareRegistry(flags ...string) *skerry.Server {
	return skerry.New(w.t, skerry.Options{Args: flags, Env: []string{"SKERRY_CONFIG=/dev/null"}, Ready: patience})
}

// at returns a script that runs on the machine of another registry.
func at(s *skerry.Server, script string) string {
	return "export SKERRY_DATA=" + s.Options.Data + "\n" + script
}

// push returns a request that pushes REPOSITORY:TAG. The tag is also the content of the image.
func push(c *skerry.Server, image string) func() error {
	repo, tag, _ := strings.Cut(image, ":")
	return func() error { return c.Push(repo, tag, []byte(tag)) }
}

// pull returns a request that pulls an image of push, and compares its content.
func pull(c *skerry.Server, image string) func() error {
	repo, tag, _ := strings.Cut(image, ":")
	return func() error { return c.Pull(repo, tag, []byte(tag)) }
}

func contains(text, part string) error {
	if !strings.Contains(text, part) {
		return fmt.Errorf("%q is missing in:\n%s", part, text)
	}
	return nil
}
