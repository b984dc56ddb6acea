package directory_test

import (
	"fmt"
	"testing"
)

func TestMembersOfAPOSIXGroup(t *testing.T) {
	w := newWorld(t, "plain", "outsider")
	w.put("primary", user{password: "right", more: attrs{"gidNumber": "500"}})
	w.put("renamed", user{password: "right", more: attrs{"uid": "former renamed"}})
	w.put("twin", user{password: "right", more: attrs{"uid": "twin plain"}})
	w.putGroup("ops", attrs{"gidNumber": "500", "memberUid": "plain former"})
	w.grant("ops")
	for name, want := range map[string]string{"primary": "corp:ops", "renamed": "corp:ops", "twin": "", "outsider": ""} {
		w.tries(name, "right", nil, 1)
		w.hasGroups(name, want)
	}
	w.reports("twin", "the uid plain gives no groups")
}

func TestMoreGroupsThanTheServerLists(t *testing.T) {
	w := newWorld(t)
	w.put("ann", user{password: "right", more: attrs{"memberOf": "cn=nested," + base}})
	for i := range 2 * sizeLimit {
		w.putGroup(fmt.Sprint("g", i), attrs{"memberUid": "ann"})
	}
	w.putGroup("nested", nil)
	w.putGroup("other", nil)
	w.grant("cn=g8,"+base, "cn=other,"+base, "g9", "nested", "other")
	w.tries("ann", "right", nil, 1)
	w.hasGroups("ann", "corp:cn=g8,dc=example corp:g9 corp:nested")
	w.reports("ann", "more than the server lists")
}

func TestTheCopiesOfFreeIPAMakeNoNameAmbiguous(t *testing.T) {
	w := newWorld(t, "ann")
	w.putGroup("ops", attrs{"member": "uid=ann," + base})
	w.change(func() {
		w.others["uid=ann,cn=users,cn=compat,"+base] = attrs{"uid": "ann", "entryUUID": "id-ann"}
		w.others["cn=ops,cn=groups,cn=compat,"+base] = attrs{"objectClass": "posixGroup", "cn": "ops", "memberUid": "ann"}
	})
	w.grant("ops")
	w.tries("ann", "right", nil, 1)
	w.Visit(t.Context())
	w.hasGroups("ann", "corp:ops")
	if s := w.Status()[0]; len(s.Findings) > 0 || w.stopped("ann") != "" {
		t.Errorf("ann is stopped as %q; status %+v", w.stopped("ann"), s)
	}
}
