package trust_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/trust"
)

func TestWhoMustHaveSigned(t *testing.T) {
	right, wrong := newSigner(t), newSigner(t)
	other := digest.FromString("another image")
	const tagged, exact = "quay.io/team/app:1", `, "signedIdentity": {"type": "matchExact"}`
	const repository = `, "signedIdentity": {"type": "matchRepository"}`
	const named = `, "signedIdentity": {"type": "exactRepository", "dockerRepository": "a.example/b"}`
	const reference = `, "signedIdentity": {"type": "exactReference", "dockerReference": "a.example/b:3"}`
	const remapped = `, "signedIdentity": {"type": "remapIdentity", "prefix": "quay.io/team", "signedPrefix": "a.example"}`
	type signatures = []trust.Signature
	by := func(s signer, named string) signatures { return signatures{s.sign(named, image)} }
	for _, c := range []struct {
		name     string
		identity string
		tag      string // that the image is asked for by
		all      signatures
		why      string // it is refused
	}{
		{"nobody", repository, "", nil, "A signature was required, but no signature exists"},
		{"the key's owner", repository, "", by(right, "quay.io/team/app"), ""},
		{"somebody else", repository, "", by(wrong, "quay.io/team/app"), "not by a key that is accepted"},
		{"both", repository, "", append(by(wrong, tagged), by(right, tagged)...), ""},
		{"another image", repository, "", signatures{right.sign("quay.io/team/app", other)}, "does not match"},
		{"another repository", repository, "", by(right, "quay.io/team/db"), `"quay.io/team/db" is not accepted`},
		{"neither", repository, "", append(by(wrong, tagged), right.sign(tagged, other)), "None of the signatures were"},
		{"by digest, with a tag", "", "", by(right, tagged), ""},
		{"the tag", "", "1", by(right, tagged), ""},
		{"another tag", "", "2", by(right, tagged), "is not accepted"},
		{"without a tag, as cosign", "", "1", by(right, "quay.io/team/app"), "matchRepository"},
		{"exactly, asked by digest", exact, "", by(right, tagged), "is not accepted"},
		{"a repository that is named", named, "1", by(right, "a.example/b:3"), ""},
		{"a reference that is named", reference, "1", by(right, "a.example/b:4"), "is not accepted"},
		{"where it is a mirror of", remapped, "1", by(right, "a.example/app:1"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := requiring(t, fmt.Sprintf(`{"type": "sigstoreSigned", "keyData": %q%s}`, encoded(right.public()), c.identity))
			v, err := p.Check(trust.Image{Repository: "quay.io/team/app", Tag: c.tag, Digest: image}, c.all, now())
			wantRefused(t, err, c.why)
			if err == nil && (len(v.By) != 1 || !strings.HasPrefix(v.By[0], "key sha256:")) {
				t.Errorf("it is not said who signed: %+v", v)
			}
		})
	}
}

func TestTheClosestScopeCounts(t *testing.T) {
	scope := func(name string) string { // who is refused is told the scope
		return fmt.Sprintf(`%q: [{"type": "reject"}]`, name)
	}
	var all []string
	for _, s := range []string{
		"", "quay.io", "quay.io/team", "quay.io/team/app", "quay.io/team/app:1", "quay.io/team/app@" + string(image),
		"*.example", "*.b.example", "a.b.example:5000", "docker.io/library/busybox",
	} {
		all = append(all, scope(s))
	}
	p := parse(t, `{"default": [{"type": "insecureAcceptAnything"}], "transports": {
		"docker-daemon": {"": [{"type": "whatever"}]}, "docker": {`+strings.Join(all, ", ")+`}}}`)
	for image, want := range map[trust.Image]string{
		{Repository: "quay.io/team/app", Tag: "1"}:                "quay.io/team/app:1",
		{Repository: "quay.io/team/app", Tag: "2"}:                "quay.io/team/app",
		{Repository: "quay.io/team/app", Digest: image}:           "quay.io/team/app@" + string(image),
		{Repository: "quay.io/team/app/more", Tag: "1"}:           "quay.io/team/app",
		{Repository: "quay.io/team/application", Tag: "1"}:        "quay.io/team",
		{Repository: "quay.io/teams/app", Tag: "1"}:               "quay.io",
		{Repository: "a.b.example:5000/x", Tag: "1"}:              "a.b.example:5000",
		{Repository: "a.b.example:5001/x", Tag: "1"}:              "*.b.example",
		{Repository: "b.example/x", Tag: "1"}:                     "*.example",
		{Repository: "example/x", Tag: "1"}:                       "",
		{Repository: "index.docker.io/library/busybox", Tag: "1"}: "docker.io/library/busybox",
	} {
		_, err := p.Check(image, nil, now())
		wantRefused(t, err, fmt.Sprintf("transports.docker[%q]", want))
	}
}

