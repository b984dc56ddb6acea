package ldap

import (
	"errors"
	"slices"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"
)

// Domains returns the DNS and NetBIOS names of the directory's domain, without connecting. Until a server has
// responded, complete is false, and the names come only from the settings.
func (c *Client) Domains() (names []string, complete bool) {
	names = append(slices.Clone(c.cfg.Domains), domainOf(c.cfg.Base))
	reported := c.reported.Load()
	if reported != nil {
		names = append(names, *reported...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" }), reported != nil
}

// discoverDomains reads the directory's domain names, unless they are known. A server may hide the NetBIOS name.
func (c *Client) discoverDomains(s *Session) error {
	if c.reported.Load() != nil {
		return nil
	}
	names := []string{domainOf(s.top)}
	if s.configuration != "" {
		partitions := "CN=Partitions," + s.configuration
		found, err := s.request(partitions, goldap.ScopeSingleLevel, anyOf("nCName", s.top), 0, "nETBIOSName")
		if err != nil {
			if err = s.failed(err, partitions, "spec.url"); errors.Is(err, ErrAway) {
				return err
			}
		}
		for _, f := range found {
			names = append(names, values(f, "nETBIOSName")...)
		}
	}
	c.reported.Store(&names)
	return nil
}

// hasDomain reports whether name@domain means a user of this directory.
func (s *Session) hasDomain(domain string) bool {
	return strings.EqualFold(domain, domainOf(s.top)) || containsFold(s.cfg.Domains, domain)
}

// domainOf returns corp.example for dc=corp,dc=example.
func domainOf(dn string) string {
	parsed, err := goldap.ParseDN(dn)
	if err != nil {
		return ""
	}
	var labels []string
	for _, rdn := range parsed.RDNs {
		if len(rdn.Attributes) == 1 && strings.EqualFold(rdn.Attributes[0].Type, "dc") {
			labels = append(labels, rdn.Attributes[0].Value)
		}
	}
	return strings.Join(labels, ".")
}
