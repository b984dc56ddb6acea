//go:build identities

package trust_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// trustedRoot returns the trusted_root.json of k's Sigstore instance.
func (k *keyless) trustedRoot() []byte {
	valid := object{"start": now().AddDate(-1, 0, 0)}
	return k.json(object{
		"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
		"tlogs": []any{object{
			"baseUrl": "https://log.example", "hashAlgorithm": "SHA2_256", "logId": object{"keyId": sum(k.logKeyDER())},
			"publicKey": object{"rawBytes": k.logKeyDER(), "keyDetails": "PKIX_ECDSA_P256_SHA_256", "validFor": valid},
		}},
		"certificateAuthorities": []any{object{
			"certChain": object{"certificates": []any{object{"rawBytes": k.fulcio.certificate.Raw}}}, "validFor": valid,
		}},
	})
}

func TestCosignAgreesAboutURIs(t *testing.T) {
	offline := httptest.NewServer(http.NotFoundHandler()) // as a proxy, it keeps cosign on this machine
	defer offline.Close()
	for name, c := range uriCases() {
		t.Run(name, func(t *testing.T) {
			k, dir := newWorkflow(t, c.uri, c.issuer), t.TempDir()
			for file, text := range map[string][]byte{"bundle.json": k.bundle(), "root.json": k.trustedRoot()} {
				if err := os.WriteFile(filepath.Join(dir, file), text, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			flag := "--certificate-identity"
			if c.field == "subjectURIRegexp" {
				flag += "-regexp"
			}
			cosign := exec.CommandContext(t.Context(), "cosign", "verify-blob-attestation", flag, c.value,
				"--certificate-oidc-issuer", github, "--bundle", "bundle.json", "--trusted-root", "root.json",
				"--insecure-ignore-sct", "--type", "https://sigstore.dev/cosign/sign/v1",
				"--digestAlg", "sha256", "--digest", image.Encoded())
			cosign.Dir = dir
			cosign.Env = []string{"HOME=" + dir, "HTTPS_PROXY=" + offline.URL, "HTTP_PROXY=" + offline.URL}
			out, err := cosign.CombinedOutput()
			want := "no matching CertificateIdentity"
			if c.why == "" || c.stricter {
				want = "Verified OK"
			}
			if !strings.Contains(string(out), want) {
				t.Errorf("want %q, got %v\n%s", want, err, out)
			}
		})
	}
}
