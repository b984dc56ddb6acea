package ldap

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	goldap "github.com/go-ldap/ldap/v3"
)

const (
	// lockedForGood is the value of pwdAccountLockedTime with which an administrator disables an account of OpenLDAP.
	lockedForGood = "000001010000Z"
	// disabledFlag is the bit ACCOUNTDISABLE of userAccountControl.
	disabledFlag = 2
	// windowsEpoch is the number of seconds from 1601 to 1970.
	windowsEpoch = 11644473600
)

// An Entry is a user of the directory.
type Entry struct {
	DN      string
	ID      string // in hexadecimal; it stays the same if the entry is renamed or moved
	Name    string // for the account, in lower case
	Changed string // when the password was last changed, as the directory writes it; "" if that is unknown
	Lock    string // when OpenLDAP has locked the account, or ""; the lock may have ended
	Left    Denial // Disabled, Expired or ""
	// Version changes with each modification of the entry. It is "" if the directory hides that.
	Version string
	// Hidden lists the attributes that each user of Active Directory has, but that the registry cannot read.
	Hidden []string
	// Match is the attribute and the value by which [Session.Find] has found the entry.
	Match string

	server string
	raw    *goldap.Entry
}

// The attributes that [Entry.Hidden] can list.
const (
	DisabledAttribute = "userAccountControl"
	ExpiresAttribute  = "accountExpires"
	ChangedAttribute  = "pwdLastSet"
)

// Unsure reports whether Left depends on a hidden attribute.
func (e Entry) Unsure() bool {
	return slices.Contains(e.Hidden, DisabledAttribute) || slices.Contains(e.Hidden, ExpiresAttribute)
}

// Find returns the user who logs in with a name. It accepts DOMAIN\name, and name@domain for the domain of the
// directory. It returns [ErrNoUser] or [ErrUnusable] if the name has no entry that can become an account.
func (s *Session) Find(name string) (Entry, error) {
	c := s.cfg
	name = name[strings.LastIndexByte(name, '\\')+1:]
	filter := anyOf(c.Attribute, name)
	if s.windows && strings.EqualFold(c.Attribute, "sAMAccountName") {
		filter = "(|" + filter + anyOf("userPrincipalName", name) + ")"
	}
	found, err := s.users(filter, namesakesMax)
	if bare, domain, is := strings.Cut(name, "@"); is && err == nil && len(found) == 0 && s.hasDomain(domain) {
		found, err = s.users(anyOf(c.Attribute, bare), namesakesMax)
	}
	found = s.originals(found)
	switch {
	case len(found) > 1:
		return Entry{}, unusableError{fmt.Errorf("2 entries for %s in %s; set a filter in spec.url: %s and %s", name, c.Name,
			found[0].DN, found[1].DN)}
	case err != nil:
		return Entry{}, s.failed(err, c.Base, "spec.url")
	case len(found) == 0:
		return Entry{}, fmt.Errorf("%w for %s=%s below %s in %s; check the name, the base, attribute and filter in "+
			"spec.url, and what spec.bindDN may read", ErrNoUser, c.Attribute, name, c.Base, c.Name)
	}
	e := s.entry(found[0])
	e.Match = c.Attribute + "=" + name
	switch {
	case e.ID == "":
		err = fmt.Errorf("%s has no %s; set spec.attributes.id", e.DN, strings.Join(c.IDs, " or "))
	case e.Name == "":
		err = fmt.Errorf("%s has no %s; set spec.attributes.preferredUsername", e.DN, strings.Join(c.Usernames, " or "))
	default:
		return e, nil
	}
	return Entry{}, unusableError{err}
}

