package remote

import (
	"cmp"
	"context"
	"net/http"
	"slices"
)

// A Fault is one cause of an [Outage], in a form with which another process can continue it. It has no secrets.
type Fault struct {
	Outage
	Kind       string   `json:"kind"`
	Repository string   `json:"repository"`
	Method     string   `json:"method"`
	Path       string   `json:"path"` // below the repository
	Accept     []string `json:"accept,omitempty"`
	Login      int      `json:"login"` // its index among those for the repository; -1 for none
}

// These are the kinds of faults.
const (
	hostFault      = "host"
	objectFault    = "object"
	blockageFault  = "blockage"
	redirectFault  = "redirect" // a blockage at another host
	refusalFault   = "refusal"
	anonymousFault = "anonymous" // a refusal for the lack of a login
)

// Same reports whether two faults differ at most in their last requests and errors.
func (f Fault) Same(other Fault) bool { return f.Kind == other.Kind && f.Since.Equal(other.Since) }

func (q request) logins() []Login { return q.of.Logins.Of(q.at.RegistryStr(), q.at.RepositoryStr()) }

// Faults returns all causes of the outage of the registry called host.
func (c *Client) Faults(host string) (all []Fault) {
	add := func(kind string, o Outage, q request, login Login) {
		if !o.Since.IsZero() {
			all = append(all, Fault{
				Outage: o, Kind: kind, Repository: q.of.Name, Method: q.method, Path: q.what,
				Accept: q.head.Values("Accept"), Login: slices.IndexFunc(q.logins(), login.same),
			})
		}
	}

	s := c.statuses.of(host)
	outageKind, blockageKind, refusalKind := hostFault, blockageFault, refusalFault
	if s.ofObject {
		outageKind = objectFault
	}
	if s.blockage.redirected {
		blockageKind = redirectFault
	}
	if s.refusal.anonymous {
		refusalKind = anonymousFault
	}

	add(outageKind, s.Outage, s.request, s.login)
	add(blockageKind, s.blockage.Outage, s.blockage.request, s.blockage.login)
	add(refusalKind, s.refusal.Outage, s.refusal.request, Login{})
	return all
}

// Adopt continues a fault that an earlier process has seen, unless this Client has such a fault itself. r is its
// repository. The fault delays no request, and ends like any other.
func (c *Client) Adopt(f Fault, r Repository) {
	at, _ := c.find(r) // a registry that must not be asked now keeps its outage
	if at.RepositoryStr() == "" {
		return
	}

	q := request{at: at, of: r, method: f.Method, what: f.Path, head: http.Header{"Accept": f.Accept}}
	var login Login
	if all := q.logins(); f.Login >= 0 && f.Login < len(all) {
		login = all[f.Login]
	}

	c.statuses.update(q, func(s *hostStatus) {
		switch f.Kind {
		case hostFault, objectFault:
			if !s.ofObject {
				s.Outage, s.request, s.login, s.ofObject = cmp.Or(s.Outage, f.Outage), q, login, f.Kind == objectFault
			}
		case blockageFault, redirectFault:
			if s.blockage.Since.IsZero() {
				s.blockage = blockage{f.Outage, q, login, f.Kind == redirectFault}
			}
		case refusalFault, anonymousFault:
			if s.refusal.Since.IsZero() {
				s.refusal = loginRefusal{Outage: f.Outage, request: q, anonymous: f.Kind == anonymousFault, adopted: true}
			}
		}
	})
}

// probeRefusal repeats the request of an adopted refusal, until the registry has responded once.
func (c *Client) probeRefusal(ctx context.Context, q request) {
	ctx, cancel := limited(ctx)
	defer cancel()

	response, err := c.ask(ctx, q.of, q.method, q.what, q.head) // a success ends the refusal
	if err == nil {
		_ = response.Body.Close() // only the status counts
		return
	}

	c.statuses.update(q, func(s *hostStatus) {
		if Missing(err) && asError(q.of.Name, err).despite == nil {
			s.refusal = loginRefusal{}
		} else if Rejected(err) || Missing(err) {
			s.refusal.adopted = false
		}
	})
}
