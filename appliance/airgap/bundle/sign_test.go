package bundle_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func inPEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// private returns the key after a round trip through PEM and ParseKey.
func private(t *testing.T, key crypto.Signer) crypto.Signer {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	read, err := bundle.ParseKey(inPEM("PRIVATE KEY", der))
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// trusting parses the trusted keys in the PEM texts.
func trusting(t *testing.T, texts ...[]byte) bundle.Keys {
	t.Helper()
	var all []byte
	for _, text := range texts {
		all = append(all, text...)
	}
	keys, err := bundle.ParseKeys(all)
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func public(t *testing.T, key crypto.Signer) []byte {
	t.Helper()
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	return inPEM("PUBLIC KEY", der)
}

// judge signs a list with key, and reports whether trusted accepts the list. It also checks that a changed list is
// refused.
func judge(t *testing.T, key crypto.Signer, trusted bundle.Keys) bool {
	t.Helper()
	file := filepath.Join(t.TempDir(), "have.json")
	if err := (bundle.Have{Version: 1}).Write(file, key); err != nil {
		t.Fatal(err)
	}
	_, _, err := bundle.ReadHave(file, trusted)
	if err != nil && !errors.Is(err, bundle.ErrSignature) {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(`{"version":1,"blobs":["sha256:changed"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := bundle.ReadHave(file, trusted); !errors.Is(err, bundle.ErrSignature) {
		t.Errorf("a list that was changed: %v", err)
	}
	return err == nil
}

func TestKeysOfEachKindSign(t *testing.T) {
	curve, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	primes, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []crypto.Signer{private(t, curve), private(t, edwards), private(t, primes)} {
		if !judge(t, key, trusting(t, public(t, key))) {
			t.Errorf("what %T signed is refused", key)
		}
	}
	if judge(t, curve, trusting(t, public(t, edwards), public(t, primes))) {
		t.Error("what somebody else signed is taken")
	}
}

// Trusting an authority means trusting its certificates, if they are for code signing and have not expired.
func TestAuthoritiesSayWhoMaySign(t *testing.T) {
	root, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	authority := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	certify := func(by *ecdsa.PrivateKey, until time.Time, use x509.ExtKeyUsage) []byte {
		t.Helper()
		about := &x509.Certificate{
			SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "signer"},
			NotBefore: time.Now().Add(-time.Hour), NotAfter: until, ExtKeyUsage: []x509.ExtKeyUsage{use},
		}
		der, err := x509.CreateCertificate(rand.Reader, about, authority, signer.Public(), by)
		if err != nil {
			t.Fatal(err)
		}
		return inPEM("CERTIFICATE", der)
	}
	der, err := x509.CreateCertificate(rand.Reader, authority, authority, root.Public(), root)
	if err != nil {
		t.Fatal(err)
	}
	trusted, later := trusting(t, inPEM("CERTIFICATE", der)), time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		chain []byte
		good  bool
	}{
		"good":           {certify(root, later, x509.ExtKeyUsageCodeSigning), true},
		"ended":          {certify(root, time.Now().Add(-time.Minute), x509.ExtKeyUsageCodeSigning), false},
		"of a server":    {certify(root, later, x509.ExtKeyUsageServerAuth), false},
		"by nobody":      {certify(signer, later, x509.ExtKeyUsageCodeSigning), false},
		"no certificate": {nil, false},
	} {
		var key crypto.Signer = signer
		if c.chain != nil {
			if key, err = bundle.Certify(signer, c.chain); err != nil {
				t.Fatal(err)
			}
		}
		if judge(t, key, trusted) != c.good {
			t.Errorf("%s: want it taken: %v", name, c.good)
		}
	}
	if _, err := bundle.Certify(root, certify(root, later, x509.ExtKeyUsageCodeSigning)); err == nil {
		t.Error("a key took another one's certificate")
	}
}
