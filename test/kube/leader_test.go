//go:build kube

package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// Whoever leads tells the cluster. It is killed again and again while a tag moves, and the stream
// has every push once, in its order.
func TestStreamsOutliveTheirLeaders(t *testing.T) {
	t.Parallel()
	s := newStreamSite(t)
	program := skerry.Binary(t)
	invitation := strings.TrimSpace(s.command(program, "cluster", "token", "create", "--quiet", "--data", s.Options.Data))
	nodes := []*skerry.Server{s.Server}
	for _, name := range []string{"two", "three"} {
		n := skerry.New(t, skerry.Options{Args: append(slices.Clone(s.Options.Args),
			"--node", name, "--join", s.Addr, "--token", invitation)})
		n.Password = s.Password
		n.Restart()
		nodes = append(nodes, n)
	}
	s.becomes(t, "three nodes vote", func() bool { return leaderOf(nodes) != nil })

	var want []string
	push := func(times int) {
		for range times {
			want = append([]string{pushSomewhere(t, nodes, fmt.Sprint(len(want)))}, want...)
		}
	}
	for range 3 {
		push(10)
		dead := leaderOf(nodes)
		dead.Kill()
		push(10)
		dead.Restart()
		s.becomes(t, "three nodes vote again", func() bool { return leaderOf(nodes) != nil })
	}
	s.becomes(t, "the stream has every push, once, in its order", func() bool {
		return slices.Equal(s.history("team", "app", "live"), want)
	})
}

// leaderOf returns the leader, or nil unless all nodes vote.
func leaderOf(nodes []*skerry.Server) (found *skerry.Server) {
	for _, n := range nodes {
		out, code := n.Run("cluster", "members", "--data", n.Options.Data, "--output", "json")
		var members []struct{ Here, Leader, Voter bool }
		if code != 0 || json.Unmarshal([]byte(out), &members) != nil {
			return nil
		}
		for _, m := range members {
			if !m.Voter {
				return nil
			}
			if m.Here && m.Leader {
				found = n
			}
		}
	}
	return found
}

// pushSomewhere pushes an image to team/app:live, by whichever node takes it.
func pushSomewhere(t *testing.T, nodes []*skerry.Server, name string) (digest string) {
	t.Helper()
	await.Within(time.Minute).Every(100*time.Millisecond).Success(t, "a push to any node", func() error {
		err := errors.New("no node runs")
		for _, n := range nodes {
			select {
			case <-n.Done():
				continue
			default:
			}
			if digest, err = pushImage(n, n.Client(), "team/app", "live", name); err == nil {
				break
			}
		}
		return err
	})
	return digest
}
