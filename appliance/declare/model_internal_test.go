package declare

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestModel")
	seedCount = flag.Uint64("seeds", 0, "the number of seeds of TestModel")
)

// TestModel makes random commits and emergency actions. After each sync, the registry must be what the present files
// and those actions say, whatever the history was.
func TestModel(t *testing.T) {
	for i := range cmp.Or(*seedCount, rounds.Of[uint64](10, 100)) {
		t.Run(fmt.Sprint(*firstSeed+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t, *firstSeed+i)
				for range 16 {
					m.step()
				}
			})
		})
	}
}

// A commit is one state of the files.
type commit struct {
	logins   [3]fileLogin // two users and a token
	policies [2]int       // how many tags each policy keeps; 0 if it has no file
}

// A fileLogin is a user or a token, with one role.
type fileLogin struct {
	key               itemKey
	hash              string
	dropped, disabled bool
	team, years       int
}

const modelRole = "registry-viewer"

func (c commit) documents() []api.Document {
	docs := []api.Document{baseDocument()}
	for _, l := range c.logins {
		switch {
		case l.dropped:
			continue
		case l.key.kind == resource.TokenKind:
			docs = append(docs, testDocument(l.key, `"expires":"%d-01-01","secretHash":%q`, 2100+l.years, l.hash))
		case l.key.name == "bob": // whose file omits a field
			docs = append(docs, testDocument(l.key, `"passwordHash":%q`, l.hash))
		default:
			docs = append(docs, testDocument(l.key, `"disabled":%t,"passwordHash":%q`, l.disabled, l.hash))
		}
		docs = append(docs, testDocument(itemKey{kind: resource.RoleBindingKind},
			`"repositories":["team%d"],"role":%q,"subject":{"kind":%q,"name":%q}`, l.team, modelRole, l.key.kind, l.key.name))
	}
	for i, count := range c.policies {
		if count > 0 {
			docs = append(docs, policyDocument(fmt.Sprint("p", i), count))
		}
	}
	return docs
}

// modelKeys returns the users, and both names of the token.
func modelKeys() []itemKey {
	return []itemKey{
		{resource.UserKind, "ann"}, {resource.UserKind, "bob"}, {resource.TokenKind, "ci"}, {resource.TokenKind, "deploy"},
	}
}

// A model has the present files and the emergency actions. The history only supplies the commits for reverts.
type model struct {
	*testRegistry
	random  *rand.Rand
	set     string
	history []commit

	files             commit
	revoked           map[string]bool // hashes
	deleted, disabled map[itemKey]bool
	protecting        [2]bool // the policies that a sync has stored
}

func newModel(t *testing.T, seed uint64) *model {
	t.Helper()
	m := &model{
		testRegistry: newTestRegistry(t), random: rand.New(rand.NewPCG(seed, 0)), set: "main",
		revoked: map[string]bool{}, deleted: map[itemKey]bool{}, disabled: map[itemKey]bool{},
	}
	if m.oneIn(2) { // otherwise a rollback is possible, so the sync uses the older log commands
		m.must(m.Meta.Founded(t.Context()))
	}
	if m.oneIn(2) {
		m.set = directorySet
	}
	_, err := m.Meta.PutNode(t.Context(), meta.Node{Server: "two", Name: "two"}, "")
	m.must(err)
	for i, k := range modelKeys()[:len(m.files.logins)] {
		m.files.logins[i] = fileLogin{key: k, hash: newHash(k.kind)}
	}
	m.history = []commit{m.files}
	m.syncAndCheck()
	return m
}

func (m *model) oneIn(n int) bool { return m.random.IntN(n) == 0 }

func (m *model) request() api.SyncRequest {
	return api.SyncRequest{Set: m.set, Prune: true, Documents: m.files.documents()}
}

func (m *model) step() {
	switch n := m.random.IntN(20); {
	case n < 5:
		m.emergency()
		return
	case n < 12:
		m.commit()
	case n < 15:
		m.crash()
	case n < 17:
		m.commit()
		m.plainApply()
	case n < 18:
		m.move()
	case n < 19:
		m.damage()
	default:
		m.reset()
	}
	m.checkRevocations()
	m.syncAndCheck()
}

// commit edits, drops, renames or reverts.
func (m *model) commit() {
	l, token := &m.files.logins[m.random.IntN(3)], &m.files.logins[2]
	switch m.random.IntN(12) {
	case 0:
		l.hash = newHash(l.key.kind)
	case 1:
		l.team, l.years = 1-l.team, l.years+1
	case 2:
		m.files.logins[0].disabled = !m.files.logins[0].disabled
	case 3:
		token.key.name = map[string]string{"ci": "deploy", "deploy": "ci"}[token.key.name]
	case 4:
		m.files.policies[m.random.IntN(2)] = m.random.IntN(4)
	case 5, 6, 7:
		l.dropped = !l.dropped
	case 8, 9:
		m.files = m.history[max(0, len(m.history)-2)]
	default:
		m.files = m.history[m.random.IntN(len(m.history))]
	}
	m.history = append(m.history, m.files)
	m.t.Log("commit", m.files)
}

