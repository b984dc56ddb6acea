package tls

import (
	"context"
	cryptotls "crypto/tls"
	"slices"
)

// A Profile narrows the versions and cipher suites that clients may use. It never allows more than the zero Profile,
// which allows TLS 1.3, and TLS 1.2 with the suites that crypto/tls counts as secure.
type Profile struct {
	// OnlyTLS13 refuses TLS 1.2.
	OnlyTLS13 bool
	// CipherSuites has the IANA names of the allowed suites; empty means all. If it names no secure suite of TLS 1.2,
	// clients need TLS 1.3. The suites of TLS 1.3 are always allowed, because crypto/tls cannot turn them off.
	CipherSuites []string
}

// profileSettings are the fields of a configuration that a Profile sets. They are immutable.
type profileSettings struct {
	minVersion uint16
	suites     []uint16 // nil means the default
}

// SetProfile applies a profile to new connections of clients. Open connections and connections between nodes do not
// change. The log shows the result.
func (p *Public) SetProfile(ctx context.Context, profile Profile) {
	l := profileSettings{minVersion: cryptotls.VersionTLS12}
	unused := slices.Clone(profile.CipherSuites)
	for _, s := range cryptotls.CipherSuites() {
		if slices.Contains(profile.CipherSuites, s.Name) && slices.Contains(s.SupportedVersions, cryptotls.VersionTLS12) {
			l.suites = append(l.suites, s.ID)
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return name == s.Name })
	}
	if profile.OnlyTLS13 || len(profile.CipherSuites) > 0 && len(l.suites) == 0 {
		l.minVersion = cryptotls.VersionTLS13
	}
	p.limits.Store(&l)
	p.log.InfoContext(ctx, "TLS profile applied",
		"min_version", cryptotls.VersionName(l.minVersion), "unsupported", unused)
}

// openProfile makes each handshake with a client follow the current profile. It must be the last change of p.config.
func (p *Public) openProfile() {
	base := p.config.Clone()
	p.config.GetConfigForClient = func(hello *cryptotls.ClientHelloInfo) (c *cryptotls.Config, err error) {
		if base.GetConfigForClient != nil {
			c, err = base.GetConfigForClient(hello)
		}
		l := p.limits.Load()
		if err != nil || l == nil {
			return c, err
		}
		if c == nil {
			c = base
		}
		c = c.Clone() // sessions still resume, because their keys belong to the configuration of the listener
		c.MinVersion = l.minVersion
		c.CipherSuites = l.suites
		return c, nil
	}
}
