package status

import (
	"cmp"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/tls"
)

// tlsProblems returns what is wrong with the certificates. It reads only memory.
func (p *Parts) tlsProblems() (all []problem.Problem) {
	for _, text := range p.TLS.Problems() {
		all = append(all, problem.CertificateDegraded.New(datadir.Named(text)))
	}
	return all
}

// clientCAProblems returns the CAs of client certificates that expire soon.
func (p *Parts) clientCAProblems() (all []problem.Problem) {
	for _, c := range p.TLS.EndingClientCAs() {
		subject := c.Subject.String()
		all = append(all, problem.CertificateEnds.New("Replace "+subject+" in the file of client-ca, or remove it.").
			Affecting(subject).
			Titled("A CA of client certificates ends on "+c.NotAfter.Format(time.DateOnly)+"."))
	}
	return all
}

const guessedAddress = "the proxy does not send the address that clients use; set public-url"

// routeProblems returns the problems of the proxy and of route certificates. They do not degrade the registry.
func (p *Parts) routeProblems(s api.TLSStatus) (all []problem.Problem) {
	if p.Access.Authority.Guesses() {
		all = append(all, problem.TLSProblem.New(guessedAddress))
	}
	for _, c := range s.Certificates {
		if c.From == tls.FromHosts && c.Error != "" {
			all = append(all, problem.CertificateDegraded.New(c.Error).WithLine("").
				Titled("The certificate for "+strings.Join(c.Names, ", ")+" has a problem."))
		}
	}
	return all
}

// tlsStatus returns the state of the certificates.
func (p *Parts) tlsStatus() api.TLSStatus {
	s := api.TLSStatus{Mode: string(p.Settings.TLS)}
	if p.Access.Authority.Guesses() {
		s.Error = guessedAddress
	}
	if p.TLS == nil {
		return s
	}
	now := p.TLS.Status()
	s.Error = cmp.Or(datadir.Named(now.Error), s.Error)
	proxied := len(p.Settings.PublicURLs)+len(p.Settings.TrustedProxies) > 0 || p.Access.Authority.Guesses()
	s.MayPass = proxied || p.Cluster.Clock.Doubt() != nil
	for _, c := range now.Certificates {
		shown := api.Certificate{From: c.From, Names: c.Names, Issuer: c.Issuer, Error: datadir.Named(c.Error)}
		if !c.NotAfter.IsZero() {
			shown.NotAfter = &c.NotAfter
			shown.Expired = c.From != tls.FromOwnCA && p.Cluster.Clock.Now().After(c.NotAfter) // the own CA follows the clock
		}
		s.Certificates = append(s.Certificates, shown)
	}
	return s
}
