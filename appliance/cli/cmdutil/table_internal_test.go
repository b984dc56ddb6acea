package cmdutil

import (
	"strings"
	"testing"
)

func TestTablesFitATerminal(t *testing.T) {
	t.Parallel()
	d := "sha256:" + strings.Repeat("0123456789abcdef", 4)
	for name, c := range map[string]struct{ cells, want string }{
		"narrow enough": {"A\tBY\n1\tann\n", "A   BY\n1   ann\n"},
		"digests":       {"Deleted\tteam/app:1\t" + d + "\nDone.\n", "Deleted   team/app:1   0123456789ab\nDone.\n"},
		"the digest":    {"Digest\t" + d + "\n", "Digest   " + d + "\n"},
		"columns": {
			"NODE\tZONE\tADDRESS\tVOTE\tSTATE\tSEEN\tBEHIND\tCLOCK\tFREE\tSIZE\tVERSION\n" +
				"n3\tc\tn3.example.com:5000\tvoter\taway\t2 minutes ago\t0\t-\t55 GiB\t91 GiB\t1.2.3\n",
			"NODE  ZONE  ADDRESS              VOTE   STATE  SEEN           FREE    SIZE\n" +
				"n3    c     n3.example.com:5000  voter  away   2 minutes ago  55 GiB  91 GiB\n" +
				"(-o wide also shows BEHIND, VERSION, CLOCK)\n",
		},
		"sentences": {
			"NAME\tBY\tNOTE\nquay\tann\t" + strings.Repeat("word ", 15) + "end\n",
			"NAME  BY   NOTE\nquay  ann  " + strings.Repeat("word ", 13) + "word\n           word end\n",
		},
	} {
		if got := LayOut(c.cells, 80); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, got, c.want)
		}
		if got := LayOut(c.cells, 0); strings.Join(strings.Fields(got), " ") != strings.Join(strings.Fields(c.cells), " ") {
			t.Errorf("%s: a script reads\n%s", name, got)
		}
	}
}
