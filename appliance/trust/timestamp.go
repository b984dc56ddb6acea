package trust

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"
)

// timestampFile is the file beside a policy with the certificates of timestamp authorities, in PEM. It is no field of
// the policy, because podman refuses a policy with unknown fields.
const timestampFile = "timestamp-ca.pem"

// embeddedMax is how many certificates in a timestamp are read.
const embeddedMax = 8

// The object identifiers of RFC 5652 and RFC 3161.
const (
	oidContentType   = "1.2.840.113549.1.9.3"
	oidMessageDigest = "1.2.840.113549.1.9.4"
	oidTimestampInfo = "1.2.840.113549.1.9.16.1.4"
)

// A timestampResponse is a TimeStampResp of RFC 3161, with the fields that are needed here.
type timestampResponse struct {
	Status asn1.RawValue // is not signed
	Token  struct {
		Type asn1.ObjectIdentifier
		Data signedData `asn1:"explicit,tag:0"`
	}
}

// signedData is a signed message of RFC 5652.
type signedData struct {
	Version int
	Hashes  asn1.RawValue
	Content struct {
		Type  asn1.ObjectIdentifier
		Bytes []byte `asn1:"explicit,tag:0"`
	}
	Certificates asn1.RawValue `asn1:"optional,tag:0"`
	Revocations  asn1.RawValue `asn1:"optional,tag:1"`
	Signers      []signerInfo  `asn1:"set"`
}

// A signerInfo is a signature in signedData. It covers the attributes, and they have the hash of the content.
type signerInfo struct {
	Version    int
	ID         asn1.RawValue
	Hash       pkix.AlgorithmIdentifier
	Attributes asn1.RawValue `asn1:"tag:0"`
	Algorithm  pkix.AlgorithmIdentifier
	Value      []byte
}

// A timestampInfo is the content of a timestamp: data with this hash existed at this time.
type timestampInfo struct {
	Version int
	Policy  asn1.ObjectIdentifier
	Imprint struct {
		Hash pkix.AlgorithmIdentifier
		Sum  []byte
	}
	Serial asn1.RawValue
	Time   time.Time `asn1:"generalized"`
}

// stamped returns the time at which one of the authorities has seen the signature.
func (s Signature) stamped(authorities []*x509.Certificate) (t time.Time, err error) {
	switch {
	case len(s.timestamps) == 0:
		return t, errors.New("neither the log entry nor a timestamp shows when the image was signed; " +
			"sign it again, with a timestamp authority")
	case len(authorities) == 0:
		return t, errors.New("the signature has its time from a timestamp authority, as usual with Rekor v2; " +
			"add the certificates of the authority to the ConfigMap, as the key " + timestampFile)
	}
	for _, der := range s.timestamps {
		if t, err = readTimestamp(der, s.value, authorities); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("timestamp: %w", err)
}

// readTimestamp returns the time in a timestamp that one of the authorities has made for value.
func readTimestamp(der, value []byte, authorities []*x509.Certificate) (t time.Time, err error) {
	var r timestampResponse
	var info timestampInfo
	if _, err = asn1.Unmarshal(der, &r); err == nil {
		_, err = asn1.Unmarshal(r.Token.Data.Content.Bytes, &info)
	}
	data := r.Token.Data
	if err != nil || len(data.Signers) != 1 {
		return t, errors.New("it is not a response of RFC 3161 with one signature")
	}
	if h, _ := hashOf(info.Imprint.Hash); !isSum(info.Imprint.Sum, h, value) {
		return t, errors.New("it is about another signature")
	}
	message, err := data.Signers[0].message(data.Content.Bytes)
	if err != nil {
		return t, err
	}
	embedded, _ := x509.ParseCertificates(data.Certificates.Bytes) // if they are needed, no signer is found
	known := slices.Concat(authorities, embedded[:min(len(embedded), embeddedMax)])
	options := x509.VerifyOptions{
		Roots: poolOf(authorities), Intermediates: poolOf(known), CurrentTime: info.Time,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageTimeStamping},
	}
	err = errors.New("no certificate for timestamps has signed it")
	for _, c := range known {
		if slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageTimeStamping) && data.Signers[0].isBy(c, message) {
			if _, err = c.Verify(options); err == nil {
				return info.Time, nil
			}
		}
	}
	return t, fmt.Errorf("it is not by an authority in %s: %w", timestampFile, err)
}

// message returns the signed bytes, if they say that content is a timestamp.
func (s signerInfo) message(content []byte) ([]byte, error) {
	const set = 0x31 // the attributes are signed with the tag of their type, not with that of their field
	message := slices.Concat([]byte{set}, s.Attributes.FullBytes[1:])
	var attributes []struct {
		Type   asn1.ObjectIdentifier
		Values asn1.RawValue
	}
	var kind asn1.ObjectIdentifier
	var sum []byte
	_, _ = asn1.UnmarshalWithParams(message, &attributes, "set") // a value that cannot be read fails below
	for _, a := range attributes {
		switch a.Type.String() {
		case oidContentType:
			_, _ = asn1.Unmarshal(a.Values.Bytes, &kind)
		case oidMessageDigest:
			_, _ = asn1.Unmarshal(a.Values.Bytes, &sum)
		}
	}
	if h, _ := hashOf(s.Hash); kind.String() != oidTimestampInfo || !isSum(sum, h, content) {
		return nil, errors.New("its signature is about other content")
	}
	return message, nil
}

// isBy reports whether the owner of a certificate has signed message.
func (s signerInfo) isBy(c *x509.Certificate, message []byte) bool {
	_, algorithms := hashOf(s.Hash)
	return slices.ContainsFunc(algorithms, func(a x509.SignatureAlgorithm) bool {
		return c.CheckSignature(a, message, s.Value) == nil
	})
}

// hashOf returns a hash function, and the signature algorithms that use it. It returns 0 for other hashes than SHA-2.
func hashOf(id pkix.AlgorithmIdentifier) (crypto.Hash, []x509.SignatureAlgorithm) {
	type all = []x509.SignatureAlgorithm
	switch id.Algorithm.String() {
	case "2.16.840.1.101.3.4.2.1":
		return crypto.SHA256, all{x509.ECDSAWithSHA256, x509.SHA256WithRSA, x509.SHA256WithRSAPSS}
	case "2.16.840.1.101.3.4.2.2":
		return crypto.SHA384, all{x509.ECDSAWithSHA384, x509.SHA384WithRSA, x509.SHA384WithRSAPSS}
	case "2.16.840.1.101.3.4.2.3":
		return crypto.SHA512, all{x509.ECDSAWithSHA512, x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.PureEd25519}
	}
	return 0, nil
}

// isSum reports whether sum is the hash of data. It is false if h is 0.
func isSum(sum []byte, h crypto.Hash, data []byte) bool {
	return h != 0 && bytes.Equal(sum, hashed(h.New(), data))
}
