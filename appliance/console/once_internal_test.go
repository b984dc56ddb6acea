package console

import (
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestResponsesAreKeptForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stands := func(*pageRequest) (bool, error) { return true, nil }
		for _, c := range []struct {
			status int
			secret *shownSecret
			kept   time.Duration
		}{
			{http.StatusSeeOther, nil, responseKept},
			{http.StatusOK, &shownSecret{}, responseKept},
			{http.StatusOK, &shownSecret{stands: stands}, secretKept},
		} {
			status, kept := c.status, c.kept
			var sent sentForms
			form, _ := sent.begin("session", "key", true)
			sent.end("session", form, keptResponse{status: status}, c.secret)

			<-time.After(kept)
			if sent.last("session") == nil {
				t.Errorf("status %d is gone after %v", status, kept)
			}
			<-time.After(time.Second)
			if sent.last("session") != nil {
				t.Errorf("status %d is kept for longer than %v", status, kept)
			}
		}
	})
}

func TestANodeKeepsFewResponses(t *testing.T) {
	var sent sentForms
	for n := range 2 * responsesMax {
		sent.begin(strconv.Itoa(n), "key", true)
	}
	if len(sent.bySession) != responsesMax {
		t.Errorf("%d forms are kept", len(sent.bySession))
	}
}
