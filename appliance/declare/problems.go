package declare

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// problemsListed limits the problems with one reason that name an object. One more problem counts the other objects.
const problemsListed = 10

// memberStatus has what the status shows about members, as of two generations of the metadata. It is immutable.
type memberStatus struct {
	generations [2]uint64
	problems    []problem.Problem
	tokens      []meta.Token
}

// Problems returns the overrides of all sets, their dropped rules and administrators, and their expiring tokens.
func (s *Syncer) Problems() []problem.Problem {
	w := s.memberStatus.Load()
	if now := [2]uint64{s.Meta.ResourceGeneration(), s.Meta.AccessGeneration()}; w == nil || w.generations != now {
		w = &memberStatus{generations: now}
		if err := s.watch(w); err != nil {
			return problem.StateUnknown.If("cannot read the members of sets: " + err.Error())
		}
		s.memberStatus.Store(w)
	}
	all, now := slices.Clone(w.problems), s.Cluster.Clock.Latest()
	for _, t := range w.tokens {
		verb := expiryVerb(t, now)
		if verb == "" || auth.ExpiresSoon(t.Created, t.Expires, now) { // package access reports these
			continue
		}
		reason := problem.TokenExpired
		if now.Before(t.Expires) {
			reason = problem.TokenExpiring
		}
		all = append(all, reason.New("Change spec.expires in its file, or remove the token there.").About("token/"+t.Name).
			Titled(fmt.Sprintf("The token %s %s on %s.", t.Name, verb, t.Expires.UTC().Format(time.DateOnly))))
	}
	return limited(all)
}

// watch fills w. It is cheap if there is no set.
func (s *Syncer) watch(w *memberStatus) error {
	kinds := append(emergencyKinds(), resource.RetentionKind, resource.PrunerKind)
	members, err := readMembers(s.Meta.DB, kinds...)
	if err != nil || len(members) == 0 {
		return err
	}
	st, err := s.readState()
	if err != nil {
		return err
	}
	st.members = members
	byName := func(a, b itemKey) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name)) }
	for _, k := range slices.SortedFunc(maps.Keys(members), byName) {
		st.settle(k)
		m := members[k]
		if m.Set == "" {
			continue
		}
		if t, exists := st.tokens[k.name]; exists && k.kind == resource.TokenKind {
			w.tokens = append(w.tokens, t)
		}
		overrides, overridesErr := s.overridesOf(st, k)
		kept, err := s.describeKept(st, k)
		if err := errors.Join(overridesErr, err); err != nil {
			return err
		}
		if kept != "" {
			w.problems = append(w.problems, problem.ObjectsLeftAlone.New(k.String()+" is kept: "+kept).About(k.String()).
				Titled("No file of the set "+m.Set+" has "+k.String()+"."))
		}
		if len(overrides) > 0 {
			text := fmt.Sprintf("%s: %s. To end this, change its file in the set %s, or undo the command.",
				k, strings.Join(overrides, "; "), m.Set)
			w.problems = append(w.problems, problem.ObjectOverridden.New(text).About(k.String()))
		}
	}
	return nil
}

// overridesOf describes how commands have changed a member since its last sync.
func (s *Syncer) overridesOf(st *storedState, k itemKey) ([]string, error) {
	m, field := st.members[k], hashField(k.kind)
	if !hasEmergencyFields(k.kind) {
		return nil, nil
	}
	if field == "" {
		stored, version, err := s.storedEmergencyFields(k.name)
		if err != nil || version == 0 {
			return nil, err
		}
		return m.rolloutOverrides(stored), nil
	}
	switch stored := st.hashOf(k); {
	case m.Applied[field] == "": // its first sync is unfinished
	case stored == "":
		return []string{deletedByHand}, nil
	case k.kind == resource.UserKind:
		return m.disabledOverride(auth.Disabled(st.accounts[k.name])), nil
	case m.Renewal == nil && m.declaresSecret(k.name) && len(m.revokedNow(field, stored)) > 0:
		return []string{replacedByHand}, nil
	}
	return nil, nil
}

// limited returns at most problemsListed problems of each reason, and counts the others.
func limited(all []problem.Problem) []problem.Problem {
	return problem.Limited(all, problemsListed, "Run skerry diff with the files.")
}