func TestAPolicyThatCannotBeReadRefuses(t *testing.T) {
	const fine = `"default": [{"type": "insecureAcceptAnything"}]`
	about := func(rules string) string {
		return `{` + fine + `, "transports": {"docker": {"quay.io/team": ` + rules + `}}}`
	}
	for _, c := range []struct {
		text, err string
		other     bool // an image of another scope comes in
	}{
		{``, "default: expected at least one requirement", false},
		{`{"default": [}`, "read policy", false},
		{`{` + fine + `, ` + fine + `}`, `"default" already set`, false},
		{`{` + fine + `, "defaults": []}`, `unknown field "defaults"`, false},
		{about(`[]`), `transports.docker["quay.io/team"]: expected at least one`, true},
		{about(`[{"type": "reject"}, {"type": "signed"}]`), `["quay.io/team"][1].type: "signed"`, true},
		{about(`[{"type": "signedBy", "keyType": "GPGKeys", "keyPath": "/k"}]`), "GPG", true},
		{about(`[{"type": "sigstoreSigned"}]`), "exactly one of keyPath", true},
		{about(`[{"type": "sigstoreSigned", "keyPath": "/etc/pki/k.pub"}]`), "no file /etc/pki/k.pub", true},
		{about(`[{"type": "sigstoreSigned", "keyData": "bm8ga2V5"}]`), "expected a public key in PEM", true},
		{about(`[{"type": "sigstoreSigned", "keydata": "bm8ga2V5", "key": ""}]`), `unknown field "key"`, true},
		{
			about(`[{"type": "sigstoreSigned", "pki": {"caRootsData": "bm8ga2V5", "subjectEmail": "a"}}]`),
			"pki.caRootsData", true,
		},
	} {
		p, err := trust.Parse([]byte(c.text), noFile)
		if err == nil || !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s\nerror %v, want %q", c.text, err, c.err)
		}
		_, err = p.Check(trust.Image{Repository: "quay.io/team/app", Tag: "1"}, nil, now())
		wantRefused(t, err, "the policy cannot be read")
		if _, err = p.Check(trust.Image{Repository: "quay.io/other", Tag: "1"}, nil, now()); (err == nil) != c.other {
			t.Errorf("%s\nan image of another scope: %v", c.text, err)
		}
	}
	for scope, want := range map[string]string{
		"busybox": "docker.io/library/busybox", "team/app": "docker.io/team/app", "docker://quay.io": "invalid",
	} {
		text := fmt.Sprintf(`{%s, "transports": {"docker": {%q: [{"type": "reject"}]}}}`, fine, scope)
		if _, err := trust.Parse([]byte(text), noFile); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("scope %s: %v, want %q", scope, err, want)
		}
	}
}

