package tls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/tls/certfile"
)

// A Host is a further name of this server, with a certificate of its own.
type Host struct {
	// Names are the names that clients ask for. The first label may be "*", which stands for exactly one label. Empty
	// means the names in the certificate.
	Names []string
	// Cert and Key are PEM. Cert includes the chain to the authority.
	Cert, Key []byte
}

// hostCerts are certificates by name. The maps and slices are immutable. A nil *hosts is empty.
type hostCerts struct {
	byName map[string]*hostCert
	all    []*hostCert // in the order given
}

// A hostCert is a Host in use.
type hostCert struct {
	activeChain
	names  []string
	wanted *chain // may wait for its begin
}

func (h *hostCert) certSource() string { return partHost + strings.Join(h.names, ", ") }

// lookUp returns the value for a name, or the zero value. An exact match takes precedence over a wildcard.
func lookUp[T any](byName map[string]T, name string) T {
	if v, ok := byName[name]; ok {
		return v
	}
	_, rest, _ := strings.Cut(name, ".")
	return byName["*."+rest]
}

// pick returns the chain for a name, or nil.
func (h *hostCerts) pick(name string) *chain {
	if h == nil || name == "" {
		return nil
	}
	if found := lookUp(h.byName, name); found != nil {
		return found.Load()
	}
	return nil
}

// SetHosts replaces all further names at once. If a host cannot be used, SetHosts returns an error that names it, and
// the old hosts stay. If clients would refuse a certificate, the log and [Public.Status] name the reason. Such a
// certificate waits while the former one of its host is better.
func (p *Public) SetHosts(ctx context.Context, all []Host) error {
	h := &hostCerts{byName: map[string]*hostCert{}}
	now := p.clock.now()
	for i, given := range all {
		next, err := given.parse(now)
		if err != nil {
			return fmt.Errorf("host %d %v: %w", i+1, given.Names, err)
		}
		for _, n := range next.names {
			if h.byName[n] != nil {
				return fmt.Errorf("host %d: %s is already the name of another host", i+1, n)
			}
			h.byName[n] = next
		}
		h.all = append(h.all, next)
	}
	p.offering.Lock()
	defer p.offering.Unlock()
	for _, old := range p.hosts.Load().list() {
		if next := h.byName[old.names[0]]; next != nil && slices.Equal(next.names, old.names) {
			next.Store(old.Load())
		} else {
			p.statusLog.set(old.certSource(), nil)
		}
	}
	p.offerHostsLocked(ctx, h)
	p.hosts.Store(h)
	if p.files != nil { // it need not cover the names of hosts
		p.statusLog.note(ctx, partFiles, p.files.refresh())
	}
	return nil
}

func (h *hostCerts) list() []*hostCert {
	if h == nil {
		return nil
	}
	return h.all
}

// offerHostsLocked puts the wanted certificates into use as far as that is good now. The caller must hold p.offering.
func (p *Public) offerHostsLocked(ctx context.Context, h *hostCerts) {
	for _, of := range h.list() {
		p.statusLog.note(ctx, of.certSource(), of.offer(of.wanted, p.clock.now(), of.names))
	}
}

// HostError returns why clients refuse the certificate that SetHosts got for a name, or "".
func (p *Public) HostError(name string) string {
	name = strings.ToLower(name)
	if h := p.hosts.Load(); h != nil && h.byName[name] != nil {
		return p.statusLog.of(h.byName[name].certSource())
	}
	return ""
}

func (h Host) parse(now time.Time) (*hostCert, error) {
	pair, err := certfile.ParsePair(
		certfile.File{Name: "tls.crt", Content: h.Cert}, certfile.File{Name: "tls.key", Content: h.Key}, now)
	if err != nil {
		return nil, err
	}
	names, err := normalize(h.Names)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		names = certNames(pair.Chain[0])
	}
	if len(names) == 0 {
		return nil, errors.New("neither the host nor its certificate has a name; add a name")
	}
	return &hostCert{names: names, wanted: newChain(pair)}, nil
}
