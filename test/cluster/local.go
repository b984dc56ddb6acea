//go:build cluster

package cluster

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A localCluster is a cluster on loopback, where other programs can reach it like any registry. Its network cannot be
// cut.
type localCluster struct {
	t     testing.TB
	nodes []*skerry.Server
}

// newLocalCluster starts nodes with additional flags, and waits until all vote.
func newLocalCluster(t testing.TB, nodes int, args ...string) *localCluster {
	t.Helper()
	return newLocalClusterOf(t, "", nodes, args...)
}

// newLocalClusterOf is newLocalCluster with another program. "" means the present one.
func newLocalClusterOf(t testing.TB, binary string, nodes int, args ...string) *localCluster {
	t.Helper()
	l := &localCluster{t: t}
	for i := range nodes {
		with := append([]string{"--node", fmt.Sprint("n", i+1), "--zone", fmt.Sprint("z", i+1)}, args...)
		if i > 0 {
			with = append(with, "--join", l.nodes[0].URL, "--token", command(t, l.nodes[0], "cluster", "token", "create", "-q"))
		}
		s := skerry.New(t, skerry.Options{Binary: binary, Args: with, Env: []string{eager}})
		if i > 0 {
			s.Password = l.nodes[0].Password
		}
		s.Restart()
		l.nodes = append(l.nodes, s)
	}
	skerry.Settle(l.nodes...)
	return l
}

// command runs a skerry command against a node, as root on its machine. It fails the test on an error.
func command(t testing.TB, s *skerry.Server, args ...string) string {
	t.Helper()
	args = append(args, "--data", s.Options.Data)
	out, err := exec.Command(s.Options.Binary, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("skerry %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}
