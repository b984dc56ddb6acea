package lazy

import (
	"os"
	"regexp"
	"strings"
	"sync"
)

// Regexp is [regexp.MustCompile] at the first call of the result. A test program compiles at once, so an invalid
// expression fails even the tests that do not use it.
func Regexp(expression string) func() *regexp.Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
	if len(os.Args) > 0 && strings.HasSuffix(os.Args[0], ".test") {
		compiled()
	}
	return compiled
}
