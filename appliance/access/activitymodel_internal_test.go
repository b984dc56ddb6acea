package access

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/test/rounds"
)

const applyAct = "POST " + api.Prefix + "/objects/apply"

// A modelChange is a change that has happened, with or without a record. Its document is its version.
type modelChange struct {
	object  string
	version uint64
	at      time.Time
	node    int
	kept    bool // its values are on record
	saved   bool
}

// A historyModel has two nodes, and knows all changes.
type historyModel struct {
	*testing.T
	start   func(server string) *Control
	nodes   [2]*Control
	changes []*modelChange
}

// inForce returns the last change of an object before a time, or a zero change.
func (m *historyModel) inForce(object string, t time.Time) modelChange {
	for _, c := range slices.Backward(m.changes) {
		if c.object == object && c.at.Before(t) {
			return *c
		}
	}
	return modelChange{}
}

// change changes an object. how is "values", "1.10" for a record without values, or "silent".
func (m *historyModel) change(node int, object, how string) {
	audit := m.nodes[node].Audit
	now := audit.recent.now()
	old, version := m.inForce(object, now), uint64(len(m.changes)+1)
	e := outcome.Edit{Object: object, Change: api.ResultCreated, OldVersion: old.version, NewVersion: version}
	if old.version > 0 {
		e.Change, e.Before = api.ResultConfigured, fmt.Append(nil, old.version)
	}

	switch how {
	case "values":
		ended := outcome.Outcome{Object: object, Change: e.Change, Edits: []outcome.Edit{e}}
		audit.record(m.Context(), api.Activity{Act: applyAct}, howOwner, ended)
	case "1.10":
		audit.recent.add(api.Activity{Act: applyAct, Object: object, Change: e.Change, Result: "done"})
	}
	m.changes = append(m.changes, &modelChange{object, version, now.Add(time.Second), node, how == "values", false})
	audit.recent.now()
}

func (m *historyModel) save(node int) {
	m.nodes[node].saveActivities(m.Context())
	for _, c := range m.changes {
		c.saved = c.saved || c.node == node
	}
}

func (m *historyModel) crash(node int) {
	m.nodes[node] = m.start(fmt.Sprint(node))
	for _, c := range m.changes {
		c.kept = c.kept && (c.saved || c.node != node)
	}
}

// check asks a node for the document before each change. An answer must be right, and it must come if the change
// and the one before it are on record.
func (m *historyModel) check(node int) {
	page := pageOf(m.T, m.nodes[node])
	known := func(c modelChange) bool { return c.kept && (c.saved || c.node == node) }
	for _, c := range m.changes {
		want := m.inForce(c.object, c.at)
		for _, at := range []time.Time{c.at, want.at.Add(time.Millisecond)} {
			doc, _, err := page.Before(c.object, at)
			if err == nil && string(doc) != fmt.Sprint(want.version) || err != nil && known(*c) && known(want) {
				m.Fatalf("%s before version %d is %s (%v), want %d", c.object, c.version, doc, err, want.version)
			}
		}

		listed := 0
		for _, a := range page.ChangesOf(c.object) {
			if a.Time.Equal(c.at) {
				listed++
			}
		}
		if listed > 1 || listed == 0 && known(*c) {
			m.Fatalf("version %d is listed %d times", c.version, listed)
		}
	}
}

func pageOf(t *testing.T, a *Control) (page api.ActivityPage) {
	t.Helper()
	history, err := a.History()
	if err != nil {
		t.Fatal(err)
	}
	for _, did := range history.Activities {
		if did.Act != "push" {
			page.Items = append(page.Items, api.NamedActivity{Activity: did})
		}
	}
	return page
}

func TestHistoryAgreesWithAModel(t *testing.T) {
	for seed := range uint64(rounds.Of(5, 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			_, start := activityWorld(t)
			m := &historyModel{T: t, start: start, nodes: [2]*Control{start("0"), start("1")}}
			for range 150 {
				node, object := random.IntN(2), fmt.Sprint("zone/", random.IntN(3))
				switch step := random.IntN(20); {
				case step < 12:
					m.change(node, object, []string{"1.10", "silent", "values"}[min(step, 2)])
				case step < 15:
					m.save(node)
				case step == 15:
					m.crash(node)
				case step == 16:
					for range 700 {
						m.nodes[node].Audit.recent.add(api.Activity{Act: "push", Result: "done"})
					}
				default:
					m.check(node)
				}
			}
		})
	}
}

func TestATruncatedHistoryGivesNoLaterDocument(t *testing.T) {
	_, start := activityWorld(t)
	m := &historyModel{T: t, nodes: [2]*Control{start("0")}}
	for range activitySlots*activitySlot + 300 {
		m.change(0, "zone/a", "values")
	}
	m.save(0)

	page := pageOf(t, start("0"))
	doc, _, err := page.Before("zone/a", m.changes[5].at)
	if err == nil || !strings.Contains(err.Error(), "does not reach back") {
		t.Errorf("before a dropped change: %s, %v", doc, err)
	}
	if doc, _, err := page.Before("zone/a", m.changes[1000].at); string(doc) != "1000" {
		t.Errorf("before a kept change: %s, %v", doc, err)
	}
}

func TestFrequentRequestsDisplaceNoChange(t *testing.T) {
	token := []outcome.Edit{{Object: "token/job"}}
	for act, ended := range map[string]outcome.Outcome{
		"POST /tokens/job?role=registry-editor": {Object: "token/job", Edits: token},
		"DELETE /tokens/job":                    {Object: "token/job"},
		"POST /grants?kind=Token":               {Object: "token/job: registry-editor on team", Edits: token},
		"POST /grants?kind=User":                {Object: "user/ann: registry-editor on team"}, // she had the role
		"POST /objects/reveal":                  {Object: "secret/login"},
		"POST /objects/sync":                    {Object: "set/git"},
		"POST /objects/apply":                   {Object: "zone/a", Change: api.ResultUnchanged},
		"POST /objects/export":                  {},
		"PUT /tagrules":                         {},
		"POST /import":                          {Object: "far.example/app"},
		"POST /centredisks":                     {},
		"POST /sitereports":                     {Object: "site/ship"},
		"POST /backup/result":                   {},
	} {
		_, start := activityWorld(t)
		a := start("first")
		record := func(act string, ended outcome.Outcome) {
			a.Audit.record(t.Context(), api.Activity{Act: strings.Replace(act, " ", " "+api.Prefix, 1)}, howOwner, ended)
		}
		record("POST /tokens/root?role=cluster-admin", outcome.Outcome{Object: "token/root"})
		for range activitySlots*activitySlot + 200 {
			record(act, ended)
		}
		a.saveActivities(t.Context())

		items := pageOf(t, start("first")).Items
		if oldest := items[len(items)-1]; oldest.Object != "token/root" {
			t.Errorf("%s has displaced a change", act)
		}
	}
}

func TestAFailedRequestKeepsTheChangesThatItHasStored(t *testing.T) {
	_, start := activityWorld(t)
	a := start("first")
	a.Audit.record(t.Context(), api.Activity{Act: applyAct}, howOwner, outcome.Outcome{
		Object: "upstream/far", Err: api.ErrConflict, Edits: []outcome.Edit{{Object: "secret/far"}},
	})
	page := pageOf(t, a)
	if len(page.Items) != 2 || len(page.ChangesOf("secret/far")) != 1 || len(page.ChangesOf("upstream/far")) != 0 {
		t.Errorf("the activities are %+v", page.Items)
	}
}
