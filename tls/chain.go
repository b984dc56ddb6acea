package tls

import (
	cryptotls "crypto/tls"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/tls/certfile"
)

// A chain is a certificate of another authority, with the verdict of clients on it. It is immutable.
type chain struct {
	certfile.Verdict
	cert *cryptotls.Certificate
}

func newChain(p certfile.Pair) *chain {
	c := &chain{p.Judge(certfile.SystemRoots), &cryptotls.Certificate{PrivateKey: p.Key, Leaf: p.Chain[0]}}
	for _, cert := range p.Chain {
		c.cert.Certificate = append(c.cert.Certificate, cert.Raw)
	}
	return c
}

// A refusedError is the reason why clients refuse a chain.
type refusedError struct{ error }

// refusal returns why clients refuse the chain for one of the names at the time now, or nil. weight grows with the
// number and the gravity of the faults.
func (c *chain) refusal(now time.Time, names []string) (weight int, err error) {
	var uncovered error
	if i := slices.IndexFunc(names, func(name string) bool { return !covers(c.cert.Leaf, name) }); i >= 0 {
		uncovered = fmt.Errorf("the certificate covers only %s, and not %s; request one with this name, or remove the name",
			strings.Join(certNames(c.cert.Leaf), ", "), names[i])
	}
	for i, fault := range []error{uncovered, c.Flaw, c.Early(now), c.Expired(now)} {
		if fault != nil {
			weight, err = weight+1<<i, refusedError{fault}
		}
	}
	return weight, err
}

// replaces reports whether other has expired, and clients accept c for the name instead.
func (c *chain) replaces(other *chain, name string, now time.Time) bool {
	if !now.After(other.End()) {
		return false
	}
	_, err := c.refusal(now, []string{name})
	return err == nil
}

// An activeChain has the chain that is in use for some names. Only one goroutine at a time may call offer.
type activeChain struct{ atomic.Pointer[chain] }

// offer puts next into use, unless clients would fare better with the present chain. It returns why clients refuse
// next, or nil.
func (c *activeChain) offer(next *chain, now time.Time, names []string) error {
	weight, err := next.refusal(now, names)
	if old := c.Load(); old != nil && err != nil {
		if oldWeight, _ := old.refusal(now, names); oldWeight < weight {
			return fmt.Errorf("%w; the previous certificate stays in use", err)
		}
	}
	c.Store(next)
	return err
}