func (m *model) emergency() {
	k := modelKeys()[m.random.IntN(4)]
	switch hash, who := m.login(k); {
	case hash == "":
	case k.kind == resource.UserKind && who != nil && m.oneIn(2):
		m.t.Log("disable", k)
		m.disableByHand(k)
		m.disabled[k] = true
	case m.oneIn(2):
		m.t.Log("renew", k)
		m.renewByHand(k)
		m.revoked[hash] = true
	default:
		m.t.Log("delete", k)
		m.deleteByHand(k)
		m.revoked[hash], m.deleted[k], m.disabled[k] = true, true, false
	}
}

// endEditedActions ends the emergency actions whose field the files have changed, and reports whether there are any.
func (m *model) endEditedActions() (ended bool) {
	for _, l := range m.files.logins {
		if !l.dropped && m.deleted[l.key] && !m.revoked[l.hash] {
			m.deleted[l.key], ended = false, true
		}
		if !l.dropped && m.disabled[l.key] && l.disabled {
			m.disabled[l.key], ended = false, true
		}
	}
	return ended
}

// crash interrupts the sync of a commit. An emergency action and a revert may precede the next sync.
func (m *model) crash() {
	before, entries := m.files, 1+m.random.IntN(8)
	m.commit()
	mayHaveEnded := m.endEditedActions()
	m.t.Log("crash after entry", entries)
	m.crashAfter(entries, func() { _, _ = m.apply(m.request()) })
	m.checkRevocations()
	m.emergency()
	if !mayHaveEnded && m.oneIn(2) {
		m.t.Log("revert")
		m.files = before
	}
}

// plainApply applies the files without a set. A hash that it replaces counts as revoked by hand.
func (m *model) plainApply() {
	m.t.Log("plain apply")
	before := m.hashes()
	m.endEditedActions()
	if _, err := m.apply(api.SyncRequest{Documents: m.files.documents()}); !errors.Is(err, api.ErrInvalid) {
		m.must(err)
	}
	for k, hash := range m.hashes() {
		if before[k] != "" && before[k] != hash {
			m.revoked[before[k]] = true
		}
	}
}

func (m *model) hashes() map[itemKey]string {
	all := map[itemKey]string{}
	for _, k := range modelKeys() {
		all[k], _ = m.login(k)
	}
	return all
}

// move gives all objects to the other set, including the policies that have no file.
func (m *model) move() {
	old, all, before := m.set, m.files, m.hashes()
	m.set = map[string]string{"main": directorySet, directorySet: "main"}[old]
	for i, count := range all.policies {
		if _, err := m.Meta.Resource(resource.RetentionKind, "", fmt.Sprint("p", i)); err == nil {
			all.policies[i] = max(count, 1)
		}
	}
	m.t.Log("move to", m.set)
	_, err := m.apply(api.SyncRequest{Set: m.set, Adopt: true, Documents: all.documents()})
	m.checkError(err)
	rest := testDocument(itemKey{resource.NamespaceKind, old}, "")
	_, err = m.apply(api.SyncRequest{Set: old, Prune: true, Documents: []api.Document{rest}})
	m.must(err)
	if !maps.Equal(before, m.hashes()) {
		m.t.Fatal("FAULT: the move has changed a login")
	}
}

// damage syncs a directory that has lost a part of its objects.
func (m *model) damage() {
	dir, before := m.live.Now().ObjectsDir, m.hashes()
	text := fmt.Sprintf("kind: List\nitems: [%s]\n", baseDocument().Object)
	m.must(os.RemoveAll(filepath.Join(dir, "submodule")))
	switch m.random.IntN(3) {
	case 0:
		m.must(os.Mkdir(filepath.Join(dir, "submodule"), 0o700))
	case 1:
		text += text
	default:
		text += "---\nkind: List\nitem: []"
	}
	m.t.Log("damage", text)
	m.must(os.WriteFile(filepath.Join(dir, "all.yaml"), []byte(text), 0o600))
	if files := m.read(); files.err == nil {
		files.request.Set = m.set
		_, err := m.apply(files.request)
		m.must(err)
	}
	if !maps.Equal(before, m.hashes()) {
		m.t.Fatal("FAULT: incomplete input has changed a login")
	}
}

