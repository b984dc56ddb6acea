package status

import (
	"cmp"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/kube/resource"
)

// tlsProblems returns what is wrong with the certificates. It reads only memory.
func (p *Parts) tlsProblems() (all []resource.Problem) {
	for _, text := range p.TLS.Problems() {
		all = append(all, resource.Problem{Reason: "CertificateDegraded", Message: datadir.Named(text)})
	}
	return all
}

// tlsStatus returns the state of the certificates.
func (p *Parts) tlsStatus() api.TLSStatus {
	s := api.TLSStatus{Mode: string(p.Settings.TLS)}
	if p.Access.Authority.Guesses() {
		s.Error = "the proxy does not send the address that clients use; set public-url"
	}
	if p.TLS == nil {
		return s
	}
	now := p.TLS.Status()
	s.Error = cmp.Or(datadir.Named(now.Error), s.Error)
	for _, c := range now.Certificates {
		shown := api.Certificate{From: c.From, Names: c.Names, Issuer: c.Issuer, Error: datadir.Named(c.Error)}
		if !c.NotAfter.IsZero() {
			shown.NotAfter = &c.NotAfter
		}
		s.Certificates = append(s.Certificates, shown)
	}
	return s
}
