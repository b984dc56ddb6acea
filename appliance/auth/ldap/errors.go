package ldap

import (
	"errors"
	"fmt"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"

	"skerry.dev/skerry/appliance/lazy"
)

var (
	// ErrAway is returned if the directory cannot be used for any user: it does not answer, its certificate is refused,
	// or it refuses the registry's account.
	ErrAway = errors.New("the directory cannot be used")
	// ErrRefused is returned together with [ErrAway] if the directory refuses the registry's own account.
	ErrRefused = errors.New("refuses")
	// ErrNoUser is returned if no entry has the name.
	ErrNoUser = errors.New("no entry")
	// ErrUnusable is returned if a name has several entries, or if its entry cannot become an account.
	ErrUnusable = errors.New("the entry cannot be used")
)

// An unreachableError is [ErrAway] with the message of its cause.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() []error { return []error{ErrAway, e.error} }

func awayf(format string, args ...any) error { return unreachableError{fmt.Errorf(format, args...)} }

// An unusableError is [ErrUnusable] with its own message.
type unusableError struct{ error }

func (unusableError) Unwrap() error { return ErrUnusable }

func (c Config) silent(err error) error {
	return awayf("no response from %s: %w; check spec.url, and that the nodes can reach the server", c.Name, err)
}

// explain returns the error for a request that has failed. what describes the request.
func (c Config) explain(on *conn, what string, err error) error {
	var answer *goldap.Error
	if !errors.As(err, &answer) || answer.ResultCode >= goldap.ErrorNetwork {
		return c.silent(on.transport.cause(err))
	}
	switch code := answer.ResultCode; code {
	case goldap.LDAPResultStrongAuthRequired, goldap.LDAPResultConfidentialityRequired:
		if c.Insecure {
			return awayf("%s rejects clear text (%d); remove spec.insecure", c.Name, code)
		}
		return awayf("%s requires another authentication method (%s); allow simple binds over TLS there", c.Name,
			describeResponse(err))
	case goldap.LDAPResultBusy, goldap.LDAPResultUnavailable,
		goldap.LDAPResultServerDown, goldap.LDAPResultTimeout, goldap.LDAPResultConnectError: // the last three from a proxy
		return awayf("%s is unavailable (%s); look at the log of the server", c.Name, describeResponse(err))
	}
	return fmt.Errorf("%s rejects %s (%s); look at the log of the server", c.Name, what, describeResponse(err))
}

// describeResponse describes an answer of a server.
func describeResponse(err error) string {
	var answer *goldap.Error
	if !errors.As(err, &answer) {
		return err.Error()
	}
	text := fmt.Sprintf("%d, %s", answer.ResultCode, strings.ToLower(goldap.LDAPResultCodeMap[answer.ResultCode]))
	if answer.Err != nil && answer.Err.Error() != "" {
		text += fmt.Sprintf(": %.200q", strings.TrimRight(answer.Err.Error(), "\x00\n"))
	}
	return text
}

// A Denial is the reason why a directory refuses a login.
type Denial string

// The denials. Only Disabled and Expired mean that the person has left.
const (
	Wrong           Denial = "wrong password"
	Locked          Denial = "locked"
	PasswordExpired Denial = "password expired"
	MustChange      Denial = "password must be changed"
	NotAllowed      Denial = "not allowed at this time or from here"
	Rejected        Denial = "rejected" // for any other reason
	Disabled        Denial = "disabled"
	Expired         Denial = "expired"
)

// Error implements error.
func (d Denial) Error() string { return string(d) }

// Sendable reports whether a password may be sent to a directory. Some servers take an empty password, or one that
// begins with a zero byte, for an anonymous login, and accept it. Others close the connection after a long one.
func Sendable(password string) bool {
	const bytesMax = 1024
	return password != "" && len(password) <= bytesMax && !strings.ContainsRune(password, 0)
}

// bind logs in. It returns a [Denial] if the directory refuses the login.
func (c Config) bind(on *conn, dn, password string) error {
	var result *goldap.SimpleBindResult
	err := on.do(func() (err error) {
		policy := []goldap.Control{goldap.NewControlBeheraPasswordPolicy()}
		result, err = on.ldap.SimpleBind(goldap.NewSimpleBindRequest(dn, password, policy))
		return err
	})
	if d := policyDenial(result); d != "" { // after a reset, the bind itself succeeds
		return d
	}
	if err == nil {
		return nil
	}
	failure := c.explain(on, "the login of "+dn, err)
	var answer *goldap.Error
	if errors.Is(failure, ErrAway) || !errors.As(err, &answer) {
		return failure
	}
	return resultDenial(answer)
}

// freeIPALock matches the messages of FreeIPA's lockout plugin.
var freeIPALock = lazy.Regexp(`Too many failed logins|Entry permanently locked`)

// resultDenial returns the [Denial] for a bind that a working server has rejected.
func resultDenial(answer *goldap.Error) error {
	switch answer.ResultCode {
	case goldap.LDAPResultInvalidCredentials:
		return windowsDenial(answer.Error())
	case goldap.LDAPResultInappropriateAuthentication, goldap.LDAPResultNoSuchObject, goldap.LDAPResultInvalidDNSyntax:
		return Wrong
	case goldap.LDAPResultConstraintViolation: // 389 Directory Server
		return Locked
	}
	if freeIPALock().MatchString(answer.Error()) {
		return Locked
	}
	return fmt.Errorf("%w (%s)", Rejected, describeResponse(answer))
}

// policyDenial returns the reason in the password policy of OpenLDAP, or "".
func policyDenial(result *goldap.SimpleBindResult) Denial {
	if result == nil {
		return ""
	}
	control := goldap.FindControl(result.Controls, goldap.ControlTypeBeheraPasswordPolicy)
	if policy, is := control.(*goldap.ControlBeheraPasswordPolicy); is {
		return map[int8]Denial{
			goldap.BeheraPasswordExpired: PasswordExpired, goldap.BeheraAccountLocked: Locked,
			goldap.BeheraChangeAfterReset: MustChange,
		}[policy.Error]
	}
	return ""
}

var windowsCode = lazy.Regexp(`\bdata ([0-9a-f]{3})\b`)

// windowsDenial returns the reason in a message of Active Directory. For other messages it returns Wrong.
func windowsDenial(message string) Denial {
	if m := windowsCode().FindStringSubmatch(message); m != nil {
		if d, is := map[string]Denial{
			"530": NotAllowed, "531": NotAllowed, "532": PasswordExpired, "533": Disabled, "701": Expired, "773": MustChange,
			"775": Locked,
		}[m[1]]; is {
			return d
		}
	}
	return Wrong
}
