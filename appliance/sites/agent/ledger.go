package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta/record"
)

// The records of a site in the metadata.
const (
	revisionKind record.Kind[record.Text] = "CentreRevision" // by digest
	ledgerKind   record.Kind[ledger]      = "CentreLedger"   // one record, called ledgerName
	ledgerName                            = "own"
)

// contactEvery is how often the time of the last contact is saved if nothing else changes.
const contactEvery = time.Hour

// A ledger is what a site must remember across restarts.
type ledger struct {
	Centre  sites.Peer    `json:"centre"`
	Contact time.Time     `json:"contact,omitzero"`
	State   digest.Digest `json:"state,omitempty"`
	// Desired is the last state without its withdrawals. During a hold, it keeps the rest of the state before.
	Desired     sites.DesiredState          `json:"wanted"`
	Withdrawals []withdrawal                `json:"withdrawals,omitempty"`
	Progress    map[string]*rolloutProgress `json:"progress,omitempty"` // by keyOf
	// Former has the tags and images of rollouts that no longer select the site.
	Former []sites.Image `json:"former,omitempty"`

	// Epoch is the site's own epoch in which the centre has confirmed Desired. Old ledgers lack it.
	Epoch string `json:"epoch,omitempty"`
	// Managed is true once the site has prepared for spec.managed; see [Agent.beginManaging].
	Managed bool `json:"managed,omitempty"`

	Paused      bool      `json:"paused,omitempty"`
	PausedUntil time.Time `json:"pausedUntil,omitzero"` // zero means until the resume
}

// A withdrawal stays in the ledger until a state lifts it (I4).
type withdrawal struct {
	api.Withdrawal
	Done   bool `json:"done,omitempty"`   // the image is gone; if it is restored, it belongs to the site
	Lacked bool `json:"lacked,omitempty"` // the last state did not have the withdrawal
}

// rolloutProgress is how far a rollout is.
type rolloutProgress struct {
	Revision digest.Digest `json:"revision,omitempty"` // that the site applies; the state may name a newer one
	Attached digest.Digest `json:"attached,omitempty"` // the list for Revision
	// Leftovers are the tags and images of earlier revisions that are still to be removed.
	Leftovers []sites.Image `json:"leftovers,omitempty"`
}

func keyOf(r sites.Rollout) string { return r.Name + "/" + r.ID }

// ledger reads the ledger. It is never nil.
func (a *Agent) ledger() (*ledger, error) {
	l := &ledger{Progress: map[string]*rolloutProgress{}}
	return l, ledgerKind.Load(a.Meta.DB, "", ledgerName, l)
}

// save stores the ledger, and deletes the revisions that it does not need. The caller must hold a.mu.
func (a *Agent) save(ctx context.Context, l *ledger) error {
	if err := ledgerKind.PutCompressed(ctx, a.Meta, "", ledgerName, *l); err != nil {
		return err
	}
	return a.sweep(ctx, l)
}

// sweep deletes the revisions and the lists that a ledger does not need.
func (a *Agent) sweep(ctx context.Context, l *ledger) error {
	revisions := map[digest.Digest]bool{}
	var lists []digest.Digest
	for c := range l.contents() {
		revisions[c.revision] = true
		lists = append(lists, c.list)
	}
	return errors.Join(a.revisions.Sweep(ctx, revisions), a.revisions.Lists.Keep(ctx, lists))
}

// A contentKey is a revision with its list of attachments.
type contentKey struct{ revision, list digest.Digest }

// contents returns what the site applies, and what it must apply next.
func (l *ledger) contents() map[contentKey]bool {
	all := map[contentKey]bool{}
	for _, r := range l.Desired.Rollouts {
		all[contentKey{r.Revision, r.Attached}] = true
	}
	for _, p := range l.Progress {
		all[contentKey{p.Revision, p.Attached}] = true
	}
	return all
}

// unlisted reports whether the state has a revision without a list of attachments.
func (l *ledger) unlisted() bool {
	return slices.ContainsFunc(l.Desired.Rollouts, func(r sites.Rollout) bool {
		return r.Revision != "" && r.Attached == ""
	})
}

func (l *ledger) withdrawn() map[sites.Ref]bool {
	all := make(map[sites.Ref]bool, len(l.Withdrawals))
	for _, w := range l.Withdrawals {
		all[sites.Ref{Repository: w.Repository, Digest: w.Digest}] = true
	}
	return all
}

func (l *ledger) paused(now time.Time) bool {
	return l.Paused && (l.PausedUntil.IsZero() || now.Before(l.PausedUntil))
}

