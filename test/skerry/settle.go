package skerry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// answerMax limits one command of [Settled], because a node may hang.
const answerMax = 10 * time.Second

// Settle is the barrier for a cluster of processes (ADR 304). It waits until [Settled] returns nil.
func Settle(nodes ...*Server) {
	nodes[0].t.Helper()
	nodes[0].Await("the cluster settles", func() error { return Settled(nodes...) })
}

// Settled returns an error unless the nodes are all the members of their cluster, and all vote. They must also have a
// leader, have applied the same entries, and have counted the replicas. Settled asks each node by its local socket.
func Settled(nodes ...*Server) error {
	for _, s := range nodes {
		if err := s.seesSettled(len(nodes)); err != nil {
			return fmt.Errorf("node at %s: %w", s.Addr, err)
		}
	}
	return nil
}

// seesSettled returns an error unless s sees a settled cluster of a size.
func (s *Server) seesSettled(size int) error {
	var members []struct {
		Name                   string
		Voter, Here, Reachable bool
		Behind                 uint64
	}
	if err := s.ask(&members, "cluster", "members"); err != nil {
		return err
	}
	if len(members) != size {
		return fmt.Errorf("there are %d members, want %d", len(members), size)
	}
	for _, m := range members {
		responds := m.Here || m.Reachable
		if !m.Voter || !responds || m.Behind > 0 {
			return fmt.Errorf("a member is not ready: %+v", m)
		}
	}
	if size == 1 {
		return nil
	}

	var status struct {
		Cluster struct {
			Leader    string
			Uncounted bool
		}
	}
	if err := s.ask(&status, "status"); err != nil {
		return err
	}
	if status.Cluster.Leader == "" {
		return errors.New("there is no leader")
	}
	if status.Cluster.Uncounted {
		return errors.New("the replicas are not counted")
	}
	return nil
}

// ask runs a command on the machine of s, and decodes its output into v. It ignores the exit code if there is an
// output, because skerry status fails for any problem.
func (s *Server) ask(v any, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), answerMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.Options.Binary, append(args, "-o", "json", "--data", s.Options.Data)...)
	cmd.Env = environment()
	out, runErr := cmd.Output()
	if err := json.Unmarshal(out, v); err != nil {
		return fmt.Errorf("skerry %q: %w", args, errors.Join(runErr, err))
	}
	return nil
}
