package plain

import "testing"

func TestAWordIsOneForTheShellsOfWindows(t *testing.T) {
	for arg, want := range map[string]string{
		`E:\`:                `E:\`,
		`team/app@sha256:01`: `team/app@sha256:01`,
		``:                   `""`,
		`C:\My Files\a.txt`:  `"C:\My Files\a.txt"`,
		`C:\My Files\`:       `"C:\My Files\\"`,
		`amd64,arm64`:        `"amd64,arm64"`,
		`@all`:               `"@all"`,
		`it's&more`:          `"it's&more"`,
		`C:\$Recycle.Bin`:    `'C:\$Recycle.Bin'`,
		`%PATH%`:             `'%PATH%'`,
		`{"a": "it's"}`:      `'{"a": "it''s"}'`,
		`“it’s”`:             `'“it’’s”'`,
		"a\x1b[2J":           `"a\x1b[2J"`,
	} {
		if got := windowsWord(arg); got != want {
			t.Errorf("%q is quoted as %s, want %s", arg, got, want)
		}
	}
}
