package harbor

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// daysMax keeps an age within the range of a duration.
const daysMax = 36_500

func (t *translator) writeRetention(p project) {
	if p.retention == nil || p.unread[retentionSetting] != nil {
		return
	}
	rules := enabledRules(p.retention.Rules)
	if len(rules) == 0 { // Harbor deletes nothing
		return
	}
	if why := whyNoRetention(p, rules); why != "" {
		t.omit("retention of %s: %s. Harbor's rules are:", p.Name, why)
		for _, r := range rules {
			amount := ""
			if n, has := r.Params[r.Template]; has {
				amount = fmt.Sprint(" ", n)
			}
			t.comment("  %q by %q%s for %s", r.Action, r.Template, amount, r.describe())
		}
		return
	}
	longest := map[string]int{}
	for _, r := range rules {
		condition, days := r.age()
		longest[condition] = max(longest[condition], days)
	}
	spec := []string{"rules:", fmt.Sprintf("- repositories: [%q]", p.Name+"/*"), "  keep:"}
	for _, condition := range slices.Sorted(maps.Keys(longest)) {
		spec = append(spec, fmt.Sprintf("    %s: %dd", condition, longest[condition]))
	}
	t.Exact++
	t.objectIn(t.ownerOfRules(p), configGroup, "RetentionPolicy", objectName(p.Name), spec...)
	t.comment("this policy runs on the pruner's schedule; Harbor's was %q", p.retention.Trigger.Settings.Cron)
}

// whyNoRetention returns why a RetentionPolicy could delete more than Harbor's rules, or "".
func whyNoRetention(p project, rules []rule) string {
	if trigger := p.retention.Trigger; trigger.Kind != "Schedule" || trigger.Settings.Cron == "" {
		return "it has no schedule"
	}
	if p.retention.Algorithm != "or" {
		return fmt.Sprintf("the algorithm %q is unknown", p.retention.Algorithm)
	}
	for _, r := range rules {
		if condition, _ := r.age(); condition == "" || !r.selectsAll() {
			return "only rules that keep all repositories and tags for some days mean the same in Skerry"
		}
	}
	if len(enabledRules(p.immutable)) > 0 || p.unread[immutabilitySetting] != nil {
		return "an immutable tag keeps all tags of its image in Harbor, but not in Skerry"
	}
	return ""
}

// age returns the condition of a RetentionPolicy for a rule that keeps images by age. Otherwise it returns "".
func (r rule) age() (condition string, days int) {
	n, _ := r.Params[r.Template].(float64)
	if r.Action != "retain" || n < 1 || n > daysMax {
		return "", 0
	}
	conditions := map[string]string{"nDaysSinceLastPush": "pushedWithin", "nDaysSinceLastPull": "pulledWithin"}
	return conditions[r.Template], int(math.Ceil(n))
}

func (r rule) selectsAll() bool {
	repositories, tags, known := r.selectors()
	return known && repositories.Decoration == repoMatches && repositories.Pattern == "**" &&
		tags.Decoration == tagMatches && (tags.Pattern == "**" || tags.Pattern == "*")
}
