package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"skerry.dev/skerry/meta"
)

// The virtual groups have the same names as in Kubernetes. An account cannot be added to them.
const (
	GroupAuthenticated   = "system:authenticated"   // all clients with a login, except strangers of a public issuer
	GroupUnauthenticated = "system:unauthenticated" // all clients, with or without a login
)

// reserved is the prefix of names that the system assigns. Users cannot choose such names.
const reserved = "system:"

// The names under which the registry records its own acts, in the audit log and in the
// history of tags.
const (
	ActorLocal  = "local"  // the owner of the data directory, through the socket
	ActorPruner = "pruner" // the ImagePruner
)

// isOwnActor reports whether name is one of the registry's own actors, ignoring case.
func isOwnActor(name string) bool {
	return slices.Contains([]string{ActorLocal, ActorPruner, meta.ActorImport}, strings.ToLower(name))
}

// users is the prefix under which a user is recorded whose name equals one of the registry's own actors.
const users = "user:"

// UserActor returns the name under which the actions of a user are recorded.
func UserActor(name string) string {
	if isOwnActor(name) { // an old account, or a user of an OIDC issuer, can have such a name
		return users + name
	}
	return name
}

// TokenActor returns the name under which the actions of a token are recorded.
func TokenActor(name string) string { return robots + name }

// TokenOfActor is the inverse of [TokenActor]. It returns false for other actors.
func TokenOfActor(actor string) (name string, is bool) { return strings.CutPrefix(actor, robots) }

// robots is the prefix under which robots are recorded. The name of an account cannot have this prefix, because it
// cannot contain a colon. Certificates and OIDC tokens with such a name are refused.
const robots = "token:"

const (
	nameMax    = 255
	patternMax = 255
)

// ErrName is returned for an invalid name, role or pattern.
var ErrName = errors.New("invalid name")

// A nameError is an [ErrName] whose message does not begin with "invalid name".
type nameError string

// Error implements error.
func (e nameError) Error() string { return string(e) }

// Is reports whether target is [ErrName].
func (nameError) Is(target error) bool { return target == ErrName }

// CheckName returns [ErrName] if an account or a token must not have this name. A name must not contain a colon,
// because HTTP's Basic scheme cannot carry one.
func CheckName(name string) error {
	switch {
	case strings.HasPrefix(name, reserved):
		return fmt.Errorf("%w %q: names that start with %s are reserved", ErrName, name, reserved)
	case isOwnActor(name):
		return fmt.Errorf("%w %q: the registry records its own acts under this name; choose another", ErrName, name)
	case strings.Contains(name, ":"):
		return fmt.Errorf("%w %q: a colon would end the name in HTTP Basic authentication", ErrName, name)
	}
	return checkPrintable(name)
}

// CheckLoginName returns [ErrName] if no user can have this name, with or without an account.
func CheckLoginName(name string) error {
	if isRecordOfAnother(name) {
		return fmt.Errorf("%w %q: this is not the name of a user; to revoke a token, run skerry token delete", ErrName, name)
	}
	return checkPrintable(name)
}

// CheckGroup returns [ErrName] if an account must not be added to a group of this name.
func CheckGroup(name string) error {
	if strings.HasPrefix(name, reserved) {
		return fmt.Errorf("%w %q: groups that start with %s are reserved", ErrName, name, reserved)
	}
	return checkWords(name)
}

// checkWords is [checkPrintable] for the name of a group, which may have spaces between its words.
func checkWords(name string) error {
	if strings.Trim(name, " ") != name || checkPrintable(strings.ReplaceAll(name, " ", "-")) != nil {
		return fmt.Errorf("%w %.300q: expected 1 to %d bytes of printable characters, with spaces only between words",
			ErrName, name, nameMax)
	}
	return nil
}

func checkPrintable(name string) error {
	bad := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }
	if name == "" || len(name) > nameMax || !utf8.ValidString(name) || strings.ContainsFunc(name, bad) {
		return fmt.Errorf("%w %.300q: expected 1 to %d bytes of printable characters, no space", ErrName, name, nameMax)
	}
	return nil
}

// CheckBinding returns [ErrName] if the role, the subject or the pattern of b is invalid.
func CheckBinding(b meta.Binding) error {
	if RoleActions(b.Role) == 0 {
		return nameError(fmt.Sprintf("there is no role %q; there are %s", b.Role, roleNames()))
	}
	if b.Role == MetricsRole && b.On != "*" {
		return nameError(fmt.Sprintf("the role %s is for the entire registry; grant it on '*', not on %q", b.Role, b.On))
	}
	switch b.Kind {
	case meta.SubjectUser, meta.SubjectGroup, meta.SubjectToken:
	default:
		return fmt.Errorf("%w: there is no kind of subject %q; there are %s, %s and %s",
			ErrName, b.Kind, meta.SubjectUser, meta.SubjectGroup, meta.SubjectToken)
	}
	check := checkPrintable
	if b.Kind == meta.SubjectGroup {
		check = checkWords
	}
	if err := check(b.Subject); err != nil {
		return err
	}
	return CheckPattern(b.On)
}

// CheckPattern returns [ErrName] if s is not a valid pattern for repositories. A pattern without a slash matches the
// namespace, which is the first element of a name: team, team-* or *. A pattern with a slash matches the whole name:
// team/app or team/*. In a pattern, * matches any characters and ? matches one character.
func CheckPattern(s string) error {
	for _, c := range []byte(s) {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && !strings.ContainsRune("._-/*?", rune(c)) {
			return fmt.Errorf("%w: pattern %q: names of repositories have lowercase letters, digits and . _ - / in them, "+
				"patterns also * and ?", ErrName, s)
		}
	}
	if s == "" || len(s) > patternMax || s[0] == '/' || strings.HasSuffix(s, "/") {
		return fmt.Errorf("%w: pattern %.300q: expected a namespace (team) or a repository (team/app, team/*), "+
			"1 to %d bytes", ErrName, s, patternMax)
	}
	return nil
}
