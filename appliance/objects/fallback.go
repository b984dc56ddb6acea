package objects

import (
	"slices"
	"strings"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// FallbackWarning returns the warning that machines can get a denied image from the selected upstreams (I16). It
// returns nil if all of them are offline, because the files of node-config then allow no fallback.
func (o *Objects) FallbackWarning(selected func(name string) bool) []string {
	var hosts []string
	for name, u := range o.Effective().Upstreams.All() {
		if !u.Offline && selected(name) && !slices.Contains(hosts, u.Registry) {
			hosts = append(hosts, u.Registry)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	const namedMax = 3
	if len(hosts) > namedMax {
		hosts = append(hosts[:namedMax], "…")
	}
	return []string{fallbackWarning(strings.Join(hosts, ", "))}
}

func fallbackWarning(upstream string) string {
	return "machines that use this registry as a mirror fall back to the upstream " + upstream +
		" when a pull is denied; to prevent that, configure them with skerry node-config --no-fallback"
}

// gatedCacheWarnings returns the warning of the fallback if the change of an object puts a cache behind the gate.
func (o *Objects) gatedCacheWarnings(k resource.Kind, name string, old, next []byte) []string {
	switch {
	case k.Name == resource.ScannerKind:
		before, _ := resource.ReadScanner(old) // a new Scanner has none
		after, _ := resource.ReadScanner(next) // gateWarnings reports the error
		existed := func(pattern string) bool { return slices.Contains(before.Gated(), pattern) }
		added := slices.DeleteFunc(after.Gated(), existed)
		return o.FallbackWarning(func(cache string) bool { return mayCover(added, cache) })
	case k.Name == resource.UpstreamKind && old == nil:
		gate, _ := o.Meta.Gate() // the status reports the error
		if u, err := resource.ReadUpstream(next); err == nil && !u.Offline && mayCover(gate, name) {
			return []string{fallbackWarning(u.Registry)}
		}
	}
	return nil
}

// mayCover reports whether a gate can cover a repository of a cache. That needs a pattern whose beginning matches.
func mayCover(gate meta.Gate, cache string) bool {
	for _, pattern := range gate {
		for end := range len(pattern) {
			if meta.MatchGlob(pattern[:end+1], cache+"/") {
				return true
			}
		}
	}
	return false
}
