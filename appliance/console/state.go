package console

import (
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/plain/human"
)

// A state is a sentence about the registry, with a sign: ok, warn or bad.
type state struct{ Sign, Text string }

func signOf(l health.Level) string {
	return map[health.Level]string{health.OK: "ok", health.Note: "dim", health.Warning: "warn", health.Critical: "bad"}[l]
}

// stateForTeams returns the state for a user who is not an administrator. Such a user must not see the findings,
// because they name images and nodes.
func stateForTeams(s api.Status, now time.Time) state {
	switch verdict := health.Judge(s, now); verdict.Level {
	case health.OK:
		return state{"ok", verdict.Summary}
	case health.Critical:
		return state{"bad", health.Service(s) + " The registry needs an administrator."}
	case health.Warning, health.Note:
	}
	return state{"warn", health.Service(s)}
}

const (
	noticesMax    = 7
	tokenEndsSoon = 7 * 24 * time.Hour
)

// A notice describes a problem that needs an administrator's attention.
type notice struct {
	Sign  string // bad, warn or dim
	Title string
	Text  string // the remedy, or details
	Page  crumb  // where to look; zero if the console has no page for the problem
}

func noticesOf(findings []health.Finding) (all []notice) {
	for _, f := range findings {
		all = append(all, notice{signOf(f.Level), f.Title, f.Text, pageOf(f.Reason)})
	}
	return all
}

// pageOf returns the page for a finding, by the first words of its reason.
func pageOf(reason string) crumb {
	topics := map[string]string{
		"accounts":  "LDAP",
		"disk":      "Disk Eviction Storage Bucket Data NoInodes",
		"nodes":     "Node Blob Copies Files Clock Leader Members Quorum NoQuorum Zone Metadata NoSpare Pods Address",
		"upstreams": "Upstream Mirrors Budget Centre",
		sitesKey:    "Sites Rollout",
		"webhooks":  "Webhook Events",
	}
	for _, s := range sections() {
		for start := range strings.FieldsSeq(topics[s.key()]) {
			if strings.HasPrefix(reason, start) {
				return crumb{s.name, root + s.path}
			}
		}
	}
	return crumb{}
}

// lastBackup returns the age of the last good backup in words.
func lastBackup(b *api.BackupStatus) string {
	switch {
	case b == nil || b.Last == nil:
		return "no backup yet"
	case b.Last.AgeSeconds == nil:
		return "last backup of unknown age"
	}
	return "last backup " + human.Ago(time.Duration(*b.Last.AgeSeconds)*time.Second)
}

func tokenNotices(tokens []api.Token, now time.Time) (all []notice) {
	for _, t := range tokens {
		if left := t.Expires.Sub(now); !t.Expires.IsZero() && left > 0 && left < tokenEndsSoon {
			all = append(all, notice{
				"dim", "The token " + t.Name + " expires " + inTime(left) + ".",
				"Create a replacement before then, and update its clients.",
				crumb{"Tokens", robotsRoot},
			})
		}
	}
	return all
}

func inTime(d time.Duration) string {
	if days := int(d.Hours() / 24); days > 0 {
		return "in " + many(days, "day", "days")
	}
	return "today"
}
