//go:build cluster && upgrades

package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// TestSitesWaitForTheLastUpgrade lets a cluster with one older node become a site and a centre. An older leader would
// prune the images of rollouts, so both must be refused until that node is upgraded.
func TestSitesWaitForTheLastUpgrade(t *testing.T) {
	t.Parallel()
	from, to := beforeSites(t), present(t)
	for name, at := range map[string]int{"the older node leads": 0, "the older node follows": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t, net: newNetwork(t), env: []string{eager}}
			for i, zone := range []string{"a", "b"} {
				if c.bin = to.path; i == at {
					c.bin = from.path
				}
				c.add(zone)
			}
			c.eventually("all nodes vote", c.allVote)
			old, upgraded := c.nodes[at], c.nodes[1-at]
			c.bin = to.path
			centre := c.prepare(3, c.net.host(3))
			centre.Restart()
			img := centre.push("team/app", "v1")
			centre.command("create", "rollout", "base", "team/app")
			join := []string{"site", "join", centre.URL, centre.addSite("ship", "--every", "1s")}

			upgraded.refusesSites("upgrade "+old.name+" ("+from.version+")", join, centre.addSite("mine", "--disk"))
			own := old.push("team/own", "v1") // the older node has met no entry that it does not know

			old.Stop()
			old.use(to)
			old.Restart()
			c.eventually("the refused token works", func() error {
				_, err := upgraded.attempt(join...)
				return err
			})
			c.eventually("the site is ready", func() error { return centre.seesReady("ship") })
			old.addSite("shop")
			old.wantPull("team/app", "v1", img)
			upgraded.wantPull("team/own", "v1", own)
		})
	}
}

// refusesSites checks that the node becomes neither a site nor a centre, and that it names the remedy.
func (n *node) refusesSites(remedy string, join []string, diskToken string) {
	t := n.net.t
	t.Helper()
	for _, args := range [][]string{
		join, {"site", "join", "--disk", diskToken}, {"site", "add", "shop"}, {"create", "rollout", "own", "team/own"},
	} {
		if out, err := n.tryCommand(args...); err == nil || !strings.Contains(out, remedy) {
			t.Errorf("skerry %q: %v, want an error with %q:\n%s", args, err, remedy, out)
		}
	}
}

// addSite adds a site, and returns its token.
func (n *node) addSite(name string, args ...string) string {
	n.net.t.Helper()
	out, err := n.attempt(append([]string{"site", "add", name, "-o", "json"}, args...)...)
	var added struct{ Token string }
	if err == nil {
		err = json.Unmarshal([]byte(out), &added)
	}
	if err != nil {
		n.net.t.Fatalf("add the site %s at %s: %v\n%s", name, n.name, err, out)
	}
	return added.Token
}

// seesReady returns an error unless the table of the node shows that a site has its one image.
func (n *node) seesReady(site string) error {
	out, err := n.attempt("site", "show", site, "-o", "json")
	if err != nil {
		return err
	}
	var row struct {
		State string
		Ready int
	}
	if err := json.Unmarshal([]byte(out), &row); err != nil || row.State != "Ready" || row.Ready != 1 {
		return fmt.Errorf("the table has %s", out)
	}
	return nil
}
