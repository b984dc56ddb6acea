package trust_test

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/big"
	"math/bits"
	"slices"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/trust"
)

type object = map[string]any

// A keyless has all that goes into a keyless signature in Rekor v2, and into the policy that checks it.
type keyless struct {
	t                       *testing.T
	fulcio, by, log, clock  signer
	logKey, timestampCA     string // what the policy trusts
	recorded                signer // whose certificate is in the entry
	at, claimed             time.Time
	index, size             int
	envelope, embed         bool   // the entry has the kind dsse; the timestamp has its certificate
	omit                    string // a part of the bundle
	otherLeaf, otherStamped bool
}

func newKeyless(t *testing.T) *keyless {
	t.Helper()
	k := &keyless{t: t, fulcio: newSigner(t).certified("", now().AddDate(1, 0, 0)), log: newSigner(t), index: 4, size: 7}
	k.by = k.fulcio.certified("alice@example.org", now().AddDate(0, -1, 0))
	k.clock = k.fulcio.stamper(x509.ExtKeyUsageTimeStamping, now().AddDate(0, 0, -1))
	k.logKey, k.timestampCA, k.recorded, k.at = k.log.public(), k.clock.pem()+k.fulcio.pem(), k.by, now().AddDate(0, -2, 0)
	return k
}

// stamper returns a signer with a certificate by s for one usage.
func (s signer) stamper(usage x509.ExtKeyUsage, until time.Time) signer {
	s.t.Helper()
	made := newSigner(s.t)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: now().AddDate(-1, 0, 0), NotAfter: until,
		Subject: pkix.Name{CommonName: "time"}, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}, s.certificate, made.key.Public(), s.key)
	if err == nil {
		made.certificate, err = x509.ParseCertificate(der)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return made
}

func sum(parts ...[]byte) []byte {
	s := sha256.Sum256(slices.Concat(parts...))
	return s[:]
}

// tree returns the root of a Merkle tree, and the path of one leaf, as RFC 9162 defines them.
func tree(leaves [][]byte, index int) (root []byte, path [][]byte) {
	if len(leaves) == 1 {
		return sum([]byte{0}, leaves[0]), nil
	}
	half := 1 << (bits.Len(uint(len(leaves)-1)) - 1)
	left, inLeft := tree(leaves[:half], index)
	right, inRight := tree(leaves[half:], index-half)
	if index < half {
		return sum([]byte{1}, left, right), append(inLeft, right)
	}
	return sum([]byte{1}, left, right), append(inRight, left)
}

func (k *keyless) json(v any) []byte {
	k.t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		k.t.Fatal(err)
	}
	return text
}

// der encodes the values behind each other, inside of a tag.
func (k *keyless) der(class, tag int, values ...any) asn1.RawValue {
	k.t.Helper()
	all := asn1.RawValue{Class: class, Tag: tag, IsCompound: true}
	for _, v := range values {
		all.Bytes = append(all.Bytes, k.bytes(v)...)
	}
	return all
}

func (k *keyless) bytes(v any) []byte {
	k.t.Helper()
	b, err := asn1.Marshal(v)
	if err != nil {
		k.t.Fatal(err)
	}
	return b
}

