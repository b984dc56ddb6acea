package webhook

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

func TestNamesInAChatMessageStayText(t *testing.T) {
	pieces := []string{"@all", "#ops", "<!here>", "<@U1>", "<a|b>", "[a](b)", "`", "\n", "\r", " ", ">", "*", "\\", "a"}
	code, mention := regexp.MustCompile("`[^`\r\n]+`"), regexp.MustCompile(`<|\W[@#]\w`)
	r := rand.New(rand.NewPCG(1, 0))
	for range 300 {
		name := ""
		for range 5 {
			name += pieces[r.IntN(len(pieces))]
		}
		name += "NAME"
		p := problem.ReadOnly.New(name).Titled(name)
		for _, e := range []event{
			{Kind: resource.PushEvent, Repo: "app", Tag: "_NAME_", Actor: name},
			{Change: &problemChange{Problem: p, Names: name}},
			{Change: &problemChange{Problem: p, Resolved: true}},
			{Change: &problemChange{Problem: p, Resolved: true, Became: name}},
			{Health: &health{name, name}},
		} {
			text := e.slackMessage(name).Text
			if mention.MatchString(text) || strings.Contains(code.ReplaceAllString(text, ""), "NAME") {
				t.Fatalf("%q is markup in %q", name, text)
			}
		}
	}
	if got := literal("app@sha256:1"); got != "`app@sha256:1`" {
		t.Errorf("a digest became %q", got)
	}
}

func TestEachRemedyFitsAChat(t *testing.T) {
	markup := regexp.MustCompile(`<|\]\(|\W[@#]\w`)
	for _, row := range problem.Rows() {
		text := event{Change: &problemChange{Problem: row.Reason.New("cause")}}.slackMessage("r").Text
		if markup.MatchString(text) || !strings.Contains(text, "`cause`\nRemedy: ") {
			t.Errorf("%s: %s", row.Reason, text)
		}
	}
}
