//go:build cluster && upgrades

package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// stopAllNodes is the advice of a node that has met a release before 1.11.0.
const stopAllNodes = "stop all nodes before you start this version, or upgrade all nodes to 1.11.0 first"

// forOldReleases runs a test for the last release that cannot share a cluster with this one, and for a much older one.
func forOldReleases(t *testing.T, test func(t *testing.T, old release)) {
	t.Parallel()
	for _, name := range []string{"1.10.0", "1.3.0"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, upgrades(t, name))
		})
	}
}

// newClusterOf starts three nodes of a release, and pushes team/app:v0.
func newClusterOf(t *testing.T, r release) (*cluster, *image) {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t), bin: r.path, env: []string{eager}}
	for _, zone := range []string{"a", "b", "c"} {
		c.add(zone)
	}
	c.eventually("all nodes vote", c.allVote)
	return c, c.nodes[0].push("team/app", "v0")
}

// restartAs stops a node, and starts it with another release.
func (n *node) restartAs(r release) {
	n.Stop()
	n.use(r)
	n.Restart()
}

// wantRefusal waits until the process of a node has exited because of a node of the release old.
func (n *node) wantRefusal(t *testing.T, old release) {
	t.Helper()
	select {
	case <-n.Done():
	case <-time.After(patience):
		t.Fatalf("%s runs beside %s:\n%s", n.name, old.version, n.Log())
	}
	number, _, _ := strings.Cut(old.version, "+")
	for _, want := range []string{"runs version " + number, present(t).version, stopAllNodes} {
		if !strings.Contains(n.Log(), want) {
			t.Errorf("the log of %s lacks %q:\n%s", n.name, want, n.Log())
		}
	}
}

// wantWorking checks that each node takes a push, which all others serve, and that all have the same metadata.
func (c *cluster) wantWorking(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes { // a node that has no leader yet serves its own metadata (I5)
		c.eventually(n.name+" is ready for writes", func() error {
			status, _, body, err := n.try(http.MethodGet, "/readyz/writes", nil, nil)
			if err == nil && status != http.StatusOK {
				err = errors.New(string(body))
			}
			return err
		})
	}

	for _, at := range nodes {
		var img *image
		c.eventually(at.name+" takes a push", func() (err error) {
			img, err = at.tryPush("team/app", at.name)
			return err
		})
		for _, n := range nodes {
			n.wantPull("team/app", at.name, img)
		}
		if strings.Contains(at.Log(), "state machine stopped") {
			c.t.Errorf("the log of %s has stopped", at.name)
		}
	}
	if len(nodes) == len(c.nodes) {
		c.eventually("all metadata are the same", c.same)
	}
}

func TestARollingUpgradeFromAnOldReleaseDoesNoHarm(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c, img := newClusterOf(t, old)
		lead := c.leader(c.nodes[0])
		for _, n := range []*node{c.without(lead)[0], lead} {
			n.Stop()
			n.use(present(t))
			if n.TryRestart() == nil {
				t.Errorf("%s has served clients", n.name)
			}
			n.wantRefusal(t, old)
			c.wantWorking(c.without(n)...)

			n.use(old)
			n.Restart()
			n.wantPull("team/app", "v0", img)
			c.wantWorking(c.nodes...)
		}
	})
}

// The upgraded node and one old node are a quorum, so they could commit an entry that stops the old nodes.
func TestAnOldNodeStartsAfterTheUpgradedOne(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c, img := newClusterOf(t, old)
		for _, n := range c.nodes {
			n.Stop()
		}
		upgraded := c.nodes[0]
		upgraded.use(present(t))
		upgraded.Restart()
		upgraded.wantPull("team/app", "v0", img)

		c.nodes[1].Restart()
		upgraded.wantRefusal(t, old)
		c.nodes[2].Restart()
		c.wantWorking(c.without(upgraded)...)

		upgraded.use(old)
		upgraded.Restart()
		c.wantWorking(c.nodes...)
	})
}

func TestANewNodeDoesNotJoinAnOldRegistry(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		secret := "SKERRY_CLUSTER_SECRET=" + rand.Text() + rand.Text()
		c := &cluster{t: t, net: newNetwork(t), bin: old.path, env: []string{eager, secret}}
		c.add("a")
		first := c.nodes[0]
		token := first.command("cluster", "token", "create", "-q")
		c.bin = present(t).path
		for i, args := range [][]string{
			{"--join", first.URL, "--token", token},
			{"--peers", first.Addr, "--expect", "2"},
		} {
			n := c.prepare(2+i, c.net.host(2+i), args...)
			if err := n.Launch(); err != nil {
				t.Fatal(err)
			}
			n.wantRefusal(t, old)
		}
		if all := c.members(first); len(all) != 1 {
			t.Errorf("the old registry has the members %+v", all)
		}
		c.wantWorking(first)
	})
}

