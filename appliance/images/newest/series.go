package newest

import (
	"cmp"
	"slices"
	"strings"

	"skerry.dev/skerry/kube/resource"
)

const (
	// hashMin is the number of consecutive hexadecimal digits that may be a commit. So the numbers in a series are
	// shorter than this.
	hashMin   = 7
	digits    = "0123456789"
	hexDigits = digits + "abcdefABCDEF"
	// versions is the name of the series of all versions.
	versions = "versions"
)

// seriesOf returns the series of a tag, such as "build-*", or "" if it has none. A series has all versions, or the
// names that differ only in numbers. A higher tag has a greater key.
func seriesOf(tag string) (series, key string) {
	if hasHash(tag) || resource.YearComesLast(tag) {
		return "", ""
	}
	if resource.IsVersion(tag) {
		return versions, versionKey(tag)
	}
	for {
		at := strings.IndexAny(tag, digits)
		if at < 0 {
			break
		}
		end := len(tag) - len(strings.TrimLeft(tag[at:], digits+"."))
		number := strings.TrimRight(tag[at:end], ".") // 1.4.9 is one number
		series += tag[:at] + "*"
		key += padNumbers(number) + " "
		tag = tag[at+len(number):]
	}
	if series == "" {
		return "", ""
	}
	return series + tag, key
}

// A ranking has the positions of the entries of one series, the highest first. Equal numbers form one group, in which
// the positions ascend.
type ranking [][]int

// bySeries returns a ranking for each series.
func bySeries(entries []entry) map[string]ranking {
	var positions []int
	for at, e := range entries {
		if e.series != "" {
			positions = append(positions, at)
		}
	}
	slices.SortFunc(positions, func(a, b int) int { return cmp.Or(cmp.Compare(entries[b].key, entries[a].key), a-b) })
	all := map[string]ranking{}
	for _, at := range positions {
		e := entries[at]
		r := all[e.series]
		if last := len(r) - 1; last >= 0 && entries[r[last][0]].key == e.key {
			r[last] = append(r[last], at)
		} else {
			all[e.series] = append(r, []int{at})
		}
	}
	return all
}

func hasHash(tag string) bool {
	run := 0
	for _, c := range tag {
		run++
		if !strings.ContainsRune(hexDigits, c) {
			run = 0
		}
		if run == hashMin {
			return true
		}
	}
	return false
}

// versionKey orders like semantic versions, except that rc10 is higher than rc9, and that build metadata counts.
func versionKey(tag string) string {
	version, build, _ := strings.Cut(strings.TrimPrefix(tag, "v"), "_")
	numbers, prerelease, found := strings.Cut(version, "-")
	if !found {
		prerelease = "~" // greater than each character of a tag
	}
	for strings.Count(numbers, ".") < 2 {
		numbers += ".0"
	}
	return padNumbers(numbers + " " + prerelease + " " + build)
}

// padNumbers gives all numbers in a text the same length, so that the order of texts is that of their numbers.
func padNumbers(text string) string {
	var padded strings.Builder
	for text != "" {
		length := len(text) - len(strings.TrimLeft(text, digits))
		if length > 0 {
			padded.WriteString(strings.Repeat("0", hashMin-length))
		}
		length = max(length, 1)
		padded.WriteString(text[:length])
		text = text[length:]
	}
	return padded.String()
}
