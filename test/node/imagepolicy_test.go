package node_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls/tlstest"
)

// A signer signs images as cosign does.
type signer struct{ *ecdsa.PrivateKey }

func newSigner(t *testing.T) signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return signer{key}
}

// sign puts a signature for the image called d of org/app beside it. name is what the signature calls the repository.
func (s signer) sign(n *node, d digest.Digest, name string) {
	n.t.Helper()
	const repo = "org/app"
	payload := fmt.Appendf(nil, `{"critical":{"identity":{"docker-reference":%q},"image":{"docker-manifest-digest":%q},`+
		`"type":"cosign container image signature"},"optional":null}`, name, d)
	sum := sha256.Sum256(payload)
	value, err := s.Sign(rand.Reader, sum[:], crypto.SHA256)
	if err != nil {
		n.t.Fatal(err)
	}
	claim := ocitest.NewBlob("application/vnd.dev.cosign.simplesigning.v1+json", payload)
	claim.Annotations = map[string]string{"dev.cosignproject.cosign/signature": base64.StdEncoding.EncodeToString(value)}
	n.pushImage(repo, "sha256-"+d.Encoded()+".sig", ocitest.New(ocitest.Config("{}"), claim))
}

// requires has n require a signature by s of what comes from a registry.
func (n *node) requires(s signer, host string) {
	n.t.Helper()
	n.apply(s.policyFor(n.t, host))
}

// policyFor is an object that requires a signature by s of what is in a scope.
func (s signer) policyFor(t *testing.T, scope string) string {
	t.Helper()
	der, err := x509.MarshalPKIXPublicKey(s.Public())
	if err != nil {
		t.Fatal(err)
	}
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	return policyObject(fmt.Sprintf(`{"default": [{"type": "insecureAcceptAnything"}], "transports": {"docker": {%q: [{
		"type": "sigstoreSigned", "keyPath": "/etc/pki/team.pub",
		"signedIdentity": {"type": "matchRepository"}}]}}}`, scope), key)
}

func policyObject(text, key string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: image-policy, namespace: openshift-config}\n"+
		"data: {policy.json: %q, team.pub: %q}\n", text, key)
}

func (n *node) policy(text, key string) {
	n.t.Helper()
	n.apply(policyObject(text, key))
}

func TestOnlyWhatIsSignedComesIn(t *testing.T) {
	faketime.Parallel(t)
	records := filepath.Join(t.TempDir(), "audit")
	far := start(t, appliance.Config{Data: t.TempDir()})
	near := start(t, appliance.Config{Data: t.TempDir(), AuditLog: records})
	d := far.putImage("org/app", "1", []byte("{}"), layer(1, 1000))
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	right, wrong := newSigner(t), newSigner(t)
	near.requires(right, l.host+"/org")
	bring := func() error { return importImage(t, near.a, "team/app", "live", l.host+"/org/app", d) }
	refused := func(why string) {
		t.Helper()
		err := bring()
		if err == nil || !strings.Contains(err.Error(), why) || !strings.Contains(err.Error(), l.host+"/org/app@") {
			t.Errorf("error %v, want %q, and which image", err, why)
		}
		near.want(http.StatusNotFound, http.MethodGet, "/v2/team/app/manifests/live", "", nil)
	}
	refused("A signature was required, but no signature exists")
	wrong.sign(far, d, l.host+"/org/app")
	refused("not by a key that is accepted")
	right.sign(far, d, l.host+"/org/other")
	refused("/org/other")
	right.sign(far, d, l.host+"/org/app")
	if err := bring(); err != nil {
		t.Fatal(err)
	}
	near.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/live", "", nil)

	ledger, err := os.ReadFile(records)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"result":"denied"`, `"act":"import"`,
		`"from":"` + l.host + `/org/app"`, `"signed_by":["key sha256:`,
	} {
		if !strings.Contains(string(ledger), want) {
			t.Errorf("the audit log has no %s:\n%s", want, ledger)
		}
	}
}

func TestAnUnsignedImageDoesNotKeepTheOthersOut(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	far.putImage("org/app", "a", []byte("{1}"), []byte("unsigned"))
	d := far.putImage("org/app", "b", []byte("{2}"), []byte("signed"))
	l, s := newProxy(t, far), newSigner(t)
	near.giveLogin(l.host, far.password)
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	near.requires(s, l.host)
	s.sign(far, d, l.host+"/org/app")
	q := api.ImportRequest{Source: l.host + "/org/app", Repository: "team/app"}
	q.Filter.Tags = []string{"*"}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err != nil || len(r.Images) != 1 || r.Images[0].Digest != d || len(r.Lacking) != 1 ||
		!strings.Contains(r.Lacking[0], "/org/app:a: ") {
		t.Errorf("%+v (%v)", r, err)
	}
}

