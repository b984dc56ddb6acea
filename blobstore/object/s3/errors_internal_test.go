package s3

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/blobstore/object/backend"
)

func TestAWrongRegionNamesTheRightOne(t *testing.T) {
	for code, named := range map[int]bool{301: true, 400: true, 403: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-3")
			w.WriteHeader(code)
		}))
		t.Cleanup(server.Close)
		b, err := open(t.Context(), backend.Settings{Bucket: "b", Endpoint: server.URL, KeyID: "k", Key: "s", ChunkMiB: 10})
		if err != nil {
			t.Fatal(err)
		}
		_, err = b.Stat(t.Context(), "/x")
		if got, text := status(err); got != code || strings.Contains(text, "eu-west-3") != named {
			t.Errorf("after %d: %d, %s", code, got, text)
		}
	}
}

func TestTheClientDetectsDeadConnections(t *testing.T) {
	client, err := httpClient(backend.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	if h2 := client.GetTransport().HTTP2; h2 == nil || h2.SendPingTimeout == 0 {
		t.Error("it sends no pings")
	}
}
