//go:build years

package years_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// smallSegments lets the size of the log show its content.
const smallSegments = "--log-segment-bytes=1048576"

// ports counts the nodes. The test has its own network, so their ports are free.
var ports atomic.Int32

// A node is a machine with a registry.
type node struct {
	*skerry.Server
	w       *world
	name    string
	rests   net.Conn // to reportRests in testdata/main.go; nil while the node is off
	control *http.Client
	samples []sample
}

// newNode returns a node that is switched off.
func (w *world) newNode(name string, mebibytes int, flags ...string) *node {
	data := filepath.Join(w.disk(mebibytes), "data")
	n := &node{w: w, name: name, Server: skerry.New(w.t, skerry.Options{
		Binary: *program, Data: data, Listen: fmt.Sprintf("127.0.0.1:%d", 5000+ports.Add(1)), OwnDisk: true,
		Args: append([]string{"--node", name}, flags...),
		Env: []string{
			"YEARS_TIMELINE=" + w.file, "SKERRY_DATA=" + data, "SKERRY_CONFIG=" + os.DevNull, "TZ=UTC",
			"SKERRY_CONTEXTS=" + filepath.Join(w.t.TempDir(), "contexts"),
			"GOGC=",        // the caller's value would change the memory use
			"GOMAXPROCS=1", // so one wake-up finds all timers
		},
	})}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(data, "skerry.sock"))
	}
	n.control = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	w.nodes = append(w.nodes, n)
	return n
}

// switchOn starts nodes together, and waits until they serve.
func (w *world) switchOn(nodes ...*node) {
	for _, n := range nodes {
		must(w.t, n.Launch())
	}
	for _, n := range nodes {
		await.Within(2*time.Minute).Until(w.t, n.name+" serves", func() bool {
			return strings.Contains(n.Log(), "msg=serving")
		})
		var err error
		n.rests, err = net.Dial("unix", fmt.Sprint("@years-", n.PID()))
		must(w.t, err)
	}
	w.rest()
}

func (n *node) switchOff() {
	n.Kill()
	if n.rests != nil {
		must(n.w.t, n.rests.Close())
		n.rests = nil
	}
}

// run runs a command on the machine, and returns its standard output. The words of command are separated by spaces.
func (n *node) run(command string, more ...string) string {
	n.w.t.Helper()
	cmd := exec.CommandContext(n.w.t.Context(), *program, append(strings.Fields(command), more...)...)
	var stderr strings.Builder
	cmd.Env, cmd.Stderr = append(os.Environ(), n.Options.Env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		n.w.t.Fatalf("day %d: skerry %s: %v\n%s%s", n.w.today(), command, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func (n *node) apply(document string) {
	n.w.t.Helper()
	file := filepath.Join(n.w.t.TempDir(), "object.yaml")
	must(n.w.t, os.WriteFile(file, []byte(document), 0o600))
	n.run("apply -f", file)
}

// keptTags is how many tags of a repository retention keeps.
const keptTags = 10

// limitContent keeps the live data constant, as the manual recommends.
func (n *node) limitContent() {
	n.apply(`{apiVersion: imageregistry.operator.openshift.io/v1, kind: ImagePruner, metadata: {name: cluster},
  spec: {keepTagRevisions: 3, keepYoungerThanDuration: 60m, schedule: "0 0 * * *"}}`)
	n.run("retention create builds --repositories * --tags 1.* --keep-newest", fmt.Sprint(keptTags))
}

type problem struct{ Level, Reason, Text string }

// checkStatus fails if another problem than the expected ones stays. It returns all problems.
func (n *node) checkStatus(expected ...string) (all []problem) {
	n.w.t.Helper()
	expected = append(expected, "DataEphemeral") // the disk is in memory
	n.w.check("status of "+n.name, func() error {
		var status struct{ Problems []problem }
		resp, err := n.control.Get("http://localhost/apis/skerry.dev/v1/status")
		if err == nil {
			err = decode(resp, &status)
		}
		all = status.Problems
		for _, p := range all {
			if p.Level != "note" && !slices.Contains(expected, p.Reason) {
				err = errors.Join(err, fmt.Errorf("%s: %s", p.Reason, p.Text))
			}
		}
		return err
	})
	return all
}
