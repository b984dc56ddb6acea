package rounds

import (
	"flag"
	"regexp"
	"testing"
)

func TestLongTestsAreLeftOutUnlessTheCallerSelects(t *testing.T) {
	long := regexp.MustCompile(`(?m)^Test.*`).FindString(longList)
	for _, c := range []struct {
		run, skip, rounds string
		test              string
		leftOut           bool
	}{
		{test: long, leftOut: true},
		{test: long + "Too"},
		{test: long, run: long},
		{test: long, skip: "TestOther"},
		{test: long, rounds: "all"},
	} {
		t.Setenv("ROUNDS", c.rounds)
		flags := flag.NewFlagSet("test", flag.ContinueOnError)
		flags.String("test.run", c.run, "")
		skip := flags.String("test.skip", c.skip, "")
		if err := leaveOutLong(flags); err != nil {
			t.Fatal(err)
		}

		if leftOut := *skip != "" && regexp.MustCompile(*skip).MatchString(c.test); leftOut != c.leftOut {
			t.Errorf("%+v: left out %v", c, leftOut)
		}
	}
}