func TestCertificatesOfOnesOwn(t *testing.T) {
	root := newSigner(t).certified("", now().AddDate(1, 0, 0))
	stranger := newSigner(t).certified("", now().AddDate(1, 0, 0))
	const email = "ci@example.org"
	p := requiring(t, fmt.Sprintf(`{"type": "sigstoreSigned", "signedIdentity": {"type": "matchRepository"},
		"pki": {"caRootsData": %q, "subjectEmail": %q}}`, encoded(root.pem()), email))
	for name, c := range map[string]struct {
		by  signer
		why string
	}{
		"as it should be":   {root.certified(email, now().AddDate(0, 1, 0)), ""},
		"ended":             {root.certified(email, now().AddDate(0, 0, -1)), "expired"},
		"for somebody else": {root.certified("eve@example.org", now().AddDate(0, 1, 0)), "Required email"},
		"by somebody else":  {stranger.certified(email, now().AddDate(0, 1, 0)), "unknown authority"},
		"none":              {newSigner(t), "not a certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			signature := c.by.sign("quay.io/team/app", image)
			v, err := p.Check(trust.Image{Repository: "quay.io/team/app", Digest: image}, []trust.Signature{signature}, now())
			wantRefused(t, err, c.why)
			if err == nil && (len(v.By) != 1 || v.By[0] != email) {
				t.Errorf("signed by %v", v.By)
			}
		})
	}
	if all := p.Certificates(); len(all) != 1 || !all[0].NotAfter.Equal(root.certificate.NotAfter) {
		t.Errorf("certificates %+v", all)
	}
}

// A certificate of Fulcio's has long ended when somebody looks: the log says that it had not.
func TestTheLogSaysWhenItWasSigned(t *testing.T) {
	root, log := newSigner(t).certified("", now().AddDate(1, 0, 0)), newSigner(t)
	by := root.certified("alice@example.org", now().AddDate(0, -1, 0))
	p := requiring(t, fmt.Sprintf(`{"type": "sigstoreSigned", "signedIdentity": {"type": "matchRepository"},
		"fulcio": {"caData": %q, "oidcIssuer": "https://login.example", "subjectEmail": "alice@example.org"},
		"rekorPublicKeyData": %q}`, encoded(root.pem()), encoded(log.public())))
	entry := func(by, log signer, at int64) func(payload, value []byte) (string, string) {
		return func(payload, value []byte) (string, string) {
			body := fmt.Appendf(nil, `{"apiVersion":"0.0.1","kind":"hashedrekord","spec":{"data":{"hash":{"algorithm":"sha256",`+
				`"value":%q}},"signature":{"content":%q,"publicKey":{"content":%q}}}}`,
				digest.FromBytes(payload).Encoded(), base64.StdEncoding.EncodeToString(value), encoded(by.pem()))
			said := fmt.Sprintf(`{"body":%q,"integratedTime":%d,"logID":"c0ffee","logIndex":7}`,
				base64.StdEncoding.EncodeToString(body), at)
			return "dev.sigstore.cosign/bundle", fmt.Sprintf(`{"SignedEntryTimestamp":%q,"Payload":%s}`,
				base64.StdEncoding.EncodeToString(log.over([]byte(said))), said)
		}
	}
	then := now().AddDate(0, -2, 0).Unix()
	for name, c := range map[string]struct {
		signature trust.Signature
		why       string
	}{
		"as it should be": {by.sign("quay.io/team/app", image, entry(by, log, then)), ""},
		"in no log":       {by.sign("quay.io/team/app", image), "in no log"},
		"too late":        {by.sign("quay.io/team/app", image, entry(by, log, now().Unix())), "expired"},
		"another log":     {by.sign("quay.io/team/app", image, entry(by, newSigner(t), then)), "Rekor SET"},
		"another's entry": {by.sign("quay.io/team/app", image, entry(root, log, then)), "about another signature"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := p.Check(trust.Image{Repository: "quay.io/team/app", Digest: image}, []trust.Signature{c.signature}, now())
			wantRefused(t, err, c.why)
		})
	}
}

func TestARejectedDigestIsRejectedUnderEachTag(t *testing.T) {
	p := parse(t, fmt.Sprintf(`{"default": [{"type": "reject"}], "transports": {"docker": {"": [{"type": "reject"}],
		"r.test:5000": %[2]s, "r.test:5000/app:1": %[2]s, "r.test:5000/app@%[1]s": [{"type": "reject"}]}}}`,
		image, `[{"type": "insecureAcceptAnything"}]`))
	for _, tag := range []string{"1", "2"} {
		_, err := p.Check(trust.Image{Repository: "r.test:5000/app", Tag: tag, Digest: image}, nil, now())
		wantRefused(t, err, string(image))
	}
	if _, err := p.Check(trust.Image{Repository: "r.test:5000/other", Tag: "1", Digest: image}, nil, now()); err != nil {
		t.Errorf("in another repository: %v", err)
	}
}
