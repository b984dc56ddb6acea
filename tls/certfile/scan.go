package certfile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// Encoded object identifiers that mark a format.
const (
	oidSignedData = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02" // PKCS#7
	oidData       = "\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01" // the content of PKCS#12
	oidPKCS5      = "\x2a\x86\x48\x86\xf7\x0d\x01\x05"             // the ciphers of an encrypted key
	oidPKCS12     = "\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x01"         // their older ciphers
	headBytes     = 32                                             // the identifiers stand within so many bytes
)

var (
	comment = lazy.Regexp(`(?m)^[ \t]*#.*$`)
	armor   = lazy.Regexp(`(?s)^([A-Z0-9 #]+)-----(.*?)-----END `)
)

// A fileContent is everything that a file has.
type fileContent struct {
	name  string
	certs []*x509.Certificate
	keys  []crypto.Signer

	damaged error  // why the first unusable certificate cannot be read
	noCert  error  // explains a format that may have certificates, but is not read
	noKey   error  // why the first unusable key cannot be read
	other   string // the first thing that is neither a certificate nor a key, such as "certificate request"
}

// scan returns the content of f. Binary parts and text may follow each other, as they do after cat.
func (f File) scan() *fileContent {
	c := &fileContent{name: f.Name}
	if c.binary(f.Content) {
		return c
	}
	rest := f.Content
	for {
		at := bytes.Index(rest, []byte{0x30, 0x82}) // a long sequence; no UTF-8 text has these bytes
		if at < 0 {
			break
		}
		var part asn1.RawValue
		after, err := asn1.Unmarshal(rest[at:], &part)
		if err != nil {
			if at == 0 {
				c.damage("a certificate or key in DER is incomplete")
			}
			break
		}
		c.text(rest[:at])
		if !c.binary(part.FullBytes) {
			c.damage("a part in DER is neither a certificate nor a key")
		}
		rest = after
	}
	c.text(rest)
	return c
}

// text reads PEM, or base64 without the lines around it.
func (c *fileContent) text(b []byte) {
	text := ascii(b)
	if !strings.Contains(text, "-----BEGIN ") {
		decoded, err := decode(text)
		if err != nil || c.binary(decoded) {
			return
		}
		text = ascii(decoded) // PEM in base64, as kubectl prints it
	}
	_, blocks, found := strings.Cut(text, "-----BEGIN ")
	if !found {
		return
	}
	for block := range strings.SplitSeq(blocks, "-----BEGIN ") {
		c.block(block)
	}
}

// ascii returns the text without comments, and without all bytes that PEM does not use. That removes byte order marks
// and turns UTF-16 into ASCII, also in the middle of joined files.
func ascii(b []byte) string {
	text := make([]byte, 0, len(b))
	for _, c := range b {
		switch {
		case c == '\r':
			text = append(text, '\n')
		case c != 0 && c < 0x80:
			text = append(text, c)
		}
	}
	return comment().ReplaceAllString(string(text), "")
}

// decode decodes base64 with any white space, also with line ends that are written as in JSON.
func decode(text string) ([]byte, error) {
	text = strings.NewReplacer(`\n`, "", `\r`, "").Replace(text)
	return base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
}

// block reads the text that follows "-----BEGIN ". The content counts and not the label, because Windows labels PKCS#7
// as a certificate.
func (c *fileContent) block(text string) {
	label, _, _ := strings.Cut(text, "-----")
	var der []byte
	parts := armor().FindStringSubmatch(text)
	if parts != nil {
		der, _ = decode(parts[2]) // a part of the content is not recognized below
	}
	switch isKey := strings.HasSuffix(label, "PRIVATE KEY"); {
	case isKey && strings.Contains(text, "Proc-Type: 4,ENCRYPTED"):
		c.encrypted()
	case c.binary(der):
	case label == "OPENSSH PRIVATE KEY":
		c.keyError("the key is for SSH; use the key with which the certificate was requested")
	case isKey && parts == nil:
		c.keyError("the private key is incomplete; copy the file again")
	case isKey:
		c.keyError("the private key is corrupt, or is not RSA, ECDSA or Ed25519")
	case parts == nil:
		c.damage(fmt.Sprintf("certificate %d is incomplete", len(c.certs)+1))
	case strings.HasSuffix(label, "CERTIFICATE"):
		c.certificate(der, label)
	case c.other == "" && label != "EC PARAMETERS":
		c.other = strings.ToLower(label)
	}
}

