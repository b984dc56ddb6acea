//go:build cluster

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
)

// The log takes 16 seconds over the link, whose queue can hold all of it.
func TestANodeJoinsOverAThinLinkWithADeepQueue(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "a")
	first := c.nodes[0]
	const kind = "application/vnd.oci.image.manifest.v1+json"
	first.PushTyped("team/app:v0", "application/x-test", "application/x-test", []byte("layer"))
	manifest := fmt.Sprintf(`{"schemaVersion":2,"mediaType":%q,"layers":[],"annotations":{"padding":%q},`+
		`"config":{"mediaType":"application/x-test","digest":%q,"size":5}}`,
		kind, strings.Repeat("x", 1<<20), digest.FromString("layer"))
	status, _, body := first.Do(http.MethodPut, "/v2/team/app/manifests/large", http.Header{"Content-Type": {kind}},
		strings.NewReader(manifest))
	if status != http.StatusCreated {
		t.Fatalf("status %d: %s", status, body)
	}
	c.net.ip("netns", "exec", first.host.name(),
		"tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "512kbit", "burst", "16kb", "limit", "4mb")
	c.add("b")
	if log := first.Log(); !strings.Contains(log, "catching up") || strings.Contains(log, "firewall") {
		t.Error("the new node is not shown as catching up")
	}
	c.eventually("both vote", c.allVote)
	if strings.Count(first.Log(), "this node leads") != 1 {
		t.Error("the new node has got its vote too early, and has caused an election")
	}
}
