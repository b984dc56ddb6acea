package imagepolicy_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

func TestAVerdictFollowsTheKeysAndTheSignatures(t *testing.T) {
	inWorld(t, func(w *world) {
		old, next := newSigner(w.T), newSigner(w.T)
		image := w.push("prod/app", "1", ocitest.NewImage("app"))
		w.sign(old, "prod/app", image, "localhost/prod/app")
		w.wantVerdict("prod/app", "1", image, "", "")

		w.setPolicy(true, acceptAll, "localhost/prod", old.required())
		w.wantVerdict("prod/app", "1", image, api.PolicyVerified, "key sha256:")
		w.setPolicy(true, acceptAll, "localhost/prod", next.required())
		w.wantVerdict("prod/app", "1", image, api.PolicyRejected, "not by a key that is accepted")
		w.setPolicy(true, acceptAll, "registry.example/prod", next.required())
		w.wantVerdict("prod/app", "1", image, api.PolicyRejected, "not by a key that is accepted")
		w.setPolicy(true, acceptAll, "localhost/test", next.required())
		w.wantVerdict("prod/app", "1", image, api.PolicyNotRequired, "")
		w.setPolicy(false, rejectAll)
		w.wantVerdict("prod/app", "1", image, api.PolicyNotRequired, "")

		w.setPolicy(true, old.required())
		w.diskFails.Store(true)
		w.wantVerdict("prod/app", "1", image, api.PolicyUnknown, "the disk fails")
		must(w.T, w.store.DeleteTag(w.Context(), "prod/app", signatureTag(image), "ann"))
		w.wantVerdict("prod/app", "1", image, api.PolicyRejected, "no signature exists")
	})
}

func TestAVerdictFollowsAKeylessIdentity(t *testing.T) {
	inWorld(t, func(w *world) {
		ann := newKeylessSigner(w.T, "ann@example.org")
		image := w.push("prod/app", "1", ocitest.NewImage("app"))
		w.sign(ann, "prod/app", image, "localhost/prod/app")
		w.pass(48 * time.Hour) // the certificate has expired

		w.setPolicy(true, ann.requiredOf("ann@example.org"))
		w.wantVerdict("prod/app", "1", image, api.PolicyVerified, "ann@example.org")
		w.setPolicy(true, ann.requiredOf("bob@example.org"))
		w.wantVerdict("prod/app", "1", image, api.PolicyRejected, "ann@example.org")
	})
}

func TestAnImageIsJudgedByTheWayThatItCameIn(t *testing.T) {
	loader := meta.Provenance{By: "ann", Way: meta.WayBundle, Made: time.Unix(1e9, 0)}.String()
	for _, c := range []struct {
		way, actor string
		repo       meta.RepoName
		name       string // in the policy
	}{
		{"cache", meta.ActorImport, "cache/org/app", "quay.example/org/app"},
		{"import", "ann: " + meta.ActorImport, "team/app", "vendor.example/app"},
		{"bundle", loader, "vendor.example/app", "vendor.example/app"},
		{"bundle with a prefix", loader, "mirror/vendor.example/app", "vendor.example/app"},
		{"bundle of a host without a dot", loader, "nexus-8082/app", "nexus:8082/app"},
		{"bundle of own images", loader, "own/app", "localhost/own/app"},
		{"rollout", meta.ActorRollout, "team/app", "centre.example/team/app"},
	} {
		t.Run(c.way, func(t *testing.T) {
			inWorld(t, func(w *world) {
				s := newSigner(w.T)
				images := map[meta.Tag]ocitest.Image{"image": ocitest.NewImage("a"), "index": ocitest.NewIndex("b")}
				for tag, image := range images {
					w.importAs(c.actor, c.repo, tag, image)
					w.setPolicy(false, acceptAll, c.name, s.required())
					w.wantVerdict(c.repo, tag, image, api.PolicyRejected, "no signature exists")

					w.sign(s, c.repo, image, c.name)
					w.setPolicy(true, rejectAll, c.name, s.required()) // the default is not for the target
					w.wantVerdict(c.repo, tag, image, api.PolicyVerified, "key")
				}
			})
		})
	}
}

func TestAnImportAlsoMeetsTheScopeOfItsTarget(t *testing.T) {
	inWorld(t, func(w *world) {
		index := ocitest.NewIndex("app")
		w.importAs("ann: import", "prod/app", "1", index)
		w.importAs("ann: import", "prod/app", "", index.Entries[0])
		w.setPolicy(true, acceptAll, "localhost/prod", rejectAll)
		w.wantVerdict("prod/app", "1", index, api.PolicyRejected, "rejected by policy")
		w.setPolicy(false, acceptAll, "localhost/prod", rejectAll)
		w.wantVerdict("prod/app", "1", index, api.PolicyNotRequired, "")
		w.setPolicy(false, acceptAll, "vendor.example", rejectAll)
		w.wantVerdict("prod/app", "1", index, api.PolicyRejected, "rejected by policy")
	})
}

func TestASignatureThatOnlyTheOriginHasIsUnknown(t *testing.T) {
	inWorld(t, func(w *world) {
		s, image := newSigner(w.T), ocitest.NewImage("app")
		w.setPolicy(false, s.required())
		w.importAs(meta.ActorImport, "cache/app", "1", image)
		w.importAs(meta.ActorImport, "cache/app", signatureTag(image), s.sign("quay.example/app", image.Digest))
		w.wantVerdict("cache/app", "1", image, api.PolicyUnknown, "only the upstream has the blob")

		w.importAs(meta.ActorImport, "project/stream", "1", image)
		w.wantVerdict("project/stream", "1", image, api.PolicyUnknown, "only its origin")
	})
}

func TestTheSignatureOfAnIndexCoversItsPlatformsButNotTheirTags(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newSigner(w.T)
		w.setPolicy(true, s.required())
		index := w.push("prod/app", "1", ocitest.NewIndex("app"))
		platform := w.push("prod/app", "amd64", index.Entries[0])
		w.wantVerdict("prod/app", "", platform, api.PolicyRejected, "no signature exists")

		w.sign(s, "prod/app", index, "localhost/prod/app")
		w.wantVerdict("prod/app", "", platform, api.PolicyVerified, "key")
		w.wantVerdict("prod/app", "amd64", platform, api.PolicyRejected, "no signature exists")

		w.setPolicy(true, s.required(), "localhost/prod/app@"+platform.Digest.String(), rejectAll)
		w.wantVerdict("prod/app", "", platform, api.PolicyRejected, "rejected by policy")
	})
}

func TestOnlyRealAttachmentsNeedNoSignature(t *testing.T) {
	inWorld(t, func(w *world) {
		s, image := newSigner(w.T), ocitest.NewImage("app")
		w.setPolicy(true, s.required())
		listTag := meta.AttachedTags(image.Digest)[0]
		for _, c := range []struct {
			tag      meta.Tag
			manifest ocitest.Image
			state    string
		}{
			{signatureTag(image), s.sign("localhost/prod/app", image.Digest), api.PolicyNotRequired},
			{listTag, ocitest.Index(image.SignatureBundle("a")), api.PolicyNotRequired},
			{signatureTag(image), ocitest.NewImage("runs", []byte("layer")), api.PolicyRejected},
			{listTag, ocitest.Index(ocitest.NewImage("runs").On("amd64")), api.PolicyRejected},
		} {
			w.wantVerdict("prod/app", c.tag, w.push("prod/app", c.tag, c.manifest), c.state, "")
		}
	})
}
