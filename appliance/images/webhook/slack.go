package webhook

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// A slackMessage is the body for an incoming webhook of Slack, Mattermost or Rocket.Chat. The fields after Text turn
// off automatic links and their previews.
type slackMessage struct {
	Text        string `json:"text"`
	Parse       string `json:"parse"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
	ParseURLs   bool   `json:"parseUrls"` // for Rocket.Chat
}

var (
	markdownLink = lazy.Regexp(`\[([^\]]+)\]\([^)]+\)`)
	mentionStart = lazy.Regexp(`\B[@#]`) // not inside a word, so that app@sha256:… can be copied
)

// slackMessage returns the event as one chat message of the registry at host.
func (e event) slackMessage(host string) slackMessage {
	var heading string
	var lines []string
	switch {
	case e.Notice != "":
		heading, lines = "Notice", []string{e.Notice}
	case e.Kind == testEvent:
		heading, lines = "Test", []string{"The webhook " + literal(e.Webhook) + " sends its events here."}
	case e.Change != nil:
		heading, lines = e.Change.lines()
	case e.Health != nil && e.Health.Reason == "":
		heading, lines = "Resolved", []string{"The registry is no longer degraded."}
	case e.Health != nil:
		p := problem.Reason(e.Health.Reason).New(strings.ReplaceAll(e.Health.Message, "\n", "; "))
		heading, lines = "Problem", problemLines(p.Titled("The registry is degraded."))
	default:
		heading, lines = e.imageLines()
	}

	// An event can wait for days, so the time of the chat message is not enough.
	heading += " in registry " + literal(host) + " at " + e.Time.UTC().Format("2006-01-02 15:04 UTC")
	return slackMessage{Text: heading + "\n" + strings.Join(lines, "\n"), Parse: "none"}
}

// endLines describes a problem that has left the status.
func (c problemChange) endLines() (heading string, lines []string) {
	switch {
	case c.Became != "":
		return "Worse", []string{"This problem has got worse: " + literal(c.Title), "Now: " + literal(c.Became)}
	case c.Unconfirmed:
		return "No repair seen", []string{"The status no longer lists this problem, but it may remain: " + literal(c.Title)}
	}
	return "Resolved", []string{"This problem has ended: " + literal(c.Title)}
}

// lines describes the change of a problem.
func (c problemChange) lines() (heading string, lines []string) {
	switch {
	case c.Resolved:
		heading, lines = c.endLines()
	case c.Level == problem.Critical:
		heading, lines = "Critical problem", problemLines(c.Problem)
	default:
		heading, lines = "Warning", problemLines(c.Problem)
	}

	switch {
	case c.Names == "":
	case c.Addition:
		lines = slices.Insert(lines, 1, "Now also affected: "+literal(c.Names))
	default:
		lines = slices.Insert(lines, 1, "Affected: "+literal(c.Names))
	}
	return heading, lines
}

// problemLines describes a problem and its remedy.
func problemLines(p problem.Problem) []string {
	lines := []string{literal(p.Title)}
	for _, line := range p.Lines() {
		if strings.TrimSpace(line) != "" {
			lines = append(lines, literal(line))
		}
	}

	row := p.Reason.Row()
	if row.Remedy == "" {
		return append(lines, "Remedy: Run `skerry status`.")
	}
	remedy := markdownLink().ReplaceAllString(row.Remedy, "$1") // the links work only inside the manual
	return append(lines, "Remedy: "+remedy, "Details: "+literal("skerry manual "+row.Section()))
}

// imageLines describes an event about an image.
func (e event) imageLines() (heading string, lines []string) {
	heading = map[string]string{
		resource.PushEvent: "New tag", resource.TagMovedEvent: "Tag moved", resource.DeleteEvent: "Tag deleted",
		resource.ImportEvent: "Image imported", resource.PullEvent: "Image pulled",
	}[e.Kind]
	line := literal(e.image())
	if e.Actor != "" {
		line += " by " + literal(e.Actor)
	}
	return heading, []string{line}
}

// literal returns a text as inline code. The three chats share no escape, but none reads markup in code. Code alone is
// not enough:
//   - A backtick would end the code.
//   - Slack and Mattermost replace <!channel>, <@ID> and <URL|text> everywhere. Only Slack decodes &lt; in code.
//   - Rocket.Chat finds @name and #channel everywhere, so a zero-width space follows the sign.
func literal(text string) string {
	text = plain.Line(text)
	if len(text) > problemTextMax {
		text = strings.ToValidUTF8(text[:problemTextMax], "") + "…"
	}
	text = strings.NewReplacer("`", "'", "<", "‹").Replace(text)
	return "`" + mentionStart().ReplaceAllString(strings.TrimSpace(text), "${0}\u200b") + "`"
}
