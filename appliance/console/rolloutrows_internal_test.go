package console

import (
	"slices"
	"strings"
	"testing"
)

func TestEachChangedTagHasItsOwnLine(t *testing.T) {
	for change, want := range map[string][]string{
		"": nil,
		"team/app +4.3.0 stable=9c1e07 -4.1.0, team/db +2-alpine, and 3 more": {
			"Adds team/app:4.3.0", "Moves team/app:stable to 9c1e07", "Removes team/app:4.1.0",
			"Adds team/db:2-alpine", "and 3 more",
		},
		"team/app +1 in another form": {"team/app +1 in another form"},
		"unchanged":                   {"unchanged"},
	} {
		if got := changeList(change); !slices.Equal(got, want) {
			t.Errorf("%q gives %q, want %q", change, got, want)
		}
	}
}

func TestALongTagKeepsItsEnd(t *testing.T) {
	commit := strings.Repeat("3f", 20)
	for tag, want := range map[string]splitText{
		"1.2.3-amd64":              {"", "1.2.3-amd64"},
		commit + "-linux-arm64":    {commit, "-linux-arm64"},
		"sha256-0123456789ab….sig": {"sha256-01234", "56789ab….sig"},
	} {
		if got := splitTag(tag); got != want {
			t.Errorf("%s is split into %q, want %q", tag, got, want)
		}
	}
}
