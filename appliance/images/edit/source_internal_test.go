package edit

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/oci/graph"
)

func TestAFailedUpstreamDoesNotBlameTheMetadata(t *testing.T) {
	a := responseRecorder{status: http.StatusTooManyRequests}
	if err := upstreamFailure(a.err()); !graph.Incomplete(err) || err.Error() != "Too Many Requests" {
		t.Errorf("got %v", err)
	}
}