// A port that is only for nodes does not show the version. So the new node gets a record, but must get no vote, and
// must not count for the copies of a push.
func TestANewNodeWaitsOutsideAnOldRegistryThatHasAdmittedIt(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c := &cluster{t: t, net: newNetwork(t), bin: old.path, env: []string{eager}}
		c.add("a", "--peer-listen", ":5001")
		first := c.nodes[0]
		token := first.command("cluster", "token", "create", "-q")
		c.bin = present(t).path
		host := c.net.host(2) // it has the same name as the first, and that name may resolve
		n := c.prepare(2, host, "--peer-listen", ":5001", "--advertise", host.ip()+":5001",
			"--join", first.ip()+":5001", "--token", token)
		for range 2 { // the supervisor starts it again
			if err := n.Launch(); err != nil {
				t.Fatal(err)
			}
			n.wantRefusal(t, old)
		}
		img := first.push("team/app", "v0")

		first.restartAs(present(t))
		c.eventually("the upgrade is recorded", func() error {
			if out := first.command("cluster", "members", "-o", "json"); strings.Contains(out, old.version) {
				return errors.New(out)
			}
			return nil
		})
		n.Password = first.Password
		n.Restart()
		n.wantPull("team/app", "v0", img)
	})
}

// One node stays down at first, so its record has the old version, and it cannot be asked.
func TestAStoppedClusterOfAnOldReleaseIsUpgraded(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c, img := newClusterOf(t, old)
		for _, n := range c.nodes {
			n.Stop()
			n.use(present(t))
		}
		late := c.nodes[2]
		c.isolate(late)
		for _, n := range c.without(late) {
			n.Restart()
		}
		c.wantWorking(c.without(late)...)

		c.heal()
		late.Restart()
		c.wantWorking(c.nodes...)
		for _, n := range c.nodes {
			n.wantPull("team/app", "v0", img)
			if out := n.command("check"); !strings.HasPrefix(out, "0 problems") {
				t.Errorf("%s: %s", n.name, out)
			}
		}
		c.eventually("the upgrade is finished", func() error {
			if out := late.command("status", "-o", "json"); strings.Contains(out, "UpgradeUnfinished") {
				return errors.New(out)
			}
			return nil
		})
	})
}

// No client writes here, so only the node itself can raise the level.
func TestAnOldReleaseRefusesTheDataAfterAnUpgrade(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c := &cluster{t: t, net: newNetwork(t), bin: old.path}
		c.add("a")
		n := c.nodes[0]
		img := n.push("team/app", "v0")
		n.restartAs(present(t))
		c.eventually("the level is raised", n.hasRaisedTheLevel)

		n.Stop()
		n.use(old)
		if err := n.TryRestart(); err == nil || !strings.Contains(err.Error(), "a newer version of the program wrote it") {
			t.Errorf("%s opens the data: %v", old.version, err)
		}
		n.use(older(t))
		n.Restart()
		n.wantPull("team/app", "v0", img)
	})
}

func (n *node) hasRaisedTheLevel() error {
	if !strings.Contains(n.Log(), "level raised, so older releases cannot open the data") {
		return fmt.Errorf("the log of %s lacks the entry", n.name)
	}
	return nil
}

// The cluster is within its day of rollback to 1.10.0, so its level is still low. One node is unreachable.
func TestAClusterThatHasJustReachedTheBaseReleaseRollsOn(t *testing.T) {
	t.Parallel()
	base := upgrades(t, "1.11.0")
	c, img := newClusterOf(t, upgrades(t, "1.10.0"))
	for _, n := range c.nodes {
		n.restartAs(base)
		c.eventually(n.name+" runs "+base.version, func() error { return c.runs(n, base) })
	}

	away := c.nodes[2]
	c.isolate(away)
	upgraded := c.nodes[0]
	upgraded.restartAs(present(t))
	c.eventually("the level is raised", upgraded.hasRaisedTheLevel)
	c.wantWorking(c.without(away)...)

	c.heal()
	upgraded.restartAs(base)
	c.wantWorking(c.nodes...)
	away.wantPull("team/app", "v0", img)
}

func TestCommandsChangeNothingInAnOldRegistry(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old release) {
		c := &cluster{t: t, net: newNetwork(t), bin: old.path}
		c.add("a")
		n := c.nodes[0]
		img := n.push("team/app", "v0")
		file := filepath.Join(t.TempDir(), "notes")
		if err := os.WriteFile(file, []byte("notes"), 0o600); err != nil {
			t.Fatal(err)
		}
		contents := func() (all string) {
			for _, list := range []string{"user list", "tag rules", "ls", "deleted"} {
				all += n.command(append(strings.Fields(list), "-o", "json")...)
			}
			return all
		}
		before := contents()

		now := present(t)
		oldNumber, _, _ := strings.Cut(old.version, "+")
		number, _, _ := strings.Cut(now.version, "+")
		for _, connect := range [][]string{{"--data", n.Options.Data}, {"--server", n.URL, "--ca", n.CA}} {
			for _, command := range []string{
				"status", "user create ann", "tag protect team/* v*", "rm team/app:v0", "gc --now --yes",
				"upload team/notes:v1 " + file, "copy team/app:v0 team/copy:v0",
			} {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				cmd := exec.CommandContext(ctx, n.program(now.path), append(strings.Fields(command), connect...)...)
				cmd.Env = append(os.Environ(), "SKERRY_PASSWORD="+n.Password)
				out, err := cmd.CombinedOutput()
				cancel()
				named := strings.Contains(string(out), oldNumber) && strings.Contains(string(out), number)
				if cmd.ProcessState.ExitCode() != 1 || !named {
					t.Errorf("skerry %s %s: %v\n%s", command, connect[0], err, out)
				}
			}
		}
		if after := contents(); after != before {
			t.Errorf("the registry had\n%s\nand has\n%s", before, after)
		}
		n.wantPull("team/app", "v0", img)
	})
}
