package rounds

import (
	_ "embed" // for long.txt
	"flag"
	"strings"
)

//go:embed long.txt
var longList string

// LeaveOutLong leaves out the tests of long.txt, unless -run or -skip selects tests or the environment has ROUNDS=all.
// Call it in TestMain of a package that could miss Go's default timeout with those tests. It parses the flags.
func LeaveOutLong() error {
	flag.Parse()
	return leaveOutLong(flag.CommandLine)
}

func leaveOutLong(flags *flag.FlagSet) error {
	selected := flags.Lookup("test.run").Value.String() != "" || flags.Lookup("test.skip").Value.String() != ""
	if all := Of(false, true); all || selected {
		return nil
	}

	var names []string
	for line := range strings.Lines(longList) {
		if strings.HasPrefix(line, "Test") {
			names = append(names, strings.TrimSpace(line))
		}
	}
	return flags.Set("test.skip", "^("+strings.Join(names, "|")+")$")
}
