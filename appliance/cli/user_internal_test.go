package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestDeletingADirectoryUserWarnsThatTheUserCanReturn(t *testing.T) {
	users := []api.User{{Name: "ann", LDAP: "corp", Disabled: true}, {Name: "bob"}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		var answer any = users
		if r.Method == http.MethodDelete {
			answer = api.UserDeleted{}
		}
		if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Error(err)
		}
	}))
	defer s.Close()
	for name, warns := range map[string]bool{"ann": true, "bob": false} {
		got, code := typed(t, "user delete "+name+" --server "+s.URL)
		if code != exitOK || strings.Contains(got, "can log in again") != warns {
			t.Errorf("%s: exit code %d, %q; want a warning: %t", name, code, got, warns)
		}
	}
}
