package access

import "testing"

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
