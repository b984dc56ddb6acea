package trust

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"
)

// An entry is the record of a signature in the transparency log Rekor. promise is the log's signature of the other
// fields as canonical JSON. The fields are in the order of their names, and no value has a character that JSON could
// encode in two ways.
type entry struct {
	Body    []byte `json:"body"`
	Time    int64  `json:"integratedTime"` // in Unix seconds
	LogID   string `json:"logID"`          // hexadecimal
	Index   int64  `json:"logIndex"`
	promise []byte // empty in Rekor v2; then Time is not signed
	proof   *proof // nil if there is none
}

// readEntry parses an entry in the format that cosign uses before version 3.
func readEntry(text []byte) (*entry, error) {
	var d struct {
		Promise []byte `json:"SignedEntryTimestamp"`
		Payload entry  `json:"Payload"`
	}
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("read log entry: %w", err)
	}
	d.Payload.promise = d.Promise
	return &d.Payload, nil
}

// bundleEntry is an entry in the format of a bundle.
type bundleEntry struct {
	Index int64 `json:"logIndex,string"`
	LogID struct {
		KeyID []byte `json:"keyId"`
	} `json:"logId"`
	Time    int64 `json:"integratedTime,string"`
	Promise struct {
		Value []byte `json:"signedEntryTimestamp"`
	} `json:"inclusionPromise"`
	Proof *proof `json:"inclusionProof"`
	Body  []byte `json:"canonicalizedBody"`
}

// entry returns the entry in the format of this package.
func (e bundleEntry) entry() *entry {
	return &entry{e.Body, e.Time, hex.EncodeToString(e.LogID.KeyID), e.Index, e.Promise.Value, e.Proof}
}

// logged returns an error unless one of the logs has recorded the signature by signer. It returns the time of the
// record, or the zero time if no log has signed a time.
func (s Signature) logged(logs []key, signer key) (t time.Time, err error) {
	err = errors.New("missing " + logKey + " annotation: the signature is in no log")
	found := false
	for _, e := range s.entries {
		if err = e.isIn(logs); err == nil {
			err = e.isOf(s, signer)
		}
		if err == nil && len(e.promise) > 0 {
			return time.Unix(e.Time, 0), nil
		}
		found = found || err == nil
	}
	if found {
		return t, nil
	}
	return t, err
}

// isIn returns an error unless one of the logs has signed the promise of the entry or, without a promise, its proof.
func (e *entry) isIn(logs []key) error {
	switch {
	case len(e.promise) == 0 && e.proof == nil:
		return errors.New("the log entry has neither a signed timestamp nor an inclusion proof; sign the image again")
	case len(e.promise) == 0:
		return e.proof.verifyInclusion(e.Body, logs)
	}
	said, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("encode log entry: %w", err)
	}
	if !slices.ContainsFunc(logs, func(k key) bool { return k.verifies(said, e.promise) }) {
		return errors.New("cryptographic signature verification of Rekor SET failed")
	}
	return nil
}

// entryBody has the hash of the signed data, and the signer. Its kind is hashedrekord or dsse.
type entryBody struct {
	Kind    string `json:"kind"`
	Version string `json:"apiVersion"`
	Spec    struct {
		entrySpecV2 // only in version 0.0.2

		Data struct { // only in hashedrekord
			Hash entryHash `json:"hash"`
		} `json:"data"`
		Signature struct {
			Value  []byte `json:"content"`
			Signer struct {
				PEM []byte `json:"content"`
			} `json:"publicKey"`
		} `json:"signature"`

		PayloadHash entryHash `json:"payloadHash"` // only in dsse
		Signatures  []struct {
			Value  []byte `json:"signature"`
			Signer []byte `json:"verifier"`
		} `json:"signatures"`
	} `json:"spec"`
}

// entryHash is a hash in an entry.
type entryHash struct {
	Algorithm string `json:"algorithm"`
	Value     string `json:"value"`
}

const errOtherEntry = rejectionError("the log entry is about another signature")

// isOf returns an error if the entry belongs to another signature.
func (e *entry) isOf(s Signature, signer key) error {
	var b entryBody
	if err := json.Unmarshal(e.Body, &b); err != nil {
		return fmt.Errorf("read log entry: %w", err)
	}
	hash := b.Spec.Data.Hash
	value := b.Spec.Signature.Value
	by := b.Spec.Signature.Signer.PEM
	switch {
	case b.Version == "0.0.2" && (b.Kind == "hashedrekord" || b.Kind == "dsse"):
		if !b.Spec.isOf(s, signer) {
			return errOtherEntry
		}
		return nil
	case b.Version != "0.0.1" || b.Kind != "hashedrekord" && b.Kind != "dsse":
		return fmt.Errorf("the log entry has the unknown kind %s %s", b.Kind, b.Version)
	case b.Kind == "dsse" && len(b.Spec.Signatures) != 1:
		return errors.New("the log entry does not have exactly one signature")
	case b.Kind == "dsse":
		hash = b.Spec.PayloadHash
		value = b.Spec.Signatures[0].Value
		by = b.Spec.Signatures[0].Signer
	}
	block, _ := pem.Decode(by)
	sum := sha256.Sum256(s.payload)
	if block == nil || !bytes.Equal(block.Bytes, signer.der) || !bytes.Equal(value, s.value) ||
		hash.Algorithm != "sha256" || hash.Value != hex.EncodeToString(sum[:]) {
		return errOtherEntry
	}
	return nil
}

// entrySpecV2 is the content of an entry in Rekor v2. It has one of two kinds.
type entrySpecV2 struct {
	Hashed *struct {
		Hash      hashV2      `json:"data"` // of the signed bytes
		Signature signatureV2 `json:"signature"`
	} `json:"hashedRekordV002"`
	Envelope *struct { // from cosign 3.0
		Hash       hashV2        `json:"payloadHash"`
		Signatures []signatureV2 `json:"signatures"`
	} `json:"dsseV002"`
}

// isOf reports whether the entry belongs to the signature by signer.
func (v entrySpecV2) isOf(s Signature, signer key) bool {
	if v.Hashed != nil {
		return v.Hashed.Hash.isOf(s.message) && v.Hashed.Signature.is(s, signer)
	}
	e := v.Envelope
	return e != nil && e.Hash.isOf(s.payload) && len(e.Signatures) == 1 && e.Signatures[0].is(s, signer)
}

// hashV2 is a hash in an entry of Rekor v2.
type hashV2 struct {
	Algorithm string `json:"algorithm"`
	Sum       []byte `json:"digest"`
}

func (h hashV2) isOf(data []byte) bool {
	known := map[string]crypto.Hash{"SHA2_256": crypto.SHA256, "SHA2_384": crypto.SHA384, "SHA2_512": crypto.SHA512}
	return isSum(h.Sum, known[h.Algorithm], data)
}

// signatureV2 is a signature in an entry of Rekor v2.
type signatureV2 struct {
	Value  []byte `json:"content"`
	Signer struct {
		Certificate rawBytes `json:"x509Certificate"`
		Key         rawBytes `json:"publicKey"`
	} `json:"verifier"`
}

func (v signatureV2) is(s Signature, signer key) bool {
	return bytes.Equal(v.Value, s.value) &&
		(bytes.Equal(v.Signer.Certificate.DER, signer.der) || bytes.Equal(v.Signer.Key.DER, signer.der))
}
