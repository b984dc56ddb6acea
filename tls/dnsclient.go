package tls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	// udpTimeout and udpTries are the defaults of nsupdate.
	udpTimeout = 3 * time.Second
	udpTries   = 4
	// dnsDialTimeout leaves time for two lost packets before UDP is tried.
	dnsDialTimeout = 5 * time.Second
)

// A dnsClient sends the requests for one challenge. It is not safe for concurrent use.
type dnsClient struct {
	*DNS
	key    tsigKey
	routes []dnsRoute // in the order of the attempts; the last one that worked is the first
}

// A dnsRoute is one way to reach the server.
type dnsRoute struct{ network, address string }

// alias returns the target of the CNAME record of name, or "" if the server shows none. wildcard is set if name does
// not exist, and a wildcard has supplied the record.
func (c *dnsClient) alias(ctx context.Context, name string) (target string, wildcard bool, err error) {
	response, err := c.query(ctx, name, dns.TypeCNAME)
	if err != nil {
		return "", false, err
	}
	target = cnameOf(response, name)
	if target == "" {
		return "", false, nil
	}
	// A wildcard matches the names below name only if name does not exist (RFC 4592, section 3.3.1).
	below := "_." + name
	response, err = c.query(ctx, below, dns.TypeCNAME)
	if err != nil {
		return "", false, err
	}
	return target, cnameOf(response, below) == target, nil
}

func cnameOf(response *dns.Msg, name string) string {
	for _, record := range response.Answer {
		if cname, ok := record.(*dns.CNAME); ok && strings.EqualFold(cname.Hdr.Name, name) {
			return dns.CanonicalName(cname.Target)
		}
	}
	return ""
}

// zones returns the zones that can contain name, the closest first. There are several if the server denies queries, as
// hidden primaries do. There is none if the server delegates name to another server.
func (c *dnsClient) zones(ctx context.Context, name string) ([]string, error) {
	var zones []string
	for _, start := range dns.Split(name) {
		parent := name[start:]
		response, err := c.query(ctx, parent, dns.TypeSOA)
		if err != nil {
			return nil, err
		}
		if cnameOf(response, parent) != "" {
			continue // the rest of the response is about the target
		}
		for _, record := range slices.Concat(response.Answer, response.Ns) {
			if h := record.Header(); h.Rrtype == dns.TypeSOA && dns.IsSubDomain(h.Name, parent) {
				return append(zones, h.Name), nil
			}
		}
		if answered(response) && !response.Authoritative && len(response.Ns) > 0 {
			break // a referral
		}
		zones = append(zones, parent)
	}
	return zones, nil
}

// query signs a query as nsupdate does, because the key can select the view, or be required. If the server rejects
// that, query tries without the key: a secondary that forwards updates need not know it.
func (c *dnsClient) query(ctx context.Context, name string, kind uint16) (*dns.Msg, error) {
	m := new(dns.Msg).SetQuestion(name, kind)
	m.RecursionDesired = false // as in an update, so that both reach the same view
	response, err := c.exchange(ctx, m, true)
	if err != nil || answered(response) {
		return response, err
	}
	return c.exchange(ctx, new(dns.Msg).SetQuestion(name, kind), false)
}

func answered(response *dns.Msg) bool {
	return response.Rcode == dns.RcodeSuccess || response.Rcode == dns.RcodeNameError
}

// rcodeOf returns the TSIG error of a response, or else its response code.
func rcodeOf(response *dns.Msg) int {
	if tsig := response.IsTsig(); tsig != nil && tsig.Error != dns.RcodeSuccess {
		return int(tsig.Error)
	}
	return response.Rcode
}

// exchange sends a request over TCP or else over UDP, because firewalls often pass only one of them.
func (c *dnsClient) exchange(ctx context.Context, m *dns.Msg, signed bool) (*dns.Msg, error) {
	if err := c.resolve(ctx); err != nil {
		return nil, fmt.Errorf("ask DNS server %s: %w", c.Server, err)
	}
	failures := map[string]error{}
	for i, route := range c.routes {
		response, err := c.send(ctx, route, m.Copy(), signed)
		if err == nil {
			c.routes[0], c.routes[i] = route, c.routes[0]
			return response, nil
		}
		if failed, ok := errors.AsType[*net.OpError](err); ok {
			failed.Source = nil // the port differs each time, and the log would repeat the error
		}
		failures[route.network] = cmp.Or(failures[route.network], err)
	}
	return nil, fmt.Errorf("ask DNS server %s: %w; over UDP: %w", c.Server, failures["tcp"], failures["udp"])
}

// resolve finds the routes, unless they are known. With UDP, a dialer would try only one address of the server.
func (c *dnsClient) resolve(ctx context.Context) error {
	if c.routes != nil {
		return nil
	}
	host, port, _ := net.SplitHostPort(c.address()) // check has accepted it
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return err
	}
	c.routes = []dnsRoute{{"tcp", c.address()}}
	for _, address := range slices.Repeat(addresses, udpTries) {
		c.routes = append(c.routes, dnsRoute{"udp", net.JoinHostPort(address, port)})
	}
	return nil
}

// send makes one attempt. It changes m.
func (c *dnsClient) send(ctx context.Context, route dnsRoute, m *dns.Msg, signed bool) (*dns.Msg, error) {
	dialer := net.Dialer{Timeout: dnsDialTimeout}
	conn, err := dialer.DialContext(ctx, route.network, route.address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // the library ignores a cancellation
	defer stop()
	client := dns.Client{Timeout: dnsTimeout, UDPSize: dns.DefaultMsgSize, TsigProvider: c.key}
	if route.network == "udp" {
		client.Timeout = udpTimeout
	}
	if signed {
		m.SetTsig(c.key.name, c.key.algorithm, tsigFudge, time.Now().Unix())
	}
	response, _, err := client.ExchangeWithConnContext(ctx, m, &dns.Conn{Conn: conn})
	switch {
	case response != nil && !answered(response):
		return response, nil // a server that rejects the key cannot sign its response
	case err == nil && response.Truncated:
		return nil, errors.New("the response is truncated; allow TCP to the server")
	}
	return response, err
}
