package node_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// login returns the status of a login at /v2/.
func (n *node) login(name, password string) int {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+"/v2/", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth(name, password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

func TestLoginsOutliveARestartBesideAClientThatFails(t *testing.T) {
	faketime.Parallel(t)
	data := t.TempDir()
	n := start(t, appliance.Config{Data: data})
	if _, err := n.client().AddUser(t.Context(), "ci", api.UserRequest{Password: "a chosen one"}); err != nil {
		t.Fatal(err)
	}
	if got := n.login("ci", "a chosen one"); got != http.StatusOK {
		t.Fatalf("login: %d", got)
	}
	n.stop()
	kept, err := os.ReadFile(filepath.Join(data, "logins"))
	if err != nil || len(kept) == 0 || bytes.Contains(kept, []byte("ci")) {
		t.Errorf("kept: %q, %v", kept, err)
	}

	// Failures are forgotten with time, and on a busy machine faster than passwords are hashed.
	now := time.Now()
	n = start(t, withClock(appliance.Config{Data: data}, func() time.Time { return now }))
	for i := 0; n.login("ci", fmt.Sprint("wrong ", i)) != http.StatusTooManyRequests; i++ {
		if i > 100 {
			t.Fatal("failures are not limited")
		}
	}
	if got := n.login("ci", "a chosen one"); got != http.StatusOK {
		t.Errorf("login after the restart: %d", got)
	}
}
