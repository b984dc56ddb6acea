package settings

import (
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// tlsSettings returns the settings for the certificate of the registry and for client certificates.
func tlsSettings(c *config.Config) setting.Table {
	return append(setting.Table{
		{
			Key:   "tls",
			Value: setting.Choice(&c.TLS, config.TLSSelf, config.TLSACME, config.TLSFiles, config.TLSOff),
			Meaning: "use TLS in `MODE`: self (own CA), acme (for example Let's Encrypt), files (your own certificate) or off " +
				"(plain HTTP)",
		},
		{
			Key: "plain-anywhere", Value: setting.OnOff(&c.PlainAnywhere),
			Meaning: "allow plain HTTP (tls off) on addresses other than loopback",
		},
		{
			Key: "tls-cert", Value: setting.Path(&c.TLSCert),
			Meaning: "read the certificate and its chain from `FILE` if tls is files; the registry reads a changed file " +
				"again",
		},
		{
			Key: "tls-key", Value: setting.Path(&c.TLSKey),
			Meaning: "read the private key of tls-cert from `FILE`",
		},
		{
			Key: "tls-validity", Value: setting.Age(&c.TLSValidity), Default: "825d", Rare: true,
			Meaning: "let the own CA issue server certificates that are valid for `DURATION`, from 30d to 825d",
		},
		{
			Key: "client-ca", Value: setting.Path(&c.ClientCA),
			Meaning: "accept client certificates from the CAs in `FILE`; the registry reads a changed file again",
		},
	}, acmeSettings(c)...)
}

// acmeSettings returns the settings for certificates from an ACME server.
func acmeSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "acme-directory", Value: setting.Text(&c.ACMEDirectory), Default: "Let's Encrypt",
			Meaning: "get certificates from the ACME directory at `URL` if tls is acme; you agree to its terms of service",
		},
		{
			Key: "acme-email", Value: setting.Text(&c.ACMEEmail),
			Meaning: "give the ACME server this email `ADDRESS` for notices",
		},
		{
			Key: "acme-ca", Value: setting.Path(&c.ACMECA), Default: "the system's",
			Meaning: "trust the CA certificate in `FILE` for the connection to the ACME server",
		},
		{
			Key: "acme-http", Value: setting.Text(&c.ACMEHTTP),
			Default: "none; the registry answers TLS-ALPN-01 on listen, and port 443 must lead there",
			Meaning: "answer HTTP-01 challenges at `ADDRESS`; port 80 of the host names must lead there",
		},
		{
			Key: "acme-eab-id", Value: setting.Text(&c.ACME.EABID),
			Meaning: "register at the ACME server with the external account (EAB) that has this key `ID`",
		},
		{
			Key: "acme-eab-key-file", Value: setting.Path(&c.ACME.EABKeyFile),
			Meaning: "read the HMAC key of the external account from `FILE`",
		},
		{
			Key: "acme-dns-server", Value: setting.Text(&c.ACME.DNSServer),
			Meaning: "answer DNS-01 challenges with updates (RFC 2136) to the DNS server at `ADDRESS`; allows wildcards",
		},
		{
			Key: "acme-dns-key-file", Value: setting.Path(&c.ACME.DNSKeyFile),
			Meaning: "sign the updates of DNS-01 with the TSIG key in `FILE`",
		},
		{
			Key: "acme-dns-wait", Value: setting.Period(&c.ACME.DNSWait), Default: "10s", Rare: true,
			Meaning: "give secondary DNS servers `DURATION` to copy the record of a challenge",
		},
		{
			Key: "acme-key-type", Default: "p256", Rare: true,
			Value:   setting.Text((*string)(&c.ACME.KeyType)),
			Meaning: "request certificates for keys of this `TYPE`: p256, p384, rsa2048 or rsa4096; FreeIPA needs RSA",
		},
		{
			Key: "acme-profile", Value: setting.Text(&c.ACME.Profile), Default: "the server chooses", Rare: true,
			Meaning: "request certificates with the profile `NAME` of the ACME server",
		},
		{
			Key: "acme-addresses", Value: setting.OnOff(&c.ACME.Addresses), Rare: true,
			Meaning: "request certificates from the ACME server also for the IP addresses in name",
		},
	}
}
