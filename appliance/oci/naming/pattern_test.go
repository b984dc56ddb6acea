package naming_test

import (
	"errors"
	"path"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

func checkExpression(text string) error { return new(naming.Budget).CheckTags(text) }

func TestPatternsThatCanMatchNothingAreRefused(t *testing.T) {
	long := strings.Repeat("*", naming.PatternBytesMax+1)
	for what, c := range map[string]struct {
		check       func(string) error
		good, wrong []string
	}{
		"repositories": {
			naming.CheckRepositories,
			[]string{"*", "team", "team/*", "quay.io/*/app-?", "a__b"},
			[]string{"", "Team/*", "team/", "/team", "team//*", "team/.*", "team/app:1", "a, b", "“*”", long},
		},
		"tags": {
			naming.CheckTags,
			[]string{"*", "v*", "V1.?.*", "_x"},
			[]string{"", "“v*”", "v*\u00a0", "v*, r*", "^v.*", ".*", "team/app:v*", "v[0-9]*", strings.Repeat("a", 129)},
		},
		"tags with classes": {
			func(text string) error { return naming.TagPattern(text).Check() },
			[]string{"v[0-9]*", "[^v]*", `v\.1`, "v[._]1", `v[\]a]`},
			[]string{"", "[", "v[]", "[.]1", "v[/:]", `v\*`, "v{1,2}", "^v.*", "[!v]*", "v[a-]", long},
		},
		"expressions": {
			checkExpression,
			[]string{"v.*", "^v.*$", "latest|v[0-9]+", `\d+(\+\w+)?`, "(?i)V1", "a{128}", "|a", `\pL+`},
			[]string{"“v.*”", "v.* ", "/v.*/", "v.*, r.*", "v.*| r.*", `\..*`, "a^b", "a$b", "a{129}", "^$", "(", "a)|(b"},
		},
		"hosts": {
			naming.CheckHosts,
			[]string{"*", "*.Quay.io", "lab.test:*", "lab:500?", "[2001:db8::1]:5000"},
			[]string{"", "“quay.io”", "a.test,b.test", "quay.io:https", "quay.io:99999", ".quay.io"},
		},
		"scopes": {
			naming.CheckScope,
			[]string{"Quay.io", "lab", "lab:5000/team", "*.example.com", "localhost/team/app"},
			[]string{"", "*", "up.test/", "up.test/*", "up.test/Team", "*.test/a", "*.test:5000", "up*.test", "library/a"},
		},
	} {
		for _, pattern := range c.good {
			if err := c.check(pattern); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		for _, pattern := range c.wrong {
			if c.check(pattern) == nil {
				t.Errorf("%s: %.40q is accepted", what, pattern)
			}
		}
	}
}

func TestAnExceptionMustLeaveATag(t *testing.T) {
	for except, good := range map[string]bool{"": true, "*-rc*": true, "*": false, "v*": false, "“rc”": false} {
		if err := naming.CheckTagRule("*", "v*", except); (err == nil) != good {
			t.Errorf("except %q: %v", except, err)
		}
	}
}

func TestExpressionsAreLimitedBeforeTheyAreCompiled(t *testing.T) {
	for _, text := range []string{
		strings.Repeat("[a-z]{1000}", 3000), strings.Repeat("[a-z]{1000}", 11), strings.Repeat(`(?i)[B-\x{1e900}]`, 30),
	} {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = new(naming.Budget).Tags(text) })
		if !errors.Is(err, plain.ErrLimit) || allocations > 1000 {
			t.Errorf("%.30s…, %d bytes: %v after %v allocations", text, len(text), err, allocations)
		}
	}
	if _, err := new(naming.Budget).Tags(strings.Repeat(`release-1\.2\.3|`, 500) + "latest"); err != nil {
		t.Errorf("a list of 500 tags: %v", err)
	}
}

func TestExpressionsShareABudget(t *testing.T) {
	var b naming.Budget
	var err error
	for n := 0; err == nil && n < 100; n++ {
		_, err = b.Tags("[a-z]{1000}")
	}
	if !errors.Is(err, plain.ErrLimit) {
		t.Errorf("100 large expressions: %v", err)
	}
}

// A pattern that matches a tag is not said to match none.
func FuzzPatterns(f *testing.F) {
	for _, seed := range []string{"v*", "v[0-9]*", `v\.?`, "[^.]*", `v\d+`, "^v.*$", "(v)1{1,3}", "“v*”"} {
		f.Add(seed, "v1")
	}
	valid := regexp.MustCompile(`^\w[\w.-]{0,30}$`)
	f.Fuzz(func(t *testing.T, pattern, tag string) {
		if !valid.MatchString(tag) || len(pattern) > 90 {
			return
		}
		if is, err := path.Match(pattern, tag); is && err == nil && naming.TagPattern(pattern).CheckMatchable() != nil {
			t.Errorf("the pattern %q matches %s, and is refused", pattern, tag)
		}
		e, err := new(naming.Budget).Tags(pattern)
		if err == nil && !strings.Contains(pattern, "|") && e.MatchString(tag) && checkExpression(pattern) != nil {
			t.Errorf("the expression %q matches %s, and is refused", pattern, tag)
		}
	})
}