// FindAll returns the users with these values of [Entry.ID]. It leaves out an ID that several entries have.
func (s *Session) FindAll(ids []string) (map[string]Entry, error) {
	byID := map[string][]*goldap.Entry{}
	for batch := range slices.Chunk(ids, batchMax) {
		raw := make([]string, len(batch))
		for i, id := range batch {
			b, _ := hex.DecodeString(id) // a damaged ID finds nothing
			raw[i] = string(b)
		}
		filter := ""
		for _, attribute := range s.cfg.IDs {
			filter += anyOf(attribute, raw...)
		}
		found, err := s.users("(|"+filter+")", 0)
		if err != nil {
			return nil, s.failed(err, s.cfg.Base, "spec.url")
		}
		for _, f := range found {
			id := s.idOf(f)
			if !slices.ContainsFunc(byID[id], func(other *goldap.Entry) bool { return other.DN == f.DN }) {
				byID[id] = append(byID[id], f)
			}
		}
	}
	all := map[string]Entry{}
	for id, found := range byID {
		if found = s.originals(found); len(found) == 1 {
			all[id] = s.entry(found[0])
		}
	}
	return all, nil
}

func (s *Session) users(filter string, most int) ([]*goldap.Entry, error) {
	attributes := []string{
		"uid", "memberOf", "pwdChangedTime", "pwdAccountLockedTime", "pwdEndTime", "shadowExpire", "nsAccountLock",
		"krbLastPwdChange", "krbPrincipalExpiration", "gidNumber", "modifyTimestamp", "entryCSN",
	}
	if s.windows {
		attributes = []string{DisabledAttribute, ExpiresAttribute, ChangedAttribute, "modifyTimestamp"}
	}
	scope := goldap.ScopeWholeSubtree
	if s.cfg.OneLevel {
		scope = goldap.ScopeSingleLevel
	}
	return s.request(s.cfg.Base, scope, "(&"+s.cfg.Filter+filter+")", most,
		slices.Concat(attributes, s.cfg.IDs, s.cfg.Usernames)...)
}

func (s *Session) entry(raw *goldap.Entry) Entry {
	e := Entry{
		DN: raw.DN, ID: s.idOf(raw), Name: s.nameOf(raw), Version: value(raw, "entryCSN", "modifyTimestamp"),
		Changed: value(raw, ChangedAttribute, "pwdChangedTime", "krbLastPwdChange"),
		Lock:    value(raw, "pwdAccountLockedTime"), server: s.server, raw: raw,
	}
	if e.Changed == "0" { // the user must change the password, but has not yet
		e.Changed = ""
	}
	for _, attribute := range []string{DisabledAttribute, ExpiresAttribute, ChangedAttribute} {
		if s.windows && value(raw, attribute) == "" {
			e.Hidden = append(e.Hidden, attribute)
		}
	}
	switch {
	case number(raw, DisabledAttribute)&disabledFlag != 0, e.Lock == lockedForGood,
		strings.EqualFold(value(raw, "nsAccountLock"), "true"):
		e.Left = Disabled
	case hasExpired(raw, s.cfg.Now()):
		e.Left = Expired
	}
	return e
}

func (s *Session) idOf(raw *goldap.Entry) string {
	return hex.EncodeToString([]byte(value(raw, s.cfg.IDs...)))
}

// nameOf returns the name for a user's account. Of several values, it prefers the one in the DN.
func (s *Session) nameOf(raw *goldap.Entry) string {
	for _, attribute := range s.cfg.Usernames {
		names := values(raw, attribute)
		switch {
		case len(names) > 1 && containsFold(names, ownName(raw.DN)):
			return strings.ToLower(ownName(raw.DN))
		case len(names) > 0:
			return strings.ToLower(slices.Min(names))
		}
	}
	return ""
}

// hasExpired reports whether the end of an account has come.
func hasExpired(raw *goldap.Entry, now time.Time) bool {
	if ticks := number(raw, ExpiresAttribute); ticks > 0 && ticks/1e7-windowsEpoch <= now.Unix() {
		return true
	}
	if days := number(raw, "shadowExpire"); days > 0 && days <= now.Unix()/(24*60*60) {
		return true
	}
	end, err := time.Parse("20060102150405Z0700", value(raw, "pwdEndTime", "krbPrincipalExpiration"))
	return err == nil && !now.Before(end)
}

// number returns the value of an attribute, or 0.
func number(raw *goldap.Entry, attribute string) int64 {
	n, _ := strconv.ParseInt(value(raw, attribute), 10, 64)
	return n
}
