package access

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/auth"
)

func TestFailedLoginsDoNotHideTheirLockout(t *testing.T) {
	var out strings.Builder
	a := &auditLog{log: slog.New(slog.NewTextHandler(&out, nil))}
	a.initActivities(time.Now)
	for _, err := range []error{auth.ErrBadCredentials, &auth.LimitError{}} {
		for range refusalsPerClass {
			a.loginFailed(t.Context(), auth.Failure{Name: "ann", Address: "192.0.2.1:4000", Err: err})
		}
	}
	for _, result := range []string{"result=failed", "result=refused"} {
		if got := strings.Count(out.String(), result); got != refusalsPerSource {
			t.Errorf("%d records with %s, want %d", got, result, refusalsPerSource)
		}
	}
}

func TestARefusalHidesTokensAndKeepsOtherNames(t *testing.T) {
	const rest = "abcdefgh.abcdefghijklmnopqrstuvwxyz"
	for text, want := range map[string]string{
		"skj1." + rest:         "skj1.…",
		"Bearer eyJ" + rest:    "Bearer eyJ…",
		"web/surveyjs-" + rest: "web/surveyjs-" + rest,
	} {
		if got := untrusted(text, auditNameMax); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestARecordHidesThePasswordOfAnAddress(t *testing.T) {
	for text, want := range map[string]string{
		`"https://bob:p@ss/1@r.test:1": invalid`: `"https://bob:…@r.test:1": invalid`,
		"image bob:secret@r.test/a:1@sha256:12":  "image bob:…@r.test/a:1@sha256:12",
		"r.test:5000/a:1@sha256:12 not found":    "r.test:5000/a:1@sha256:12 not found",
		"user: ann@example.test":                 "user: ann@example.test",
	} {
		if got := withoutPasswords(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
