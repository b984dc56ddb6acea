package tls

import (
	cryptotls "crypto/tls"
	"errors"
	"strings"
	"sync"
	"time"
)

// A serviceCert identifies this server to the API server of a Kubernetes cluster, which connects by a name of its own.
// The certificate is issued on demand and kept in memory only.
type serviceCert struct {
	keeper *caStore
	name   func() string // see Config.Service
	clock  clock
	span   time.Duration // see Config.Validity

	mu    sync.Mutex // guards shown
	shown *cryptotls.Config
}

// choose returns the configuration for a handshake, or nil if the client asks for another name.
func (s *serviceCert) choose(hello *cryptotls.ClientHelloInfo) (*cryptotls.Config, error) {
	name := s.name()
	if name == "" || !strings.EqualFold(hello.ServerName, name) {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.clock.read()
	ca, err := s.keeper.authority(r.now)
	if err != nil {
		return nil, err
	}
	names := []string{name}
	valid := leafTerm(r, s.span, ca, nil)
	if s.shown != nil && valid.renewalReason(&s.shown.Certificates[0], ca, names) == "" {
		return s.shown, nil
	}
	leaf, _, err := newLeaf(ca, names, valid)
	if err != nil {
		return nil, err
	}
	s.shown = &cryptotls.Config{
		MinVersion: cryptotls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, Time: s.clock.now,
		Certificates: []cryptotls.Certificate{*leaf}, ClientAuth: cryptotls.RequestClientCert,
		SessionTicketsDisabled: true, // a resumed session would have the certificate of an earlier time
	}
	return s.shown, nil
}

// openService makes config answer to the name of cfg.Service.
func (p *Public) openService(cfg Config) {
	if cfg.Service == nil || cfg.Peers == nil {
		return
	}
	p.service = &serviceCert{keeper: cfg.Peers.keeper, name: cfg.Service, clock: p.clock, span: cfg.Validity}
	others := p.config.GetConfigForClient
	p.config.GetConfigForClient = func(hello *cryptotls.ClientHelloInfo) (*cryptotls.Config, error) {
		if c, err := p.service.choose(hello); c != nil || err != nil || others == nil {
			return c, err
		}
		return others(hello)
	}
}

var errNoTLS = errors.New("the public address of the registry has no TLS")

// ServiceCA returns the certificate of the authority that signs the certificate for the name of Config.Service, in PEM.
// During a rotation, the certificate of the other authority follows. p may be nil.
func (p *Public) ServiceCA() ([]byte, error) {
	if p == nil || p.service == nil {
		return nil, errNoTLS
	}
	ca, err := p.service.keeper.authority(p.clock.now())
	if err != nil {
		return nil, err
	}
	return p.service.keeper.bundle(ca), nil
}
