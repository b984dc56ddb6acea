package config

import (
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

// A TLSMode selects the certificates of the public address.
type TLSMode string

// The modes of TLS.
const (
	TLSSelf  TLSMode = "self"  // certificates of the registry's own CA
	TLSACME  TLSMode = "acme"  // certificates of an ACME server, or of the own CA until there are any
	TLSFiles TLSMode = "files" // certificates in files that another program renews
	TLSOff   TLSMode = "off"   // plain HTTP
)

// tlsConflicts returns what is wrong with the settings for certificates. host is the one of Listen.
func (c Config) tlsConflicts(host string) (found []Conflict) {
	conflict := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	switch c.TLS {
	case TLSSelf:
	case TLSACME:
		if len(c.Names) == 0 {
			conflict("for acme, give the host names of the certificate with name", "name", "tls")
		}
	case TLSFiles:
		if c.TLSCert == "" || c.TLSKey == "" {
			conflict("for files, give both the certificate (tls-cert) and its key (tls-key)", "tls-cert", "tls-key", "tls")
		}
	case TLSOff:
		if !loopback(host) && !c.PlainAnywhere {
			conflict(fmt.Sprintf("plain HTTP on %s would send passwords unencrypted over the network; "+
				"listen on 127.0.0.1, set tls to self, or allow it with plain-anywhere", c.Listen), "tls", "listen")
		}
	default:
		conflict(fmt.Sprintf("%q: expected self, acme, files or off", c.TLS), "tls")
	}
	if c.TLS != TLSFiles && c.TLSCert+c.TLSKey != "" {
		conflict(fmt.Sprintf("only for tls files, not for %s", c.TLS), "tls-cert", "tls-key", "tls")
	}
	if c.TLS == TLSOff && c.ClientCA != "" {
		conflict("without TLS no client can show a certificate", "client-ca", "tls")
	}
	if v := c.TLSValidity; v != 0 && (v < tls.ValidityMin || v > tls.ValidityMax) {
		conflict("expected a duration from 30d to 825d", "tls-validity")
	}
	return append(found, c.acmeConflicts()...)
}

// acmeConflicts returns the settings for ACME that make no sense together.
func (c Config) acmeConflicts() (found []Conflict) {
	conflict := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	a := c.ACME
	if c.TLS != TLSACME {
		if c.ACMEEmail+c.ACMEDirectory+c.ACMECA+c.ACMEHTTP != "" || a != (ACME{}) {
			conflict(fmt.Sprintf("only for tls acme, not for %s", c.TLS), append(acmeKeys(), "tls")...)
		}
		return found
	}
	if (a.EABID == "") != (a.EABKeyFile == "") {
		conflict("for an external account, give both acme-eab-id and acme-eab-key-file", "acme-eab-id", "acme-eab-key-file")
	}
	if (a.DNSServer == "") != (a.DNSKeyFile == "") || a.DNSServer == "" && a.DNSWait != 0 {
		conflict("for DNS-01, give both acme-dns-server and acme-dns-key-file",
			"acme-dns-server", "acme-dns-key-file", "acme-dns-wait")
	}
	if a.DNSServer != "" && c.ACMEHTTP != "" {
		conflict("use either DNS-01 (acme-dns-server) or HTTP-01 (acme-http)", "acme-http", "acme-dns-server")
	}
	if !slices.Contains([]tls.KeyType{"", tls.KeyECDSA, tls.KeyECDSA384, tls.KeyRSA2048, tls.KeyRSA4096}, a.KeyType) {
		conflict(fmt.Sprintf("%q: expected p256, p384, rsa2048 or rsa4096", a.KeyType), "acme-key-type")
	}
	if a.DNSWait > tls.DNSWaitMax {
		conflict(fmt.Sprintf("%s: expected at most %s", a.DNSWait, tls.DNSWaitMax), "acme-dns-wait")
	}
	return found
}

func acmeKeys() []string {
	return []string{
		"acme-directory", "acme-email", "acme-ca", "acme-http", "acme-eab-id", "acme-eab-key-file", "acme-dns-server",
		"acme-dns-key-file", "acme-dns-wait", "acme-key-type", "acme-profile", "acme-addresses",
	}
}

// ACMEServer returns the configuration of [TLSACME] for package tls.
func (c Config) ACMEServer(storage tls.Storage) *tls.ACME {
	a := c.ACME
	server := &tls.ACME{
		Directory: c.ACMEDirectory, Email: c.ACMEEmail, CAFile: c.ACMECA, Names: bareNames(c.Names),
		HTTP: c.ACMEHTTP, Storage: storage,
		EABID: a.EABID, EABKeyFile: a.EABKeyFile, KeyType: a.KeyType, Profile: a.Profile, Addresses: a.Addresses,
	}
	if a.DNSServer != "" {
		server.DNS = &tls.DNS{Server: a.DNSServer, KeyFile: a.DNSKeyFile, Wait: a.DNSWait}
	}
	return server
}

// TLSFileConflicts reads the files that the settings for TLS name, and returns what would stop a start. It is not a
// part of Conflicts, because a running node goes on with its last good files.
func (c Config) TLSFileConflicts() (found []Conflict) {
	check := func(err error, keys ...string) {
		if err != nil {
			found = append(found, Conflict{keys, err.Error()})
		}
	}
	if c.TLS == TLSFiles && c.TLSCert != "" && c.TLSKey != "" {
		_, err := certfile.ReadPair(c.TLSCert, c.TLSKey, time.Now())
		check(err, "tls-cert", "tls-key")
	}
	if c.TLS == TLSACME && len(c.Names) > 0 && len(c.acmeConflicts()) == 0 {
		check(c.ACMEServer(nil).Check(), "tls")
	}
	if c.ClientCA != "" {
		_, err := tls.ReadClientCAs(c.ClientCA)
		check(err, "client-ca")
	}
	return found
}

// ACME has the settings that only some ACME servers need. The zero value suits Let's Encrypt.
type ACME struct {
	// EABID and EABKeyFile are the key identifier of an external account and the file with its key. Default none.
	EABID, EABKeyFile string
	// DNSServer is the DNS server, host or host:port, that accepts the records of DNS-01. DNSKeyFile has its TSIG key.
	// Default none: the ACME server connects to this node.
	DNSServer, DNSKeyFile string
	// DNSWait is the time that secondary DNS servers get to copy a record. Default 10 s.
	DNSWait time.Duration
	// KeyType is the type of new keys. Default ECDSA with P-256.
	KeyType tls.KeyType
	// Profile is the profile of the certificates. Default: the server chooses.
	Profile string
	// Addresses requests certificates also for the IP addresses in Names. Otherwise the own CA signs them.
	Addresses bool
}
