package tls

import (
	"cmp"
	"encoding/base64"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"github.com/miekg/dns"
)

const madeUpSecret = "bWFkZS11//BzZWNyZXQ="

func keyFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "$", madeUpSecret)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFormsOfTSIGKeys(t *testing.T) {
	const md5 = "hmac-md5.sig-alg.reg.int."
	const old = `key old { algorithm hmac-sha1; secret "b2xk"; };`
	for text, algorithm := range map[string]string{
		`key "k" { algorithm hmac-md5; secret "$"; };`:                                                 md5,
		`KEY K. { SECRET "$"; ALGORITHM HMAC-MD5.SIG-ALG.REG.INT; };`:                                  md5,
		`key k { algorithm "hmac-sha256-128"; secret $; };` + old:                                      dns.HmacSHA256,
		`key k { algorithm hmac-sha1; secret "bWFkZS11 //BzZWNyZXQ="; };`:                              dns.HmacSHA1,
		"#" + old + "\n//" + old + "\n/*\n" + old + `*/ key k { algorithm hmac-sha384; secret "$"; };`: dns.HmacSHA384,

		"# hmac-sha1:old:b2xk\r\nhmac-sha224:k:$\r\n": dns.HmacSHA224,
		"# hmac-sha256:k:$\nkey:\n":                   dns.HmacSHA256,
		"k:$":                                         md5,
		"key hmac-sha512:k $\n":                       dns.HmacSHA512,
		"key:\n  - id: k\n    algorithm: hmac-sha512\n    secret: $\n":                 dns.HmacSHA512,
		"k. IN KEY 512 3 157 bWFkZS11 //BzZWNyZXQ=\n":                                  md5,
		"Private-key-format: v1.3\nAlgorithm: 165 (HMAC_SHA512)\nKey: $\nBits: AAA=\n": dns.HmacSHA512,
	} {
		key, err := readTSIGKey(keyFile(t, "Kk.+165+12345.private", text))
		secret := base64.StdEncoding.EncodeToString(key.secret)
		if err != nil || key.name != "k." || key.algorithm != algorithm || secret != madeUpSecret {
			t.Errorf("%q: key %q with %q and %q: %v", text, key.name, key.algorithm, secret, err)
		}
	}
	for _, text := range []string{"", "$", "#" + old, "hmac-sha3:k:$", "hmac-sha256:$", "k. IN KEY 512 3 13 $"} {
		if _, err := readTSIGKey(keyFile(t, "key", text)); err == nil || strings.Contains(err.Error(), madeUpSecret) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// A primary is a DNS server with the zones site.test and proofs.test.
type primary struct {
	udp                      bool
	denySigned, denyUnsigned bool   // queries
	alias, wildcard          string // targets of the challenge's name, and of *.registry.site.test
	delegated                bool   // registry.site.test is on another server
	readOnly                 string // a zone

	mu      sync.Mutex // guards records
	records []string
}

const challengeName = "_acme-challenge.registry.site.test."

func (p *primary) start(t *testing.T) (address string) {
	started := make(chan struct{})
	s := &dns.Server{
		Handler: p, TsigSecret: map[string]string{"k.": madeUpSecret}, NotifyStartedFunc: func() { close(started) },
		MsgAcceptFunc: func(dns.Header) dns.MsgAcceptAction { return dns.MsgAccept },
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if p.udp {
		defer l.Close()
		if s.PacketConn, err = net.ListenPacket("udp", l.Addr().String()); err != nil {
			t.Fatal(err)
		}
	} else {
		s.Listener = l
	}
	go func() { _ = s.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { _ = s.Shutdown() })
	return l.Addr().String()
}

func (p *primary) ServeDNS(w dns.ResponseWriter, r *dns.Msg) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := new(dns.Msg).SetReply(r)
	name := r.Question[0].Name
	signed := r.IsTsig() != nil && w.TsigStatus() == nil
	update := r.Opcode == dns.OpcodeUpdate
	zone := ""
	for _, z := range []string{"site.test.", "proofs.test."} {
		if dns.IsSubDomain(z, name) {
			zone = z
		}
	}
	record := func(text string) []dns.RR {
		rr, _ := dns.NewRR(text)
		return []dns.RR{rr}
	}
	switch {
	case update && name != zone:
		m.Rcode = dns.RcodeNotAuth
	case update && (!signed || zone == p.readOnly):
		m.Rcode = dns.RcodeRefused
	case update && r.Ns[0].Header().Class == dns.ClassNONE:
		p.records = slices.DeleteFunc(p.records, func(n string) bool { return n == r.Ns[0].Header().Name })
	case update:
		p.records = append(p.records, r.Ns[0].Header().Name)
	case zone == "", signed && p.denySigned, !signed && p.denyUnsigned:
		m.Rcode = dns.RcodeRefused
	case p.delegated:
		m.Ns = record("registry.site.test. NS ns.other.test.")
	case p.alias != "" && name == challengeName:
		m.Answer = record(name + " CNAME " + p.alias)
	case p.wildcard != "" && strings.HasSuffix(name, ".registry.site.test.") &&
		(p.alias == "" || !dns.IsSubDomain(challengeName, name)):
		m.Answer = record(name + " CNAME " + p.wildcard)
	default:
		m.Ns = record(zone + " SOA public.test. root 1 1 1 1 1")
	}
	if signed {
		m.SetTsig("k.", dns.HmacSHA256, tsigFudge, time.Now().Unix())
	}
	_ = w.WriteMsg(m)
}

func (p *primary) names() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.records, " ")
}

