//go:build clients

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestCosignSignsByReferrer signs as cosign does by default: a bundle that
// refers to the image, and no tag.
func TestCosignSignsByReferrer(t *testing.T) {
	t.Parallel()
	b, ref := newSignedBox(t)
	b.run("cosign", "signing-config", "create", "--out", b.path("nobody.json")) // no service out there
	b.cosign("sign", "--key", b.path("cosign.key"), "--signing-config", b.path("nobody.json"), "--yes", ref)
	b.verified(ref)
	if got := b.tags("signed/app"); !slices.Equal(got, []string{"1"}) {
		t.Errorf("tags %v: the signature should have none", got)
	}
}

// TestCosignSignsByTag signs as cosign did before there were referrers.
func TestCosignSignsByTag(t *testing.T) {
	t.Parallel()
	b, ref := newSignedBox(t)
	b.cosign("sign", "--key", b.path("cosign.key"), "--new-bundle-format=false", "--use-signing-config=false",
		"--tlog-upload=false", "--yes", ref)
	b.verified(ref, "--new-bundle-format=false")
	if got := b.tags("signed/app"); len(got) != 2 || !strings.HasSuffix(got[1], ".sig") {
		t.Errorf("tags %v: want 1 and the signature's", got)
	}
}

// TestCosignBehindTheGate has no vulnerability database, so no new image gets a verdict. A pusher must still be able to
// sign one, and a puller must get the new signatures of an image that has passed.
func TestCosignBehindTheGate(t *testing.T) {
	t.Parallel()
	b, passed := newSignedBox(t)
	logInAs := func(name string) {
		secret := b.skerry("token", "create", name, "--role", "system:image-"+name, "--on", "signed")
		b.input(strings.TrimSpace(secret), "cosign", "login", b.Addr, "-u", name, "--password-stdin")
	}
	b.skerry("scanner", "create", "--database", "trivy/db:2")
	b.skerry("patch", "scanner", "cluster", "-p", `{"spec": {"gate": {"repositories": ["signed/*"], "failOn": "high"}}}`)
	b.copyIn(image(t, tinyImage), "signed/app:2")
	says(t, b.skerry("show", "signed/app:2"), "Waiting for a scan")

	logInAs("pusher")
	b.run("cosign", "signing-config", "create", "--out", b.path("nobody.json"))
	b.cosign("sign", "--key", b.path("cosign.key"), "--signing-config", b.path("nobody.json"), "--yes",
		passed, b.ref("signed/app:2"))
	b.cosign("sign", "--key", b.path("cosign.key"), "--new-bundle-format=false", "--use-signing-config=false",
		"--tlog-upload=false", "--yes", passed)

	logInAs("puller")
	b.verified(passed)
	b.cosign("verify", "--key", b.path("cosign.pub"), "--new-bundle-format=false", "--insecure-ignore-tlog", passed)
}

// newSignedBox makes a box with a key pair and an image to sign.
func newSignedBox(t *testing.T) (*box, string) {
	t.Helper()
	b, img := newBox(t), image(t, gzipImage)
	b.env = append(b.env, "COSIGN_PASSWORD=")
	b.skopeoLogin()
	b.copyIn(img, "signed/app:1")
	b.run("cosign", "generate-key-pair")
	b.input(b.Password, "cosign", "login", b.Addr, "-u", b.User, "--password-stdin")
	return b, b.ref("signed/app@" + img.manifest.String())
}

func (b *box) cosign(verb string, args ...string) string {
	b.t.Helper()
	return b.run("cosign", append([]string{verb, "--registry-cacert", b.CA}, args...)...)
}

// verified has cosign accept the signature with its key, and with no other.
func (b *box) verified(ref string, flags ...string) {
	b.t.Helper()
	flags = append(flags, "--insecure-ignore-tlog", ref)
	said := b.cosign("verify", append([]string{"--key", b.path("cosign.pub")}, flags...)...)
	_, digest, _ := strings.Cut(ref, "@")
	if !strings.Contains(said, digest) {
		b.t.Errorf("cosign verified something else than %s: %s", digest, said)
	}
	b.run("cosign", "generate-key-pair", "--output-key-prefix", "other")
	b.refuse("cosign", append([]string{"verify", "--registry-cacert", b.CA, "--key", b.path("other.pub")}, flags...)...)
}

// TestSignedBundlesLoadWhereOnlySignedImagesHaveTags carries what cosign signed, in both its ways, to a registry whose
// image policy holds for pushes, together with what nobody signed.
func TestSignedBundlesLoadWhereOnlySignedImagesHaveTags(t *testing.T) {
	t.Parallel()
	near, far := newBox(t), newBox(t)
	o := newOrigin(near) // signed by a tag
	img, other := image(t, gzipImage), image(t, tinyImage)
	near.skopeoLogin()
	near.copyIn(img, "signed/app:1")
	near.copyIn(other, "unsigned/app:1")
	near.input(near.Password, "cosign", "login", near.Addr, "-u", near.User, "--password-stdin")
	near.run("cosign", "signing-config", "create", "--out", near.path("nobody.json"))
	near.cosign("sign", "--key", near.path("cosign.key"), "--signing-config", near.path("nobody.json"), "--yes",
		near.ref("signed/app@"+img.manifest.String()))
	disk := near.path("disk")
	near.skerry("bundle", "create", disk, "signed/app:1", "unsigned/app:1", o.ref("team/app:1"), "--insecure", o.Addr)

	// What the near side has for itself may come, and have no tag here.
	policy := `{"default": [{"type": "sigstoreSigned", "keyPath": "/cosign.pub",
		"signedIdentity": {"type": "matchRepository"}}],
		"transports": {"docker": {"localhost/unsigned": [{"type": "insecureAcceptAnything"}]}}}`
	far.skerry("apply", "-f", far.write("policy.yaml", fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\n"+
		"metadata: {name: image-policy, namespace: openshift-config}\n"+
		"data: {pushes: \"true\", policy.json: %q, cosign.pub: %q}\n", policy, near.read(o.key))))
	far.env = append(far.env, "SKERRY_PASSWORD="+far.Password)
	load := []string{"bundle", "load", disk, "--server", "https://" + far.Addr, "--ca", far.absolute(far.CA)}
	far.run(far.program(), load...)
	far.hasImage(o, strings.ReplaceAll(o.Addr, ":", "-")+"/team/app:1", signature, note)
	far.skopeoLogin()
	checkLayout(t, far.copyOut("signed/app:1"), img)

	words := far.refuse(far.program(), append(load, "--to", "site")...)
	says(t, words, "No tag", "site/unsigned/app:1", "no signature exists", "repeat the load")
	far.run("crane", "manifest", far.ref("site/unsigned/app@"+other.manifest.String()))
}
