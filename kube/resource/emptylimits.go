package resource

import (
	"fmt"
	"maps"
	"strings"

	"sigs.k8s.io/yaml"
)

// LimitEffects has the fields of a format that limit something, each with the effect of an empty value. In a path, []
// stands for any position in a list.
type LimitEffects map[string]string

// emptyNotesMax limits the notes about one document.
const emptyNotesMax = 20

// Empty returns a note for each limit that a document has written without a value. Such a field means the same as an
// absent one, but is often left by a wrong indentation or by a variable that is not set. The document must be valid.
func (l LimitEffects) Empty(doc []byte) (notes []string) {
	for _, limit := range l.emptyLimits(doc) {
		notes = append(notes, limit.path+" is empty, so "+limit.effect)
	}
	if more := len(notes) - emptyNotesMax; more > 0 {
		notes = append(notes[:emptyNotesMax], fmt.Sprintf("%d more limits are empty", more))
	}
	return notes
}

// An emptyLimit is a limit that a document has written without a value.
type emptyLimit struct{ path, effect string }

func (l LimitEffects) emptyLimits(doc []byte) []emptyLimit {
	var tree any
	if len(l) == 0 || yaml.Unmarshal(doc, &tree) != nil {
		return nil
	}
	return l.emptyIn(tree, "", "")
}

// emptyIn returns the empty limits in the value at path. pattern is the path without its positions.
func (l LimitEffects) emptyIn(value any, path, pattern string) (found []emptyLimit) {
	if effect := l[strings.TrimPrefix(pattern, ".")]; effect != "" && isEmpty(value, pattern) {
		return []emptyLimit{{path[1:], effect}}
	}
	switch v := value.(type) {
	case map[string]any:
		for _, key := range sortedKeys(v) {
			found = append(found, l.emptyIn(v[key], path+"."+key, pattern+"."+key)...)
		}
	case []any:
		for i, item := range v {
			found = append(found, l.emptyIn(item, path+"["+itoa(i)+"]", pattern+"[]")...)
		}
	}
	return found
}

func isEmpty(value any, pattern string) bool {
	switch v := value.(type) {
	case map[string]any:
		return len(v) == 0 && !isPrintedEmpty(pattern)
	case []any:
		return len(v) == 0
	case float64:
		return v == 0 && strings.HasSuffix(pattern, ".newest")
	}
	return value == nil || value == ""
}

// isPrintedEmpty reports whether skerry get and oc can print a section as {}.
func isPrintedEmpty(pattern string) bool {
	return pattern == ".spec.sites" || pattern == ".spec.registrySources" || strings.HasPrefix(pattern, ".spec.requests")
}

// below returns the limits with a prefix before their paths.
func (l LimitEffects) below(prefix string) LimitEffects {
	all := LimitEffects{}
	for path, effect := range l {
		all[prefix+path] = effect
	}
	return all
}

// with returns the limits of l and more.
func (l LimitEffects) with(more LimitEffects) LimitEffects {
	all := maps.Clone(l)
	maps.Copy(all, more)
	return all
}

// EmptyLimits returns a note for each limit that the user has written without a value.
func (d Document) EmptyLimits() []string { return limitEffects(d.Kind.Name).Empty(d.text) }

// Effects that several limits share.
const (
	anyTag      = "it excludes no tag"
	anyPlatform = "all platforms are fetched"
	anyDay      = "the window is open on every day"
	anyNumber   = "the number of tags is not limited"
)

func tagFilterLimits() LimitEffects {
	return LimitEffects{"tags": anyTag, "tagRegex": anyTag, "semver": anyTag}
}

