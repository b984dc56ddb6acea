package declare

import (
	"context"
	"reflect"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// settle completes, in memory, the record that an interrupted sync has left. The user or the token shows how far that
// sync came. Otherwise its changes would look like emergency actions.
func (st *storedState) settle(k itemKey) {
	last, field := st.members[k], hashField(k.kind)
	if field == "" {
		return
	}
	m, stored := last.clone(), st.hashOf(k)
	if stored != "" {
		switch {
		case m.Pruning != "":
			m.updateFingerprint(field, m.Pruning)
		case m.Pending == unmanaged, m.Pending == fingerprint(stored):
			m.updateFingerprint(field, m.Pending)
		}
		if next := m.PendingDisabled; next != nil && *next == auth.Disabled(st.accounts[k.name]) {
			m.updateFingerprint(fieldDisabled, fingerprint(boolText(*next)))
		}
		m.Disabled = false // the account has this state
	}
	m.Pending, m.PendingDisabled, m.Pruning = "", nil, ""
	if !reflect.DeepEqual(*m, last) {
		m.unsaved = true
		st.members[k] = *m
	}
}

// bySync is the key of a context value. It marks the changes of a sync, which uses the functions of the commands.
type bySync struct{}

// Overriding must be called before a command changes or deletes a user or a token. If an interrupted sync has left the
// record incomplete, Overriding completes it. Otherwise the next sync would undo the command (I16).
func (s *Syncer) Overriding(ctx context.Context, subject meta.Grantee) {
	if ctx.Value(bySync{}) != nil {
		return
	}
	k, st := itemKey{string(subject.Kind), subject.Name}, newStoredState()
	err := st.refresh(s.Meta.DB, k)
	if m := st.members[k]; err == nil && (m.unsaved || m.Renewal != nil) {
		m.Renewal = nil
		err = memberKind.Put(ctx, s.Meta, k.kind, fingerprint(k.name), m)
	}
	if err != nil { // the command is more urgent
		outcome.Warn(ctx, "an unfinished sync may restore "+k.String()+"; remove it from the files: "+err.Error())
	}
}
