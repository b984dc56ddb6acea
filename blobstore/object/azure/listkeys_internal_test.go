package azure

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"

	"skerry.dev/skerry/blobstore/object/backend"
)

func TestListedKeyIsRenewedAndOutlivesAnOutage(t *testing.T) {
	var refuses atomic.Bool
	var asked atomic.Int32
	manager := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1); refuses.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `{"keys": [{"value": "a2V5"}]}`)
	}))
	defer manager.Close()
	l := &listKeysDriver{
		cfg:     backend.Settings{Account: "a", Bucket: "c", Endpoint: manager.URL},
		manager: runtime.NewPipeline("test", "v1", runtime.PipelineOptions{}, nil), address: manager.URL,
	}
	age := func() { l.last.Store(&keyedDriver{l.last.Load().StorageDriver, time.Now().Add(-keyLife)}) }

	first := l.current(t.Context())
	if l.current(t.Context()) != first || asked.Load() != 1 {
		t.Fatalf("a new key was read %d times, want once", asked.Load())
	}
	age()
	second := l.current(t.Context())
	if second == first {
		t.Error("an old key was not read again")
	}
	age()
	refuses.Store(true)
	for range 2 {
		if l.current(t.Context()) != second || asked.Load() != 3 {
			t.Errorf("after a refusal and %d requests, want the last key and 3", asked.Load())
		}
	}
}
