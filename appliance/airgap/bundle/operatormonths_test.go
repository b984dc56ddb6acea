package bundle_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/test/rounds"
)

// follow models OLM: a subscription takes the last entry that updates its version, until none does. All versions have
// the same length, so they compare as text.
func follow(entries []olm.Entry, at string) (steps []string) {
	steps = []string{at}
	for range entries {
		for _, e := range slices.Backward(entries) {
			lowest, _, ranged := strings.Cut(strings.TrimPrefix(e.SkipRange, ">="), " ")
			inRange := ranged && lowest <= at && at < e.Name
			if e.Replaces == at || slices.Contains(e.Skips, at) || inRange {
				at = e.Name
				steps = append(steps, at)
				break
			}
		}
	}
	return steps
}

// grow adds up to three versions to a channel. Sometimes it removes all older versions.
func grow(random *rand.Rand, entries []olm.Entry, version func() string) []olm.Entry {
	for range random.IntN(4) {
		head := entries[len(entries)-1]
		next := olm.Entry{Name: version(), Replaces: head.Name}
		switch random.IntN(5) {
		case 0:
			next.Replaces, next.Skips = head.Replaces, append(slices.Clone(head.Skips), head.Name)
		case 1:
			next.Replaces, next.Skips = head.Replaces, []string{head.Name}
		case 2:
			next.SkipRange = ">=" + entries[random.IntN(len(entries))].Name + " <" + next.Name
		}
		entries = append(entries, next)
	}

	if random.IntN(5) == 0 {
		return entries[len(entries)-1:]
	}
	return entries
}

func TestSubscriptionsFollowSixMonthsOfCatalogs(t *testing.T) {
	for seed := range rounds.Of(3, 30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { carrySixMonths(t, rand.New(rand.NewPCG(uint64(seed), 0))) })
	}
}

func carrySixMonths(t *testing.T, random *rand.Rand) {
	t.Helper()
	minor := 100
	version := func() string {
		minor++
		return fmt.Sprintf("1.%d.0", minor)
	}
	vendor := channels{"stable": line(version()), "fast": line(version()), "month-0": line(version())}
	g := newGap(t)
	g.imageSize = 1 << 20
	g.publish(vendor)
	first := g.carry(onlyA)

	g.imageSize = 10
	retiring := "month-0"
	for month := 1; month <= 6; month++ {
		installed := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(vendor)) {
			installed[name] = vendor[name][len(vendor[name])-1].Name
			vendor[name] = grow(random, vendor[name], version)
		}
		if random.IntN(3) == 0 {
			delete(vendor, retiring)
			retiring = fmt.Sprint("month-", month)
			vendor[retiring] = line(version())
		}
		if random.IntN(3) == 0 {
			g.tag = fmt.Sprint("v4.", 20+month)
		}

		g.publish(vendor)
		g.checkMonth(g.carry(onlyA), vendor, installed)
	}

	if unchanged := g.carry(onlyA); unchanged.bytes*100 >= first.bytes {
		t.Errorf("an unchanged month has %d bytes, and the first bundle %d", unchanged.bytes, first.bytes)
	}
}

// checkMonth checks that each subscription reaches the vendor's head, or that a warning blames the vendor.
func (g *gap) checkMonth(result trip, vendor channels, installed map[string]string) {
	g.t.Helper()
	if missing := g.needs(onlyA).Missing; result.lacking != "" || len(missing) > 0 {
		g.t.Errorf("the bundle lacks %q, and the registry %+v", result.lacking, missing)
	}

	loaded := g.loaded()
	for name, at := range installed {
		entries := vendor[name]
		if entries == nil {
			g.says(result.warnings, "no longer offer channel "+name)
			continue
		}

		head := entries[len(entries)-1].Name
		possible := slices.Contains(follow(entries, at), head)
		steps := follow(loaded[name], at)
		warned := strings.Contains(result.warnings, at+" of channel "+name+": if a cluster runs such a version, ask the")
		if slices.Contains(steps, head) != possible || warned == possible {
			g.t.Errorf("%s leads along %s; the vendor has %+v; the warnings are %q", name, steps, entries, result.warnings)
		}
		for _, v := range steps {
			g.far.holds("r.test/a", v, g.images[v])
		}
	}
}
