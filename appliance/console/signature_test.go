package console_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

func TestOnlyTheImagePolicyCallsASignatureVerified(t *testing.T) {
	w := newWorld(t)
	image := ocitest.NewImage("app")
	signature, tag := image.Signature("unknown key")
	w.putImage("team/app", "1", image)
	w.putImage("team/app", meta.Tag(tag), signature)
	w.grant("system:image-puller", meta.SubjectUser, "bob", "team")
	b := w.browser().signIn("bob", w.account("bob", false))

	for _, c := range []struct {
		verdict     api.PolicyVerdict
		label, text string
	}{
		{api.PolicyVerdict{}, "Signature not verified", "present, but not verified"},
		{api.PolicyVerdict{State: api.PolicyNotRequired}, "Signature not verified", "present, but not verified"},
		{api.PolicyVerdict{State: api.PolicyVerified, SignedBy: []string{"ann"}}, "Signature verified", "signed by ann"},
		{api.PolicyVerdict{State: api.PolicyRejected, Reason: "<key>"}, "Fails the image policy", "today: &lt;key&gt;"},
		{api.PolicyVerdict{State: api.PolicyUnknown, Reason: "/var/lib"}, "Signature not verified", "not checked against"},
	} {
		w.policyVerdict = c.verdict
		_, page, _ := b.get("/console/images/team/app:1")
		wantText(t, page, c.label, c.text)
		if strings.Contains(page, "/var/lib") {
			t.Error("a user sees the text of an internal error")
		}
	}

	w.grant("system:image-puller", meta.SubjectGroup, auth.GroupUnauthenticated, "team")
	w.policyVerdict = api.PolicyVerdict{State: api.PolicyRejected, Reason: "Required email ann@example.com not found"}
	_, page, _ := w.browser().get("/console/images/team/app:1")
	wantText(t, page, "Fails the image policy")
	if strings.Contains(page, "ann@example.com") {
		t.Error("a visitor without a login sees a name from the policy")
	}
}
