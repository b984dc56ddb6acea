package plain

import (
	"runtime"
	"strconv"
	"strings"
)

// Command returns a command line as a shell of this system reads it.
func Command(args ...string) string {
	quote := posixWord
	if runtime.GOOS == "windows" {
		quote = windowsWord
	}

	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = quote(arg)
	}
	return strings.Join(words, " ")
}

func posixWord(arg string) string {
	switch {
	case Line(arg) != arg:
		text := strconv.QuoteToGraphic(arg)
		return "$'" + strings.NewReplacer(`\"`, `"`, "'", `\'`).Replace(text[1:len(text)-1]) + "'"
	case isSimple(arg, "-_./:@=,+%"):
		return arg
	}
	return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
}

// windowsWord quotes for both PowerShell and cmd.exe. If they have no common form, it quotes for PowerShell, which also
// takes typographic quotes for plain ones.
func windowsWord(arg string) string {
	arg = Line(arg)
	switch {
	case isSimple(arg, `-_./:@=+\`) && arg[0] != '@':
		return arg
	case strings.ContainsAny(arg, "$%`\"“”„"):
		return "'" + strings.NewReplacer("'", "''", "‘", "‘‘", "’", "’’", "‚", "‚‚", "‛", "‛‛").Replace(arg) + "'"
	}

	lastBackslashes := arg[len(strings.TrimRight(arg, `\`)):] // unless they are doubled, they escape the quote
	return `"` + arg + lastBackslashes + `"`
}

// isSimple reports whether arg is not empty, and has only ASCII letters, digits and the given marks.
func isSimple(arg, marks string) bool {
	isAllowed := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(marks, r)
	}
	return arg != "" && strings.TrimFunc(arg, isAllowed) == ""
}
