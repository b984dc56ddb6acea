package tls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"

	"skerry.dev/skerry/appliance/wait"
)

const (
	dnsTimeout = 10 * time.Second
	dnsTTL     = 10  // seconds; a resolver must not keep the record of a failed attempt for long
	tsigFudge  = 300 // seconds by which the clocks may differ, as RFC 8945 recommends
	aliasesMax = 8

	// DNSWaitDefault is the default of DNS.Wait.
	DNSWaitDefault = 10 * time.Second
	// DNSWaitMax is the limit of DNS.Wait.
	DNSWaitMax = obtainFor - time.Minute
)

// DNS is a server that accepts the records of DNS-01 as signed updates (RFC 2136). No other DNS server is asked, so it
// also works without public DNS.
type DNS struct {
	// Server is the primary server of the zones, as host or host:port. No other server is contacted, whatever the SOA
	// and NS records say, so a hidden primary works.
	Server string
	// KeyFile has the TSIG key in a form that nsupdate or knsupdate accept.
	KeyFile string
	// Wait is the time that secondary servers get to copy a record. 0 means [DNSWaitDefault].
	Wait time.Duration
}

func (d *DNS) check() error {
	host, port, _ := net.SplitHostPort(d.address())
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || CheckName(strings.TrimSuffix(host, ".")) != nil {
		return fmt.Errorf("DNS server %q: expected host or host:port", d.Server)
	}
	_, err := readTSIGKey(d.KeyFile)
	return err
}

func (d *DNS) address() string {
	if _, _, err := net.SplitHostPort(d.Server); err == nil {
		return d.Server
	}
	return net.JoinHostPort(strings.Trim(d.Server, "[]"), "53")
}

// A dnsSolver answers DNS-01 challenges for certmagic. It is safe for concurrent use.
type dnsSolver struct {
	*DNS
	// added has an addedRecord for each pending challenge, by the text of its record. So CleanUp needs only one request.
	added sync.Map
}

// An addedRecord is the record of a challenge, with the way to remove it.
type addedRecord struct {
	client     *dnsClient
	name, zone string
}

// Present adds the record of a challenge. It follows aliases, by which sites keep the challenges in a zone of their
// own. It implements acmez.Solver.
func (d *dnsSolver) Present(ctx context.Context, c acme.Challenge) error {
	key, err := readTSIGKey(d.KeyFile)
	if err != nil {
		return err
	}
	client := &dnsClient{DNS: d.DNS, key: key}
	name := dns.Fqdn(c.DNS01TXTRecordName())
	var first error
	for range aliasesMax {
		target, wildcard, err := client.alias(ctx, name)
		if err != nil {
			return cmp.Or(first, err)
		}
		// A record under the name itself hides a wildcard. If the key may not add it, the wildcard can be a delegation.
		if target == "" || wildcard {
			err := d.add(ctx, client, name, c.DNS01KeyAuthorization())
			if err == nil {
				return nil
			}
			first = cmp.Or(first, err)
			if target == "" || !errors.Is(err, errUpdateRefused) {
				return first
			}
		}
		name = target
	}
	return cmp.Or(first, fmt.Errorf("DNS server %s: the CNAME records of %s form a loop or too long a chain; correct them",
		d.Server, c.DNS01TXTRecordName()))
}

// errUpdateRefused is returned if the server has the zone of a record, and does not change it.
var errUpdateRefused = errors.New("rejects the update")

// add adds a TXT record to the zone of name.
func (d *dnsSolver) add(ctx context.Context, client *dnsClient, name, text string) error {
	zones, err := client.zones(ctx, name)
	if err != nil {
		return err
	}
	var refusal, badKey error
	for _, zone := range zones {
		d.added.Store(text, addedRecord{client, name, zone}) // an update can take effect although its response is lost
		m := new(dns.Msg).SetUpdate(zone)
		m.Insert(txtRecord(name, text))
		response, err := client.exchange(ctx, m, true)
		if err != nil || response.Rcode == dns.RcodeSuccess {
			return err
		}
		d.added.Delete(text)
		switch code := rcodeOf(response); {
		case code == dns.RcodeNotAuth, code == dns.RcodeNotZone:
		case code == dns.RcodeBadKey && len(zones) > 1: // Knot also sends this for a zone that it does not have
			badKey = fmt.Errorf("DNS server %s has no zone for %s, or does not know the key in %s (BADKEY); "+
				"check acme-dns-server, and the name and the algorithm of the key", d.Server, name, d.KeyFile)
		default:
			refusal = cmp.Or(refusal, d.refused(code, name, zone))
		}
	}
	return cmp.Or(refusal, badKey, fmt.Errorf(
		"DNS server %s has no zone for %s; set acme-dns-server to the primary server of that zone", d.Server, name))
}

// refused returns the error for an update with the response code.
func (d *DNS) refused(code int, name, zone string) error {
	switch code {
	case dns.RcodeBadTime:
		return fmt.Errorf("DNS server %s rejects the time of the update (BADTIME); correct the clock of this machine",
			d.Server)
	case dns.RcodeServerFailure:
		return fmt.Errorf("DNS server %s cannot update the zone %s (SERVFAIL); its log has the cause", d.Server, zone)
	}
	return fmt.Errorf("DNS server %s %w of %s (%s); it must know the key in %s, and allow this key to "+
		"change TXT records in the zone %s", d.Server, errUpdateRefused, name, dns.RcodeToString[code], d.KeyFile, zone)
}

// Wait gives secondary servers the time to copy the record. It implements acmez.Waiter.
func (d *dnsSolver) Wait(ctx context.Context, _ acme.Challenge) error {
	wait.For(ctx, cmp.Or(d.DNS.Wait, DNSWaitDefault))
	return ctx.Err()
}

// CleanUp removes the record of a challenge, and no other one. It implements acmez.Solver.
func (d *dnsSolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	text := c.DNS01KeyAuthorization()
	value, _ := d.added.LoadAndDelete(text)
	record, ok := value.(addedRecord)
	if !ok {
		return nil
	}
	// The record must go also if the request was cancelled. The short limit does not hold up a stop for long.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dnsTimeout/4)
	defer cancel()
	m := new(dns.Msg).SetUpdate(record.zone)
	m.Remove(txtRecord(record.name, text))
	response, err := record.client.exchange(ctx, m, true)
	if err != nil || response.Rcode == dns.RcodeSuccess {
		return err
	}
	return d.refused(rcodeOf(response), record.name, record.zone)
}

func txtRecord(name, text string) []dns.RR {
	header := dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: dnsTTL}
	return []dns.RR{&dns.TXT{Hdr: header, Txt: []string{text}}}
}
