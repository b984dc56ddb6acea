package nodecmd

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/tls"
)

// firstDockerWithPath is the first version of dockerd that starts if a mirror has a path.
const firstDockerWithPath = 25

// takesHubPath reports whether this machine's docker and the registry are both known to work with
// [nodeconfig.HubPath]. An older node, or a proxy that forwards only /v2/, does not serve that path.
func takesHubPath(ctx context.Context, site nodeconfig.Site) bool {
	out, _ := exec.CommandContext(ctx, "dockerd", "--version").Output() // the program may be absent
	var major int
	if _, err := fmt.Sscanf(string(out), "Docker version %d.", &major); err != nil || major < firstDockerWithPath {
		return false
	}

	transport, err := tls.ForeignTransport(site.CA, false)
	if err != nil {
		return false
	}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: answerWait}

	served := false
	for _, e := range site.Endpoints {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, e.URL()+nodeconfig.HubPath+"/v2/", nil)
		if err != nil {
			return false
		}
		resp, err := client.Do(req)
		if err != nil { // a node that is down must not take the path from the others
			continue
		}
		_ = resp.Body.Close()

		if resp.Header.Get("Docker-Distribution-Api-Version") != "" {
			served = true
		} else if resp.StatusCode < http.StatusInternalServerError {
			return false
		}
	}
	return served
}