func (m *model) reset() {
	m.t.Log("reset")
	q := m.request()
	q.Reset = true
	results, err := m.apply(q)
	m.must(err)
	for _, l := range m.files.logins {
		if l.dropped {
			continue
		}
		named := slices.ContainsFunc(results, func(a api.Applied) bool {
			return a.Object == l.key.String() && strings.Contains(fmt.Sprint(a.Warnings), "--reset")
		})
		if named != (m.revoked[l.hash] || m.disabled[l.key]) {
			m.t.Fatalf("FAULT: --reset names %s: %t", l.key, named)
		}
		m.revoked[l.hash], m.deleted[l.key], m.disabled[l.key] = false, false, false
	}
}

// syncAndCheck syncs the files. A directory is reloaded, and also synced by hand if the other node is absent.
func (m *model) syncAndCheck() {
	m.endEditedActions()
	q, manual := m.request(), m.set != directorySet || m.oneIn(3)
	m.t.Log("sync", m.set, "manual:", manual)
	if !manual {
		m.must(voteKind.Put(m.t.Context(), m.Meta, "", "two", vote{digestOf(q)}))
	}
	if m.set == directorySet {
		m.checkError(m.reload(q).err)
	}
	if manual {
		_, err := m.apply(q)
		m.checkError(err)
	}
	m.checkRevocations()
	m.checkRetention()
	for _, k := range modelKeys() {
		m.checkLogin(k)
	}
	if manual && m.oneIn(2) {
		m.checkSecondSync(q)
	}
}

// checkError accepts only an error about a revoked hash in the files.
func (m *model) checkError(err error) {
	if err != nil && !slices.ContainsFunc(m.files.logins[:], func(l fileLogin) bool {
		return m.revoked[l.hash] && strings.Contains(err.Error(), l.key.String()+": spec."+hashField(l.key.kind))
	}) {
		m.t.Fatal("FAULT: the sync fails: ", err)
	}
}

func (m *model) checkRevocations() {
	for _, k := range modelKeys() {
		switch hash, who := m.login(k); {
		case m.revoked[hash]:
			m.t.Fatal("FAULT: a revoked hash is in force: ", k)
		case m.deleted[k] && hash != "":
			m.t.Fatal("FAULT: a deleted login exists: ", k)
		case m.disabled[k] && who != nil:
			m.t.Fatal("FAULT: a disabled user can log in: ", k)
		}
	}
}

func (m *model) checkLogin(k itemKey) {
	file := fileLogin{dropped: true}
	if i := slices.IndexFunc(m.files.logins[:], func(l fileLogin) bool { return l.key == k }); i >= 0 {
		file = m.files.logins[i]
	}
	switch hash, who := m.login(k); {
	case file.dropped && hash != "":
		m.t.Fatal("FAULT: a dropped login exists: ", k)
	case file.dropped, m.deleted[k], m.revoked[file.hash] && hash == "" && k.kind == resource.TokenKind:
	case hash == "", hash != file.hash && !m.revoked[file.hash]:
		m.t.Fatal("FAULT: a login of the files is not in force: ", k)
	case (who == nil) != (file.disabled || m.disabled[k]):
		m.t.Fatalf("FAULT: %s is disabled: %t", k, who == nil)
	case who == nil:
	case who.Has(modelRole, "team0") != (file.team == 0), who.Has(modelRole, "team1") != (file.team == 1):
		m.t.Fatal("FAULT: the roles differ from the files: ", k)
	}
}

func (m *model) checkRetention() {
	rules, err := m.Objects.RetentionRules()
	m.must(err)
	for i, count := range m.files.policies {
		m.protecting[i] = m.protecting[i] || count > 0
		at := slices.IndexFunc(rules, func(r resource.RetentionRule) bool { return r.Name == fmt.Sprintf("p%d, rule 1", i) })
		switch {
		case at < 0 && !m.protecting[i]:
		case at < 0 || !rules[at].Repo("team/app"):
			m.t.Fatal("FAULT: a policy no longer protects its tags: ", i)
		case count == 0 && !rules[at].KeepsAll():
			m.t.Fatal("FAULT: a dropped policy deletes tags: ", i)
		case rules[at].Newest != count:
			m.t.Fatal("FAULT: a policy differs from its file: ", i)
		}
	}
}

func (m *model) checkSecondSync(q api.SyncRequest) {
	before := m.Meta.AccessGeneration()
	results, err := m.apply(q)
	m.checkError(err)
	changed := slices.ContainsFunc(results, func(a api.Applied) bool { return len(a.Changes) > 0 })
	if changed || m.Meta.AccessGeneration() != before {
		m.t.Fatal("FAULT: a second sync changes something: ", results)
	}
}