func TestWhatAnIndexListsIsCoveredByItsSignature(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	image := far.pushImage("org/app", "amd64", layeredImage([]byte("{}"), layer(1, 1000)))
	index, child := far.putManifest("org/app", "1", ocitest.Index(image)).Digest, image.Digest
	l, s := newProxy(t, far), newSigner(t)
	near.giveLogin(l.host, far.password)
	near.requires(s, l.host)
	s.sign(far, index, l.host+"/org/app")
	if err := importImage(t, near.a, "team/app", "1", l.host+"/org/app", index); err != nil {
		t.Fatal(err)
	}
	path := "/v2/team/app/manifests/" + child.String()
	near.policy(`{"default": [{"type": "reject"}]}`, "")
	answer := near.want(http.StatusForbidden, http.MethodGet, path, "", nil)
	if !strings.Contains(answer, "rejected by policy") {
		t.Errorf("a client is not told why: %s", answer)
	}
	near.requires(s, l.host)
	near.want(http.StatusOK, http.MethodGet, path, "", nil)
	if err := importImage(t, near.a, "other/app", "1", l.host+"/org/app", child); err == nil {
		t.Error("by itself it comes in, too, though nobody signed it")
	}
}

func TestABrokenPolicyIsRefusedAndTold(t *testing.T) {
	faketime.Parallel(t)
	n := startWithMetrics(t, appliance.Config{})
	const broken = `{"default": [{"type": "sigstoreSigned", "keyPath": "/etc/other.pub"}]}`
	status, _, answer := n.tryApply(policyObject(broken, "x"), false)
	if status != http.StatusBadRequest || !strings.Contains(answer, "needs a key other.pub") {
		t.Errorf("apply: %d %s", status, answer)
	}
	if strings.Contains(n.status(), "imagePolicy") {
		t.Error("there is a policy")
	}
	// A cluster's object is taken as it is.
	if err := takeObject(t, n.a, policyObject(`{"default": []}`, "")); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(n.status(), "expected at least one requirement") || n.metric("skerry_trust_policy_ok") != 0 {
		t.Errorf("it is not told what is wrong: %s", n.status())
	}
	template := tlstest.Template("Signers")
	template.NotAfter = time.Now().AddDate(0, 0, 20)
	root := tlstest.SelfSigned(t, template).CertPEM
	n.policy(fmt.Sprintf(`{"default": [{"type": "sigstoreSigned", "pki": {"caRootsData": %q, "subjectEmail": "a@b.c"}}]}`,
		base64.StdEncoding.EncodeToString(root)), "")
	if !strings.Contains(n.status(), "CN=Signers") || n.metric("skerry_trust_ending_certificates") != 1 {
		t.Errorf("it is not told that a certificate ends: %s", n.status())
	}
}

func TestACacheKeepsTheLastImageThatWasSigned(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	s := newSigner(t)
	near.requires(s, l.host)
	const path = "/v2/plant/org/app/manifests/1"
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	answer := near.want(http.StatusForbidden, http.MethodGet, path, "", nil)
	if !strings.Contains(answer, "org/app:1: A signature was required") {
		t.Errorf("a client is told %s", answer)
	}
	s.sign(far, d, l.host+"/org/app")
	eventuallySlow(t, "it is looked at again", func() bool {
		status, got, _ := near.head(path)
		return status == http.StatusOK && got == d
	})
	// Its signature comes, too, for whoever verifies it, and nobody has to have signed that.
	tag := strings.Replace(d.String(), ":", "-", 1) + ".sig"
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+tag, "", nil)
	far.putImage("org/app", "1", []byte("{2}"), []byte("x"))
	eventuallySlow(t, "it is seen that the tag has moved", func() bool {
		status, got, warning := near.head(path)
		if status != http.StatusOK || got != d {
			t.Fatalf("the tag names what nobody signed: %d %s", status, got)
		}
		return warning != ""
	})
}

// Where the policy holds for pushes, an image comes in by its digest, and gets a tag when it is signed.
func TestTagsAreForWhatIsSigned(t *testing.T) {
	faketime.Parallel(t)
	n, team := start(t, appliance.Config{Data: t.TempDir()}), newSigner(t)
	config, content := []byte("{}"), layer(1, 1000)
	m := layeredImage(config, content).Payload
	d := digest.FromBytes(m)
	n.putImage("free/app", "1", config, content)
	for _, b := range [][]byte{config, content} {
		if status, answer := n.putBlob("org/app", b); status != http.StatusCreated {
			t.Fatalf("push blob: status %d: %s", status, answer)
		}
	}
	push := func(status int, reference string) string {
		t.Helper()
		return n.want(status, http.MethodPut, "/v2/org/app/manifests/"+reference, manifestType, m)
	}
	policy := team.policyFor(t, "localhost/org")
	n.apply(policy)
	push(http.StatusCreated, "before") // it was not asked for
	n.apply(strings.Replace(policy, "{policy.json:", `{pushes: "true", policy.json:`, 1))
	if answer := push(http.StatusForbidden, "1"); !strings.Contains(answer, "push it by its digest, sign it there") {
		t.Errorf("a client is told %s", answer)
	}
	push(http.StatusCreated, d.String())
	newSigner(t).sign(n, d, "localhost/org/app")
	push(http.StatusForbidden, "1")
	team.sign(n, d, "localhost/org/app")
	push(http.StatusCreated, "1")
	n.putImage("free/app", "2", config, content)
}
