package azure

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"skerry.dev/skerry/blobstore/object/backend"
)

// A slowCopy advances at every second poll, and has its result after 200 polls.
type slowCopy struct {
	result  string
	polls   int
	deleted bool
}

func (c *slowCopy) Do(r *http.Request) (*http.Response, error) {
	answer := &http.Response{StatusCode: http.StatusAccepted, Header: http.Header{}, Body: http.NoBody, Request: r}
	answer.Header.Set("X-Ms-Copy-Status", "pending")
	c.deleted = c.deleted || r.Method == http.MethodDelete
	if r.Method == http.MethodHead {
		answer.StatusCode = http.StatusOK
		answer.Header.Set("X-Ms-Copy-Progress", fmt.Sprintf("%d/100", c.polls/2))
		if c.polls++; c.polls > 200 {
			answer.Header.Set("X-Ms-Copy-Status", c.result)
		}
	}
	return answer, nil
}

func TestMoveWaitsForACopyAndReportsItsProgress(t *testing.T) {
	for result, want := range map[string]bool{"success": true, "failed": false} {
		synctest.Test(t, func(t *testing.T) {
			service := &slowCopy{result: result}
			client, err := container.NewClientWithNoCredential("https://account.test/c",
				&container.ClientOptions{Transport: service})
			if err != nil {
				t.Fatal(err)
			}
			steps := 0
			err = azureContainer{client: client}.Move(backend.WithProgress(t.Context(), func() { steps++ }), "/a", "/b")
			if (err == nil) != want || service.deleted != want || steps != 100 {
				t.Errorf("%s: %v after %d steps; source deleted: %t", result, err, steps, service.deleted)
			}
		})
	}
}