// timestamp returns the response of the timestamp authority for a signature.
func (k *keyless) timestamp(value []byte) []byte {
	seq := func(all ...any) asn1.RawValue { return k.der(asn1.ClassUniversal, asn1.TagSequence, all...) }
	set := func(all ...any) asn1.RawValue { return k.der(asn1.ClassUniversal, asn1.TagSet, all...) }
	zero := func(all ...any) asn1.RawValue { return k.der(asn1.ClassContextSpecific, 0, all...) }
	pkcs := func(last ...int) asn1.ObjectIdentifier { return slices.Concat([]int{1, 2, 840, 113549, 1}, last) }
	hash := seq(asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 2, 1})
	info := func(at time.Time) []byte {
		return k.bytes(seq(1, pkcs(), seq(hash, sum(value)), 7,
			asn1.RawValue{Tag: asn1.TagGeneralizedTime, Bytes: []byte(at.Format("20060102150405") + ".25Z")}))
	}
	content := info(k.at)
	attributes := []any{seq(pkcs(9, 3), set(pkcs(9, 16, 1, 4))), seq(pkcs(9, 4), set(sum(content)))}
	if !k.claimed.IsZero() {
		content = info(k.claimed)
	}
	data := []any{3, set(hash), seq(pkcs(9, 16, 1, 4), zero(content))}
	if k.embed {
		data = append(data, zero(asn1.RawValue{FullBytes: k.clock.certificate.Raw}))
	}
	data = append(data, set(seq(1, seq(), hash, zero(attributes...), seq(asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}),
		k.clock.over(k.bytes(set(attributes...))))))
	return k.bytes(seq(seq(0), seq(pkcs(7, 2), zero(seq(data...)))))
}

// entry returns the entry of the log for a signature, with its proof.
func (k *keyless) entry(payload, message, value []byte) object {
	signature := object{
		"content": value, "verifier": object{"x509Certificate": object{"rawBytes": k.recorded.certificate.Raw}},
	}
	body := k.json(object{"apiVersion": "0.0.2", "kind": "hashedrekord", "spec": object{"hashedRekordV002": object{
		"data": object{"algorithm": "SHA2_256", "digest": sum(message)}, "signature": signature,
	}}})
	if k.envelope {
		body = k.json(object{"apiVersion": "0.0.2", "kind": "dsse", "spec": object{"dsseV002": object{
			"payloadHash": object{"algorithm": "SHA2_256", "digest": sum(payload)}, "signatures": []any{signature},
		}}})
	}
	leaves := make([][]byte, k.size)
	for i := range leaves {
		if leaves[i] = fmt.Append(nil, i); i == k.index && !k.otherLeaf {
			leaves[i] = body
		}
	}
	root, path := tree(leaves, k.index)
	note := fmt.Sprintf("log.example\n%d\n%s\n", k.size, base64.StdEncoding.EncodeToString(root))
	note += "\n— witness.example AAAAAAAA\n— log.example " + encoded("hint"+string(k.log.over([]byte(note)))) + "\n"
	e := object{
		"canonicalizedBody": body, "integratedTime": fmt.Sprint(now().AddDate(0, -2, 0).Unix()), // is not signed
		"inclusionProof": object{"logIndex": fmt.Sprint(k.index), "hashes": path, "checkpoint": object{"envelope": note}},
	}
	delete(e, k.omit)
	return e
}

const inToto = "application/vnd.in-toto+json"

// statement returns a statement about the image, the message that is signed for it, and the signature.
func (k *keyless) statement() (payload, message, value []byte) {
	payload = k.json(object{
		"predicateType": "https://sigstore.dev/cosign/sign/v1",
		"subject":       []any{object{"digest": object{"sha256": image.Encoded()}}},
	})
	message = fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(inToto), inToto, len(payload), payload)
	return payload, message, k.by.over(message)
}

func envelopeOf(payload, value []byte) object {
	return object{"payloadType": inToto, "payload": payload, "signatures": []any{object{"sig": value}}}
}

// read returns the signature in a bundle.
func (k *keyless) read(bundle []byte) []trust.Signature {
	k.t.Helper()
	all, err := trust.Read(k.json(ocispec.Manifest{Layers: []ocispec.Descriptor{
		{MediaType: "application/vnd.dev.sigstore.bundle.v0.3+json", Digest: image},
	}}), func(ocispec.Descriptor) ([]byte, error) { return bundle, nil })
	if err != nil {
		k.t.Fatal(err)
	}
	return all
}