func TestTheRecordOfAChallengeIsAddedWhereResolversFindIt(t *testing.T) {
	const proof = "a.proofs.test."
	for name, c := range map[string]struct {
		server    *primary
		at, fails string
	}{
		"UDP only":                  {server: &primary{udp: true}},
		"queries need the key":      {server: &primary{denyUnsigned: true, alias: proof}, at: proof},
		"queries must lack the key": {server: &primary{denySigned: true, alias: proof}, at: proof},
		"no queries":                {server: &primary{denySigned: true, denyUnsigned: true}},
		"wildcard in the zone":      {server: &primary{wildcard: "registry.site.test."}},
		"wildcard to a provider":    {server: &primary{wildcard: "balancer.other.test."}},
		"wildcard as a delegation":  {server: &primary{wildcard: proof, readOnly: "site.test."}, at: proof},
		"alias like the wildcard":   {server: &primary{wildcard: proof, alias: proof}, at: proof},
		"alias to another server":   {server: &primary{alias: "a.other.test."}, fails: "no zone for a.other.test."},
		"zone on another server":    {server: &primary{delegated: true}, fails: "no zone"},
		"loop":                      {server: &primary{alias: challengeName}, fails: "loop"},
		"no permission": {
			server: &primary{wildcard: "a.other.test.", readOnly: "site.test."}, fails: challengeName + " (REFUSED)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := &dnsSolver{DNS: &DNS{Server: c.server.start(t), KeyFile: keyFile(t, "key", "hmac-sha256:k:$")}}
			challenge := acme.Challenge{Identifier: acme.Identifier{Value: "registry.site.test"}}
			err := d.Present(t.Context(), challenge)
			if c.fails != "" {
				if err == nil || !strings.Contains(err.Error(), c.fails) {
					t.Errorf("error %v, want %q", err, c.fails)
				}
				return
			}
			if want := cmp.Or(c.at, challengeName); err != nil || c.server.names() != want {
				t.Errorf("record at %q, want %q: %v", c.server.names(), want, err)
			}
			if err := d.CleanUp(t.Context(), challenge); err != nil || c.server.names() != "" {
				t.Errorf("after the challenge, record at %q: %v", c.server.names(), err)
			}
		})
	}
}
