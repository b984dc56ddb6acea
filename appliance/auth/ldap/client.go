package ldap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	goldap "github.com/go-ldap/ldap/v3"

	"skerry.dev/skerry/tls"
)

// idleMax is how long an unused session is kept. Active Directory closes it after 15 minutes.
const idleMax = 5 * time.Minute

// Config configures a [Client]. Name and Servers are required. Other empty fields mean what is usual for the directory.
type Config struct {
	Name     string   // for messages
	Servers  []string // ldap://HOST:PORT or ldaps://HOST:PORT
	CA       []byte   // in PEM
	Insecure bool     // ldap:// does not use StartTLS
	Domains  []string // in addition to those that the directory reports

	BindDN, BindPassword string
	Secret               string // the name of the Secret with BindPassword, for messages

	Base, Attribute, Filter  string
	OneLevel                 bool
	IDs, Usernames           []string // attributes
	GroupsBase, GroupsFilter string

	// Now returns the time with which the ends of accounts are compared. If nil, it is [time.Now].
	Now func() time.Time
	// Dial connects to a server. If nil, it is [net.Dialer.DialContext].
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// A Client asks one directory. It is safe for concurrent use.
type Client struct {
	cfg    Config
	tls    *tls.Client
	first  atomic.Int64 // the index of the server to try first
	idle   atomic.Pointer[Session]
	closed atomic.Bool
	guard  *lockoutGuard

	reported atomic.Pointer[[]string] // the directory's domain names; nil before the first session
}

// New returns a Client. It does not connect. It returns an error if a filter, a DN or the CA is malformed.
func New(cfg Config) (c *Client, err error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	c = &Client{cfg: cfg, guard: newLockoutGuard(cfg.Servers)}
	if c.tls, err = tls.NewClient(cfg.CA, "spec.ca (--ca)"); err != nil {
		return nil, fmt.Errorf("spec.ca: %w", err)
	}
	if c.cfg.Filter, err = filterOf("spec.url", cfg.Filter); err != nil {
		return nil, err
	}
	if c.cfg.GroupsFilter, err = filterOf("spec.groupsQuery.filter", cfg.GroupsFilter); err != nil {
		return nil, err
	}
	for _, base := range [][2]string{{"spec.url", cfg.Base}, {"spec.groupsQuery.baseDN", cfg.GroupsBase}} {
		if _, err := goldap.ParseDN(base[1]); err != nil {
			return nil, fmt.Errorf("%s: the base %q is not a DN; expected a form such as ou=People,dc=example", base[0], base[1])
		}
	}
	return c, nil
}

// filterOf returns a filter in parentheses.
func filterOf(field, text string) (string, error) {
	if text == "" {
		return "", nil
	}
	if text[0] != '(' {
		text = "(" + text + ")"
	}
	if _, err := goldap.CompileFilter(text); err != nil {
		return "", fmt.Errorf("%s: %q is not an LDAP filter; expected a form such as (objectClass=person)", field, text)
	}
	return text, nil
}

// Close closes the unused session. Later calls of the Client still work, but keep no connection.
func (c *Client) Close() {
	c.closed.Store(true)
	c.Reset()
}

// Reset closes the unused session, so that the next call of [Client.Do] connects and binds again.
func (c *Client) Reset() {
	if s := c.idle.Swap(nil); s != nil {
		s.conn.close()
	}
}

// Do calls f with a session. If the connection fails or the server hangs, Do calls f again with another session. f must
// not keep the session. Errors wrap [ErrAway] if no server can be used.
func (c *Client) Do(ctx context.Context, f func(*Session) error) error {
	return c.failOver(ctx, c.first.Load(), func(t targetServer) error {
		if s := c.takeIdle(t); s != nil {
			err := c.run(ctx, s, f)
			hangs := errors.Is(err, os.ErrDeadlineExceeded)
			if !errors.Is(err, ErrAway) || ctx.Err() != nil || hangs && !t.last {
				return err
			}
		}
		return c.runNew(ctx, t, func(string, string) {}, f)
	})
}

// Trace is [Client.Do] with a new session. It calls done after each step of the connection that succeeds. It sends
// the bind password even if that was just rejected.
func (c *Client) Trace(ctx context.Context, done func(step, text string), f func(*Session) error) error {
	c.guard.rejected.Store(nil)
	return c.failOver(ctx, c.first.Load(), func(t targetServer) error { return c.runNew(ctx, t, done, f) })
}

// takeIdle returns the unused session, or nil if there is no recent one with this server.
func (c *Client) takeIdle(t targetServer) *Session {
	s := c.idle.Swap(nil)
	if s == nil {
		return nil
	}
	if s.server != t.server || time.Since(s.used) > idleMax {
		s.conn.close()
		return nil
	}
	s.conn.responseTimeout = t.responseTimeout()
	return s
}

// runNew calls f with a new session.
func (c *Client) runNew(
	ctx context.Context, t targetServer, done func(step, text string), f func(*Session) error,
) error {
	s, err := c.open(ctx, t, done)
	if err != nil {
		return err
	}
	return c.run(ctx, s, f)
}

// run calls f, and keeps the session if it is still usable.
func (c *Client) run(ctx context.Context, s *Session, f func(*Session) error) error {
	stop := context.AfterFunc(ctx, s.conn.abort)
	s.bySID = map[string]*group{}
	s.byName = map[string][]string{}
	err := f(s)
	s.used = time.Now()
	if !stop() || errors.Is(err, ErrAway) || !c.idle.CompareAndSwap(nil, s) {
		s.conn.close()
	}
	if c.closed.Load() {
		c.Reset()
	}
	return err
}

// open connects to a server, and logs in with the registry's account.
func (c *Client) open(ctx context.Context, t targetServer, done func(step, text string)) (*Session, error) {
	ctx, cancel := context.WithTimeout(ctx, t.responseTimeout())
	defer cancel()
	conn, err := c.dial(ctx, t)
	if err != nil {
		return nil, err
	}
	done("connect", conn.about)
	stop := context.AfterFunc(ctx, conn.abort)
	s := &Session{cfg: c.cfg, conn: conn, server: t.server}
	if err = s.begin(ctx, c.guard, done); err == nil {
		err = c.discoverDomains(s)
	}
	if !stop() && err == nil {
		err = c.cfg.silent(ctx.Err())
	}
	if err != nil {
		conn.close()
		return nil, unreachableError{err}
	}
	return s, nil
}

// Bind checks the password of an entry. It starts with the server that has found the entry. It returns a [Denial] if
// the directory refuses the login.
func (c *Client) Bind(ctx context.Context, e Entry, password string) error {
	first := slices.Index(c.cfg.Servers, e.server)
	if !Sendable(password) || e.DN == "" || first < 0 {
		return Wrong
	}
	return c.failOver(ctx, int64(first), func(t targetServer) error {
		ctx, cancel := context.WithTimeout(ctx, t.responseTimeout())
		defer cancel()
		conn, err := c.dial(ctx, t)
		if err != nil {
			return err
		}
		defer conn.close()
		defer context.AfterFunc(ctx, conn.abort)()
		return c.cfg.bind(conn, e.DN, password)
	})
}
