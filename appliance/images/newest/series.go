package newest

import (
	"strings"

	"skerry.dev/skerry/kube/resource"
)

const (
	// hashMin is the number of consecutive hexadecimal digits that may be a commit. So the numbers in a series are
	// shorter than this.
	hashMin = 7
	digits  = "0123456789"
	// versions is the name of the series of all versions.
	versions = "versions"
)

// seriesOf returns the series of a tag, such as "build-*", or "" if it has none. A higher tag has a greater key.
func seriesOf(tag string) (series, key string) {
	if hasHash(tag) {
		return "", ""
	}
	if resource.IsVersion(tag) {
		return versions, versionKey(tag)
	}
	number := strings.TrimLeft(tag[len(strings.TrimRight(tag, digits+".")):], ".")
	if number == "" {
		return "", ""
	}
	if number == tag {
		return "numbers", padNumbers(number)
	}
	return strings.TrimSuffix(tag, number) + "*", padNumbers(number)
}

func hasHash(tag string) bool {
	run := 0
	for _, c := range tag {
		run++
		if !strings.ContainsRune(digits+"abcdefABCDEF", c) {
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
