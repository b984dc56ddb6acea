package releasetest

import (
	"bytes"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/opencontainers/go-digest"
)

// A Key is a GPG key that signs releases.
type Key struct {
	Public      string // as gpg --export --armor writes it
	Fingerprint string
	Lifetime    time.Duration // of the signatures that it makes; 0 means no end
	entity      *openpgp.Entity
}

// NewKey makes a key. It is a short RSA key, because clusters know no newer kind, and a long key takes time.
func NewKey(t testing.TB) *Key {
	t.Helper()
	e, err := openpgp.NewEntity("Release", "", "release@vendor.test", &packet.Config{RSABits: 1024})
	must(t, err)
	var public bytes.Buffer
	w, err := armor.Encode(&public, openpgp.PublicKeyType, nil)
	must(t, err)
	must(t, e.Serialize(w))
	must(t, w.Close())
	return &Key{Public: public.String() + "\n", Fingerprint: fmt.Sprintf("%X", e.PrimaryKey.Fingerprint), entity: e}
}

// Sign returns a signature of the release image d. Each call returns other bytes.
func (k *Key) Sign(t testing.TB, d digest.Digest) []byte {
	t.Helper()
	return k.SignText(t, fmt.Sprintf(`{"critical":{"type":"atomic container signature","image":`+
		`{"docker-manifest-digest":%q},"identity":{"docker-reference":%q}},"optional":{"creator":"test"}}`, d, Repository))
}

// SignText returns a signed message with any text.
func (k *Key) SignText(t testing.TB, text string) []byte {
	t.Helper()
	var message bytes.Buffer
	w, err := openpgp.Sign(&message, k.entity, &openpgp.FileHints{IsBinary: true},
		&packet.Config{SigLifetimeSecs: uint32(k.Lifetime.Seconds())})
	must(t, err)
	_, err = io.WriteString(w, text)
	must(t, err)
	must(t, w.Close())
	return message.Bytes()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
