//go:build years

package years_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// This is the only life with a visit: the operator reacts to the warning in the last 100 days.
func TestTenYearCA(t *testing.T) {
	const reason = "CAFileExpires"
	w := newWorld(t)
	n := w.newNode("old", 128)
	end := w.began.Add(10 * year)
	writeCA(t, filepath.Join(n.Options.Data, "tls"), end)
	w.switchOn(n)
	c := n.newClient()
	image := c.push(n, app, "first")
	visited := false
	for range w.days() {
		w.until(10)
		c.pull(n, app, "first", image)
		left := end.Sub(w.now())
		if left > year || visited {
			n.checkStatus()
			continue
		}
		warned := slices.ContainsFunc(n.checkStatus(reason), func(p problem) bool {
			return p.Reason == reason && strings.Contains(p.Text, "skerry trust")
		})
		if !warned && left < year-day {
			w.fail("warning about the CA", fmt.Errorf("no %s, and %d days are left", reason, left/day))
		}
		if visited = warned && left < 100*day; visited {
			c.trust(n)
			n.run("key rotate ca --finish")
		}
	}
}

// writeCA creates a CA as version 1.3 did.
func writeCA(t *testing.T, dir string, end time.Time) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	must(t, err)
	id := sha256.Sum256(public)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: fmt.Sprintf("Skerry CA %x", id[:4])}, SubjectKeyId: id[:20],
		NotBefore: time.Unix(0, 0), NotAfter: end, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	must(t, os.MkdirAll(dir, 0o700))
	for name, block := range map[string]*pem.Block{
		"ca.key": {Type: "PRIVATE KEY", Bytes: private},
		"ca.crt": {Type: "CERTIFICATE", Bytes: cert},
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(block), 0o600))
	}
}
