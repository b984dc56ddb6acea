package remote_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

// A gate describes how a registry responds to the right password, to a wrong one, and to none.
type gate struct {
	basic  bool
	token  [3]int // for a scope; 0 means a token, which is anonymous unless the password is right
	object [3]int // 0 means that it is served
}

func (g gate) respond(r *http.Request) answer {
	_, given, known := r.BasicAuth()
	who := 2
	if given == password || r.Header.Get("Authorization") == "Bearer right" {
		who = 0
	} else if known {
		who = 1
	}
	switch {
	case r.URL.Path == "/v2/" && who == 0:
		return says(http.StatusOK, "")
	case r.URL.Path == "/v2/" && g.basic && known:
		return says(g.object[who], "")
	case r.URL.Path == "/v2/" && g.basic:
		return says(http.StatusUnauthorized, "", "WWW-Authenticate", `Basic realm="r"`)
	case r.URL.Path == "/v2/":
		return nil
	case r.URL.Path == "/token" && g.token[who] != 0:
		return says(g.token[who], "")
	case r.URL.Path == "/token" && who == 1 && r.FormValue("scope") == "":
		return says(http.StatusUnauthorized, "")
	case r.URL.Path == "/token":
		return says(http.StatusOK, fmt.Sprintf(`{"token":%q}`, []string{"right", "nobody", "nobody"}[who]))
	case strings.HasSuffix(r.URL.Path, "/public") || g.object[who] == 0:
		return nil
	}
	return says(g.object[who], "")
}

func TestARejectedLoginIsNeverAbsence(t *testing.T) {
	for name, c := range map[string]struct {
		gate
		password            string
		public              bool // an anonymous client has read the repository before
		nonexistent, absent bool // for a tag, and for a signature
	}{
		"404":                       {gate{object: [3]int{404}}, password, false, true, true},
		"401 after a good login":    {gate{object: [3]int{401, 0, 401}}, password, false, true, false},
		"401, no anonymous tokens":  {gate{token: [3]int{2: 403}, object: [3]int{401}}, password, false, true, false},
		"401 without a login":       {gate{object: [3]int{2: 401}}, "", false, true, false},
		"403 after a good login":    {gate{object: [3]int{403, 0, 401}}, password, false, false, true},
		"403 without tokens":        {gate{basic: true, object: [3]int{403, 0, 401}}, password, false, false, true},
		"412":                       {gate{object: [3]int{412}}, password, false, false, false},
		"a login is required":       {gate{token: [3]int{2: 401}}, "", false, false, false},
		"no token service":          {gate{token: [3]int{404, 404, 404}}, password, false, false, false},
		"token service says 401":    {gate{token: [3]int{1: 401}, object: [3]int{2: 401}}, "old", false, false, false},
		"token service says 403":    {gate{token: [3]int{1: 403}, object: [3]int{2: 401}}, "old", false, false, false},
		"token service says 400":    {gate{token: [3]int{1: 400}}, "old", false, false, false},
		"anonymous token instead":   {gate{object: [3]int{2: 401}}, "old", false, false, false},
		"404 for strangers":         {gate{token: [3]int{1: 401}, object: [3]int{2: 404}}, "old", false, false, false},
		"403 for strangers":         {gate{token: [3]int{1: 401}, object: [3]int{2: 403}}, "old", false, false, false},
		"404 in a public one":       {gate{token: [3]int{1: 401}, object: [3]int{2: 404}}, "old", true, false, true},
		"wrong password, no tokens": {gate{basic: true, object: [3]int{0, 401, 404}}, "old", false, false, false},
		"expired, no tokens":        {gate{basic: true, object: [3]int{0, 403, 401}}, "old", false, false, false},
	} {
		withFake(t, name, &fake{first: c.respond}, func(t *testing.T, client *remote.Client, r remote.Repository) {
			if c.password != "" {
				r.Logins = login(t, "r.test", "robot", c.password)
			}
			if c.public {
				if _, err := client.Resolve(t.Context(), r, "public"); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := client.Resolve(t.Context(), r, "1"); err == nil || remote.Nonexistent(err) != c.nonexistent {
				t.Errorf("a tag: %v; want nonexistent: %t", err, c.nonexistent)
			}
			if _, err := client.Resolve(t.Context(), r, "sha256-1.sig"); err == nil || remote.Absent(err) != c.absent {
				t.Errorf("a signature: %v; want absent: %t", err, c.absent)
			}
		})
	}
}

func TestATokenThatIsNotRenewedIsNoMissingSignature(t *testing.T) {
	revoked := false
	f := &fake{first: func(r *http.Request) answer {
		switch {
		case !revoked:
			return nil
		case r.URL.Path == "/token":
			return says(http.StatusForbidden, "")
		}
		return says(http.StatusUnauthorized, "", "WWW-Authenticate", `Bearer realm="http://r.test/token"`)
	}}
	withFake(t, "403", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		r.Logins = login(t, "r.test", "robot", password)
		_, before := c.Resolve(t.Context(), r, "1")
		revoked = true
		if _, err := c.Resolve(t.Context(), r, "sha256-1.sig"); before != nil || err == nil || remote.Absent(err) {
			t.Errorf("got %v, then %v", before, err)
		}
	})
}

func TestAMirrorDoesNotSpeakForARegistryThatRejectsTheLogin(t *testing.T) {
	missing := &remote.Error{From: "mirror", Status: http.StatusNotFound}
	for status, nonexistent := range map[int]bool{0: true, 404: true, 401: false, 412: false} {
		err := remote.Despite(missing, &remote.Error{From: "source", Status: status})
		if remote.Nonexistent(err) != nonexistent || !remote.Absent(err) {
			t.Errorf("%d: %v; want nonexistent: %t", status, err, nonexistent)
		}
	}
}

func TestErrorsKeepTheirDetail(t *testing.T) {
	for detail, want := range map[string]string{
		`"one\nreason"`:          "DENIED: no: one reason",
		`{"message":"a reason"}`: "DENIED: no: a reason",
		`{"limit":3}`:            `DENIED: no: {"limit":3}`,
		`"` + password + `"`:     "DENIED: no: (hidden)",
		`{}`:                     "DENIED: no",
	} {
		for _, status := range []int{http.StatusPreconditionFailed, http.StatusServiceUnavailable} {
			f := inTurn(says(status, `{"errors":[{"code":"DENIED","message":"no","detail":`+detail+`}]}`))
			withFake(t, fmt.Sprint(status, detail), f, func(t *testing.T, c *remote.Client, r remote.Repository) {
				r.Logins = login(t, "r.test", "robot", password)
				_, _, err := c.Tagged(t.Context(), r, "1")
				if status == http.StatusPreconditionFailed {
					_, err = c.Resolve(t.Context(), r, "1") // which starts with HEAD
				}
				if !strings.HasSuffix(fmt.Sprint(err), want) {
					t.Errorf("got %v, want %s", err, want)
				}
			})
		}
	}
}
