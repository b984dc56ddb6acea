package ldap

import (
	"testing"
	"time"

	goldap "github.com/go-ldap/ldap/v3"
)

// The tests of test/directories ask real servers. This one also has the attributes of servers that they do not run.
func TestWhoHasLeft(t *testing.T) {
	s := &Session{cfg: Config{Now: func() time.Time { return time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC) }}}
	for _, c := range []struct {
		attribute, value string
		want             Denial
	}{
		{"userAccountControl", "512", ""},
		{"userAccountControl", "514", Disabled},
		{"accountExpires", "0", ""},
		{"accountExpires", "9223372036854775807", ""},
		{"accountExpires", "135379728000000000", Expired}, // 2030-01-01 12:00
		{"accountExpires", "135380592000000000", ""},      // a day later
		{"pwdAccountLockedTime", "000001010000Z", Disabled},
		{"pwdAccountLockedTime", "20291231000000Z", ""}, // after wrong passwords
		{"nsAccountLock", "TRUE", Disabled},
		{"nsAccountLock", "false", ""},
		{"shadowExpire", "-1", ""},
		{"shadowExpire", "21915", Expired}, // 2030-01-01
		{"shadowExpire", "21916", ""},
		{"pwdEndTime", "20300101120000Z", Expired},
		{"pwdEndTime", "20300101120000-0100", ""},
		{"krbPrincipalExpiration", "20291231000000Z", Expired},
	} {
		e := s.entry(goldap.NewEntry("uid=ann", map[string][]string{c.attribute: {c.value}}))
		if e.Left != c.want {
			t.Errorf("%s %s: %q, want %q", c.attribute, c.value, e.Left, c.want)
		}
	}
}

func TestANameCannotChangeTheFilter(t *testing.T) {
	for _, name := range []string{"*", "ann)(uid=*", `ann\2a`, "ann\x00", "zoë"} {
		filter, err := goldap.CompileFilter("(&" + anyOf("uid", name) + ")")
		for err == nil && filter.Tag != goldap.FilterEqualityMatch && len(filter.Children) == 1 {
			filter = filter.Children[0]
		}
		if err != nil || filter.Tag != goldap.FilterEqualityMatch || filter.Children[1].Data.String() != name {
			t.Errorf("%q gives the filter %s (%v)", name, anyOf("uid", name), err)
		}
	}
}
