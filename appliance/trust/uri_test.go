package trust_test

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/trust"
)

const (
	github   = "https://token.actions.githubusercontent.com"
	workflow = "https://github.com/example/app/.github/workflows/release.yml@refs/tags/v1"
	pipeline = "https://gitlab.com/example/web//.gitlab-ci.yml@refs/heads/main"
)

// A uriCase is a rule for signers from GitHub's issuer, and a certificate.
type uriCase struct {
	field, value string
	uri, issuer  string
	why          string // of the rejection, or ""
	stricter     bool   // cosign accepts what the policy rejects
}

func uriCases() map[string]uriCase {
	const exact, pattern, wrong = "subjectURI", "subjectURIRegexp", "Required URI"
	const organization = `^https://github\.com/example/.+$`
	return map[string]uriCase{
		"exact":                   {exact, workflow, workflow, github, "", false},
		"two slashes":             {exact, pipeline, pipeline, github, "", false},
		"an escaped character":    {exact, workflow + "%C3%A4", workflow + "%C3%A4", github, "", false},
		"a longer tag":            {exact, workflow, workflow + "0", github, wrong, false},
		"another letter case":     {exact, workflow, strings.Replace(workflow, "app", "App", 1), github, wrong, false},
		"exact, another issuer":   {exact, workflow, workflow, github + "/", "OIDC issuer", false},
		"a pattern":               {pattern, organization, workflow, github, "", false},
		"pattern, another issuer": {pattern, organization, workflow, "https://gitlab.com", "OIDC issuer", false},
		"another organization":    {pattern, organization, "https://github.com/example2/app", github, wrong, false},
		"a match in a branch":     {pattern, organization, pipeline + "/" + workflow, github, wrong, false},
		"the longer alternative":  {pattern, "^https|" + workflow + "$", workflow, github, "", false},
		"an open end":             {pattern, "^" + workflow + "|none$", workflow + "0", github, wrong, true},
		"an open start":           {pattern, "^none|v1$", workflow, github, wrong, true},
		"a URI as an address":     {"subjectEmail", workflow, workflow, github, "needs subjectURI", true},
	}
}

// newWorkflow is newKeyless with a certificate as Fulcio issues it to a CI job.
func newWorkflow(t *testing.T, uri, issuer string) *keyless {
	t.Helper()
	k := newKeyless(t)
	u, err := url.Parse(uri)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		NotBefore: k.at.Add(-time.Minute), NotAfter: k.at.Add(time.Minute), URIs: []*url.URL{u},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning},
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 57264, 1, 8}, Value: k.bytes(issuer)}},
	}, k.fulcio.certificate, k.by.key.Public(), k.fulcio.key)
	if err == nil {
		k.by.certificate, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func (k *keyless) logKeyDER() []byte {
	block, _ := pem.Decode([]byte(k.logKey))
	return block.Bytes
}

// bundle returns a signature of the image in Rekor v1, with all fields that cosign requires.
func (k *keyless) bundle() []byte {
	payload, _, value := k.statement()
	envelope := envelopeOf(payload, value)
	hash := func(b []byte) object { return object{"algorithm": "sha256", "value": hex.EncodeToString(sum(b))} }
	body := k.json(object{"apiVersion": "0.0.1", "kind": "dsse", "spec": object{
		"payloadHash": hash(payload), "envelopeHash": hash(k.json(envelope)),
		"signatures": []any{object{"signature": value, "verifier": []byte(k.by.pem())}},
	}})
	id := sum(k.logKeyDER())
	promise := k.json(object{"body": body, "integratedTime": k.at.Unix(), "logID": hex.EncodeToString(id), "logIndex": 7})
	return k.json(object{
		"mediaType": "application/vnd.dev.sigstore.bundle+json;version=0.1", "dsseEnvelope": envelope,
		"verificationMaterial": object{
			"x509CertificateChain": object{"certificates": []any{object{"rawBytes": k.by.certificate.Raw}}},
			"tlogEntries": []any{object{
				"logIndex": "7", "logId": object{"keyId": id}, "kindVersion": object{"kind": "dsse", "version": "0.0.1"},
				"integratedTime": fmt.Sprint(k.at.Unix()), "canonicalizedBody": body,
				"inclusionPromise": object{"signedEntryTimestamp": k.log.over(promise)},
			}},
		},
	})
}

// judge returns the verdict of a requirement about the bundle, or the mistake in the requirement.
func (k *keyless) judge(requirement string) (trust.Verdict, error) {
	p, err := trust.Parse([]byte(`{"default": [`+requirement+`]}`), func(name string) ([]byte, error) {
		return []byte(map[string]string{"fulcio.pem": k.fulcio.pem(), "rekor.pub": k.logKey}[name]), nil
	})
	if err != nil {
		return trust.Verdict{}, err
	}
	return p.Check(trust.Image{Repository: "quay.io/team/app", Digest: image}, k.read(k.bundle()), now())
}

func fulcioWith(fields string) string {
	return `{"type": "sigstoreSigned", "rekorPublicKeyPath": "rekor.pub", "signedIdentity": {"type": "matchRepository"},
		"fulcio": {"caPath": "fulcio.pem", ` + fields + `}}`
}

func TestAWorkflowNeedsItsEntireURIAndItsIssuer(t *testing.T) {
	for name, c := range uriCases() {
		t.Run(name, func(t *testing.T) {
			k := newWorkflow(t, c.uri, c.issuer)
			requirement := fulcioWith(fmt.Sprintf(`"oidcIssuer": %q, %q: %q`, github, c.field, c.value))
			verdict, err := k.judge(requirement)
			wantRefused(t, err, c.why)
			if c.why != "" {
				return
			}
			if !strings.Contains(fmt.Sprint(verdict), c.uri) {
				t.Errorf("the verdict %v does not name the signer", verdict)
			}
			k.fulcio = newKeyless(t).fulcio
			_, err = k.judge(requirement)
			wantRefused(t, err, "unknown authority")
		})
	}
}

func TestMistakesInARuleForURIs(t *testing.T) {
	const issuer = `"oidcIssuer": "https://ci.example"`
	for _, c := range []struct{ fields, want string }{
		{`"subjectURI": "https://a"`, "oidcIssuer: missing"},
		{issuer, "exactly one of"},
		{issuer + `, "subjectURI": "https://a", "subjectEmail": "a@b"`, "exactly one of"},
		{issuer + `, "subjectURI": "https://a/*"`, "use subjectURIRegexp"},
		{issuer + `, "subjectURI": "github.com/a"`, "with a scheme"},
		{issuer + `, "subjectUri": "https://a"`, "letter case"},
		{issuer + `, "subjectURIRegexp": "^https://a"`, "end it with $"},
		{issuer + `, "subjectURIRegexp": "https://a$"`, "start it with ^"},
		{issuer + `, "subjectURIRegexp": "^a)|(b$"`, "error parsing regexp"},
	} {
		if _, err := newKeyless(t).judge(fulcioWith(c.fields)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.fields, err, c.want)
		}
	}
}

func TestTheManualsRulesForWorkflows(t *testing.T) {
	page, err := os.ReadFile("../doc/signatures.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(string(page), "```json\n")[1:]
	for n, c := range []struct{ uri, issuer string }{{workflow, github}, {pipeline, "https://gitlab.com"}} {
		requirement, _, _ := strings.Cut(blocks[n], "```")
		_, err := newWorkflow(t, c.uri, c.issuer).judge(requirement)
		wantRefused(t, err, "")
		_, err = newWorkflow(t, c.uri+"-test", c.issuer).judge(requirement)
		wantRefused(t, err, "Required URI")
	}
}