// merge adds the withdrawals of a state, and forgets those that it lifts.
func (l *ledger) merge(told []api.Withdrawal) {
	at := make(map[string]int, len(l.Withdrawals))
	for n := range l.Withdrawals {
		l.Withdrawals[n].Lacked = true
		at[l.Withdrawals[n].ID] = n
	}
	for _, w := range told {
		if n, known := at[w.ID]; known {
			l.Withdrawals[n].Lacked = false
			l.Withdrawals[n].Lifted = w.Lifted
		} else {
			l.Withdrawals = append(l.Withdrawals, withdrawal{Withdrawal: w})
		}
	}
	l.Withdrawals = slices.DeleteFunc(l.Withdrawals, func(w withdrawal) bool { return w.Lifted })
}

// A rejectedStateError is why an authentic state changes nothing.
type rejectedStateError struct{ error }

// Unwrap returns the reason.
func (r rejectedStateError) Unwrap() error { return r.error }

// storeState stores an authentic state for the site called name. docs has the revisions and lists that are not stored
// yet. If one of them is missing, take stores only the withdrawals. The caller must hold a.mu.
func (a *Agent) storeState(ctx context.Context, name string, s sites.State, docs map[digest.Digest][]byte) error {
	l, err := a.ledger()
	if err != nil {
		return err
	}
	epoch, err := a.Meta.BeginEpoch(ctx)
	if err != nil {
		return err
	}
	saved := l.Centre
	if a.term.centre != (sites.Peer{}) {
		l.Centre = a.term.centre
	}
	refused := l.Centre.Accept(s.Order)
	a.term.centre, a.term.contact = l.Centre, a.Now()
	changed := saved.Epoch != l.Centre.Epoch || saved.Heard != l.Centre.Heard ||
		a.term.contact.Sub(l.Contact).Abs() > contactEvery
	switch {
	case refused != nil:
		refused = rejectedStateError{fmt.Errorf("the state of the centre is rejected, because %w", refused)}
	case s.DesiredState == nil:
	case s.Site != name:
		refused = rejectedStateError{fmt.Errorf("the state is for the site %.100q, and this is %s", s.Site, name)}
	case len(s.Needs) > 0:
		refused = rejectedStateError{fmt.Errorf("the centre needs %.200s, which this version lacks; upgrade the site",
			strings.Join(s.Needs, ", "))}
	default:
		before := slices.Clone(l.Withdrawals)
		l.merge(s.Withdrawals)
		refused = a.setWanted(ctx, l, s, docs)
		if refused == nil || !slices.Equal(before, l.Withdrawals) {
			changed = true
			a.downloads.stop() // it may fetch an image that is not wanted any more
		}
	}
	if refused == nil && l.confirm(s, epoch) {
		changed = true
	}
	l.Contact = a.term.contact
	if changed {
		err = a.save(ctx, l)
	}
	return errors.Join(refused, err)
}

// confirm records that an accepted state is complete, and is not from before a restore of the site. It reports whether
// that is new.
func (l *ledger) confirm(s sites.State, epoch string) bool {
	fresh := s.Seen == epoch
	if l.Epoch == "" {
		fresh = s.DesiredState != nil && (fresh || s.Seen == "")
	}
	if !fresh || l.Desired.Hold || l.Epoch == epoch {
		return false
	}
	l.Epoch = epoch
	return true
}

// setWanted makes a state the wanted one in l. Its revisions are stored first, because the ledger needs them.
func (a *Agent) setWanted(ctx context.Context, l *ledger, s sites.State, docs map[digest.Digest][]byte) error {
	if s.Hold {
		l.State = s.State
		l.Desired.Site = s.Site
		l.Desired.Hold = true
		return nil
	}
	if _, err := s.Spec.LinkAt(a.Now()); err != nil {
		return rejectedStateError{fmt.Errorf("%w; upgrade the site", err)}
	}
	keys := map[string]bool{}
	for _, r := range s.Rollouts {
		keys[keyOf(r)] = true
		if err := a.revisions.Lists.Store(ctx, r.Attached, docs); err != nil {
			return fmt.Errorf("rollout %s: %w", r.Name, err)
		}
		if r.Revision == "" || a.revisions.Has(r.Revision) {
			continue
		}
		if docs[r.Revision] == nil {
			return fmt.Errorf("the list of images of the rollout %s has not arrived", r.Name)
		}
		if _, err := sites.ParseRevision(r.Revision, docs[r.Revision]); err != nil {
			return rejectedStateError{err}
		}
		if err := a.revisions.Put(ctx, docs[r.Revision]); err != nil {
			return err
		}
	}
	if err := a.retire(l, keys); err != nil {
		return err
	}
	l.State, l.Desired = s.State, *s.DesiredState
	l.Desired.Withdrawals = nil
	l.Managed = l.Managed && s.Spec.Managed
	_ = a.beginManaging(ctx, l) // each pass tries again, and reports the error
	return nil
}