// check signs the image, and returns the verdict of the policy.
func (k *keyless) check() error {
	k.t.Helper()
	payload, message, value := k.statement()
	stamp := k.timestamp(value)
	if k.otherStamped {
		stamp = k.timestamp(k.by.over(message))
	}
	material := object{
		"certificate": object{"rawBytes": k.by.certificate.Raw}, "tlogEntries": []any{k.entry(payload, message, value)},
		"timestampVerificationData": object{"rfc3161Timestamps": []any{object{"signedTimestamp": stamp}}},
	}
	delete(material, k.omit)
	all := k.read(k.json(object{"verificationMaterial": material, "dsseEnvelope": envelopeOf(payload, value)}))
	p, _ := trust.Parse(fmt.Appendf(nil, `{"default": [{"type": "sigstoreSigned", "rekorPublicKeyData": %q,
		"fulcio": {"caData": %q, "oidcIssuer": "https://login.example", "subjectEmail": "alice@example.org"},
		"signedIdentity": {"type": "matchRepository"}}]}`, encoded(k.logKey), encoded(k.fulcio.pem())),
		func(name string) ([]byte, error) {
			if name != "timestamp-ca.pem" || k.timestampCA == "" {
				return noFile(name)
			}
			return []byte(k.timestampCA), nil
		})
	_, err := p.Check(trust.Image{Repository: "quay.io/team/app", Digest: image}, all, now())
	return err
}

func TestKeylessSignaturesInRekorV2(t *testing.T) {
	end := now().AddDate(1, 0, 0)
	for name, c := range map[string]struct {
		change func(*keyless)
		why    string
	}{
		"as it should be":        {func(*keyless) {}, ""},
		"an entry of cosign 3.0": {func(k *keyless) { k.envelope = true }, ""},
		"only the root is known": {func(k *keyless) { k.embed, k.timestampCA = true, k.fulcio.pem() }, ""},

		"no proof":         {func(k *keyless) { k.omit = "inclusionProof" }, "nor an inclusion proof"},
		"another log":      {func(k *keyless) { k.log = newSigner(t) }, `log "log.example" is not signed with a key`},
		"not in the tree":  {func(k *keyless) { k.otherLeaf = true }, "does not show that the entry is in the log"},
		"another's entry":  {func(k *keyless) { k.recorded = k.fulcio }, "entry is about another signature"},
		"another's dsse":   {func(k *keyless) { k.recorded, k.envelope = k.fulcio, true }, "entry is about another"},
		"no timestamp":     {func(k *keyless) { k.omit = "timestampVerificationData" }, "with a timestamp authority"},
		"no authority":     {func(k *keyless) { k.timestampCA = "" }, "as the key timestamp-ca.pem"},
		"a wrong file":     {func(k *keyless) { k.timestampCA = "{}" }, "timestamp-ca.pem: not a certificate"},
		"too late":         {func(k *keyless) { k.at = now().AddDate(0, 0, -7) }, "leaf certificate failed"},
		"another's stamp":  {func(k *keyless) { k.otherStamped = true }, "timestamp: it is about another signature"},
		"the time changed": {func(k *keyless) { k.at, k.claimed = now(), k.at }, "about other content"},
		"another authority": {func(k *keyless) {
			k.embed, k.clock = true, newSigner(t).certified("", end).stamper(x509.ExtKeyUsageTimeStamping, end)
		}, "not by an authority in timestamp-ca.pem"},
		"a certificate for other things": {func(k *keyless) {
			k.embed, k.clock = true, k.fulcio.stamper(x509.ExtKeyUsageAny, end)
		}, "no certificate for timestamps"},
		"the authority had ended": {func(k *keyless) {
			k.embed, k.clock = true, k.fulcio.stamper(x509.ExtKeyUsageTimeStamping, now().AddDate(0, -3, 0))
		}, "expired"},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKeyless(t)
			c.change(k)
			wantRefused(t, k.check(), c.why)
		})
	}
}

func TestAProofHoldsAtEveryPlaceOfATree(t *testing.T) {
	k := newKeyless(t)
	for k.size = 1; k.size <= 13; k.size++ {
		for k.index = range k.size {
			if err := k.check(); err != nil {
				t.Errorf("entry %d of %d: %v", k.index, k.size, err)
			}
		}
	}
}