// guardEffects returns the limits of a kind without which the registry would delete, send or accept too much. An empty
// one is a mistake (I21); see [Document.Mistakes].
func guardEffects(kind string) LimitEffects {
	switch kind {
	case RolloutKind:
		return tagFilterLimits().below("spec.images[].").with(LimitEffects{
			"spec.sites": "the rollout selects all sites", "spec.sites.matchLabels": "it excludes no site",
			"spec.sites.matchExpressions": "it excludes no site",
		})
	case RetentionKind:
		const keeps = "this condition keeps no tag"
		return tagFilterLimits().with(LimitEffects{
			"keep.mostRecentlyPushedCount": keeps, "keep.pushedWithin": keeps, "keep.pulledWithin": keeps,
		}).below("spec.rules[].")
	case WebhookKind:
		return LimitEffects{"spec.repositories": "the events of all repositories are sent"}
	case ScannerKind:
		return LimitEffects{"spec.ignore[].package": "the entry applies to all packages"}
	case LDAPKind:
		return LimitEffects{"spec.domains": "the directory also gets the passwords for other domains"}
	}
	return nil
}

// limitEffects returns the other limits of a kind.
func limitEffects(kind string) LimitEffects {
	switch kind {
	case UpstreamKind:
		mirror := tagFilterLimits().with(LimitEffects{"newest": anyNumber, "platforms": anyPlatform})
		return linkLimits().with(mirror.below("spec.mirror[].")).with(LimitEffects{
			"spec.link.whenSpent":      "downloads for clients continue after monthlyBytes",
			"spec.link.outsideWindows": "downloads for clients also run outside the windows",
		})
	case ZoneKind:
		return linkLimits()
	case SiteKind:
		return linkLimits().with(LimitEffects{"spec.platforms": anyPlatform})
	case RolloutKind:
		return LimitEffects{
			"spec.images[].newest": anyNumber, "spec.windows[].days": anyDay,
			"spec.windows":        "tags at the sites may change at any time",
			"spec.maxConcurrency": itoa(rolloutConcurrency) + " sites fetch at the same time",
		}
	case RetentionKind:
		return LimitEffects{"spec.rules[].keep": "the rule keeps all its tags"}
	case WebhookKind:
		return LimitEffects{"spec.events": "all events except Pull and Problem are sent"}
	case ScannerKind:
		return LimitEffects{"spec.repositories": "all repositories are scanned"}
	case LDAPKind:
		return LimitEffects{
			"spec.groupsQuery":        "all groups count",
			"spec.groupsQuery.baseDN": "it excludes no group", "spec.groupsQuery.filter": "it excludes no group",
		}
	}
	return openShiftLimits(kind)
}

func linkLimits() LimitEffects {
	return LimitEffects{
		"":                          "the link has no limits",
		".bytesPerSecond":           "the bandwidth is not limited",
		".monthlyBytes":             "there is no monthly budget",
		".windows":                  "transfers run at any time",
		".windows[].days":           anyDay,
		".windows[].bytesPerSecond": "the window has no bandwidth limit of its own",
	}.below("spec.link")
}

// openShiftLimits is limitEffects for the kinds that come from OpenShift and Kubernetes.
func openShiftLimits(kind string) LimitEffects {
	const nothing = "it limits nothing"
	switch kind {
	case ConfigKind:
		each := LimitEffects{"": nothing, ".maxRunning": nothing, ".maxInQueue": "no request waits in a queue"}
		return each.below("spec.requests.read").with(each.below("spec.requests.write")).
			with(LimitEffects{"spec.requests": nothing})
	case ImageKind:
		const anyRegistry = "it excludes no registry"
		return LimitEffects{
			"spec.allowedRegistriesForImport": anyRegistry, "spec.registrySources": anyRegistry,
			"spec.registrySources.allowedRegistries": anyRegistry, "spec.registrySources.blockedRegistries": anyRegistry,
		}
	case PrunerKind:
		const usual = "the default decides what the pruner keeps"
		return LimitEffects{
			"spec.keepTagRevisions": usual, "spec.keepYoungerThan": usual, "spec.keepYoungerThanDuration": usual,
		}
	case QuotaKind:
		return LimitEffects{"spec.hard": nothing}
	case LimitRangeKind:
		return LimitEffects{"spec.limits": nothing, "spec.limits[].max": nothing}
	}
	return nil
}