// certificate reads a certificate that binary did not recognize.
func (c *fileContent) certificate(der []byte, label string) {
	var first asn1.RawValue
	if _, err := asn1.Unmarshal(der, &first); err == nil && label == "TRUSTED CERTIFICATE" {
		der = first.FullBytes // OpenSSL appends its trust settings
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		c.damage(fmt.Sprintf("certificate %d is corrupt (%v)", len(c.certs)+1, err))
		return
	}
	c.certs = append(c.certs, cert)
}

// binary reads one object in DER, and reports whether it has a known format.
func (c *fileContent) binary(der []byte) bool {
	if len(der) < 2 || der[0] != 0x30 {
		return false
	}
	if cert, err := x509.ParseCertificate(der); err == nil {
		c.certs = append(c.certs, cert)
		return true
	}
	switch head := string(der[:min(len(der), headBytes)]); {
	case strings.Contains(head, "\x02\x01\x03\x30") && strings.Contains(head, oidData):
		file := plain.Command(c.name)
		c.noCert = fmt.Errorf("%s is PKCS#12 (pfx); convert it with: openssl pkcs12 -in %s -nodes -out tls.pem "+
			"(add -legacy if openssl refuses), and use tls.pem for certificate and key", c.name, file)
		c.noKey = c.noCert
	case strings.Contains(head, oidPKCS5), strings.Contains(head, oidPKCS12):
		c.encrypted()
	case strings.Contains(head, oidSignedData):
		c.pkcs7(der)
	default:
		return c.key(der)
	}
	return true
}

// key reads a private key in DER, and reports whether it is one.
func (c *fileContent) key(der []byte) bool {
	if rest, err := asn1.Unmarshal(der, new(asn1.RawValue)); err != nil || len(rest) > 0 {
		return false // the parsers below would ignore what follows the key
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		key, err = x509.ParseECPrivateKey(der)
	}
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(der)
	}
	signer, ok := key.(crypto.Signer)
	if err != nil || !ok {
		return false
	}
	c.keys = append(c.keys, signer)
	return true
}

// pkcs7 reads the certificates of a SignedData (RFC 2315, section 9.1).
func (c *fileContent) pkcs7(der []byte) {
	var file struct {
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue `asn1:"tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	_, err := asn1.Unmarshal(der, &file)
	var certs []*x509.Certificate
	if err == nil {
		certs, err = x509.ParseCertificates(file.Signed.Certificates.Bytes)
	}
	if err != nil {
		c.noCert = fmt.Errorf("%s is PKCS#7 in a form that cannot be read; convert it with: "+
			"openssl pkcs7 -print_certs -inform der -in %s -out tls.crt (without -inform der if the file is text)",
			c.name, plain.Command(c.name))
	}
	c.certs = append(c.certs, certs...)
}

func (c *fileContent) encrypted() {
	c.keyError("the key is encrypted; remove the passphrase with: openssl pkey -in " + plain.Command(c.name) +
		" -out plain.key")
}

func (c *fileContent) keyError(text string) {
	if c.noKey == nil {
		c.noKey = fmt.Errorf("%s: %s", c.name, text)
	}
}

func (c *fileContent) damage(text string) {
	if c.damaged == nil {
		c.damaged = fmt.Errorf("%s: %s; copy the file again", c.name, text)
	}
}

// lacksCertificates returns the reason why the content has no certificate, or nil if it has one.
func (c *fileContent) lacksCertificates() error {
	switch {
	case len(c.certs) > 0:
		return nil
	case c.noCert != nil:
		return c.noCert
	case c.damaged != nil:
		return c.damaged
	case len(c.keys) > 0 || c.noKey != nil:
		return fmt.Errorf("%s has a private key, but no certificate", c.name)
	case c.other != "":
		return fmt.Errorf("%s has a %s, but no certificate", c.name, c.other)
	}
	return fmt.Errorf("%s has no certificate in PEM, DER or PKCS#7", c.name)
}

// lacksKeys returns the reason why the content has no private key, or nil if it has one.
func (c *fileContent) lacksKeys() error {
	switch {
	case len(c.keys) > 0:
		return nil
	case c.noKey != nil:
		return c.noKey
	case len(c.certs) > 0:
		return fmt.Errorf("%s has a certificate, but no private key", c.name)
	case c.other != "":
		return fmt.Errorf("%s has a %s, but no private key", c.name, c.other)
	}
	return fmt.Errorf("%s has no private key in PEM or DER", c.name)
}
