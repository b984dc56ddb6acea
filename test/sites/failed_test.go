//go:build sites

package sites_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/skerry"
)

// admits waits until a node of a site has the state and the problem of the centre's row in its own status.
func (r *registry) admits(want row) {
	r.t.Helper()
	r.Await("the site is "+want.State, func() error {
		var got struct{ Sites struct{ Own row } }
		_, _, body := r.Do(http.MethodGet, api.Prefix+"/status", nil, nil)
		err := json.Unmarshal(body, &got)
		if own := got.Sites.Own; err == nil && (own.State != want.State || own.Problem != want.Problem) {
			return fmt.Errorf("%+v, want %+v", own, want)
		}
		if out, _ := r.Run("site", "show"); !strings.Contains(out, want.Problem) {
			return fmt.Errorf("site show: %s", out)
		}
		return err
	})
}

func TestASiteShowsTheFailureThatItReports(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{})
	ship := c.site("ship")
	c.push("team/app:stable=one")
	first := strings.Replace(c.digest("team/app:stable"), ":", "@", 1)
	c.Must("rollout", "create", "base", "team/app")
	c.await("ship", "Ready", "")
	ship.Must("tag", "protect", "team/*", "stable")
	c.push("team/app:stable=two")
	failed := c.await("ship", "Failed", "rule at the site")
	ship.admits(failed)
	ship.says(0, "SiteFailed", "status")

	ship.Kill()
	ship.Restart()
	ship.admits(failed)

	c.Must("rollout", "withdraw", first)
	failed = c.await("ship", "Failed", "withdraw team/app")
	nodes := ship.grow("two")
	for _, node := range nodes {
		node.admits(failed)
	}
	ship.succeeds("tag", "unprotect", "team/*", "stable")
	ship.admits(c.await("ship", "Ready", ""))

	nodes[1].Kill()
	ship.Await("the figures of the stopped node are unknown", func() error {
		if out, _ := ship.Run("cluster", "members"); !regexp.MustCompile(`away .* unknown +- +unknown`).MatchString(out) {
			return fmt.Errorf("cluster members: %s", out)
		}
		return nil
	})
}
