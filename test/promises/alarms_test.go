package promises_test

import (
	"fmt"
	"strings"
	"time"
)

// This file has what the stored data contains from release 1.8.0 on.

// leaveAnOutage leaves an upstream whose last request has failed, and returns its name. Nothing listens on its port.
func leaveAnOutage(r *registry, admin string) (upstream string) {
	r.t.Helper()
	r.run("", "upstream", "create", "dead", "--registry", "127.0.0.1:1", "--skip-test")
	r.ask(admin, "GET", "/v2/dead/shop/app/manifests/v1", "", nil)

	<-time.After(15 * time.Second) // a node saves its outages every 5 seconds, and no command shows that record
	return "dead"
}

func outageContinues(r *registry, upstream string) {
	r.t.Helper()
	r.Await("the outage is in the status", func() error {
		if out := r.run("", "status", "-o", "json"); !strings.Contains(out, `"UpstreamFails"`) {
			return fmt.Errorf("no outage of %s: %s", upstream, out)
		}
		return nil
	})
}
