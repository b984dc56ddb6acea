package ready_test

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

const runsAll = "What the cluster runs 4/4"

func to(versions ...string) api.ReadyRequest { return api.ReadyRequest{Versions: versions} }

func channels(all ...api.NeededChannel) api.ReadyRequest {
	return api.ReadyRequest{Releases: api.NeededReleases{Channels: all}}
}

func TestHiddenImagesAreAbsent(t *testing.T) {
	w := newWorld(t)
	secret := releasetest.NewImage(t, "amd64", nil, nil)
	viewer := api.Viewer{MayPull: func(_ context.Context, r meta.RepoName) (bool, error) { return r != "vault/app", nil }}
	q := api.ReadyRequest{Locate: true}
	byDigest := "vault/app@" + secret.Digest.String()
	for _, name := range []string{"vault/app:1", "vault/app:*", "q.io/vault/app:1", byDigest} {
		q.Images = append(q.Images, api.NeededImage{Name: name}, api.NeededImage{Name: name, Platforms: []string{"s390x"}})
	}
	absent, err := w.Ready(t.Context(), viewer, q)
	w.must(err)
	w.push("vault/app", "1", secret)
	if hidden, err := w.Ready(t.Context(), viewer, q); err != nil || !reflect.DeepEqual(hidden, absent) {
		t.Errorf("hidden: %+v, %v\nabsent: %+v", hidden, err, absent)
	}
	if seen, err := w.Ready(t.Context(), api.Viewer{}, q); err != nil || seen.Parts[0].Here != 4 {
		t.Errorf("a viewer of all repositories gets %+v, %v", seen, err)
	}
	for _, q := range []api.ReadyRequest{{}, to("4.20.3"), {Releases: api.NeededReleases{Graph: true}}} {
		if _, err := w.Ready(t.Context(), viewer, q); !errors.Is(err, api.ErrForbidden) {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

func TestAPortThatNodeConfigMissesIsNamed(t *testing.T) {
	w := newWorld(t)
	w.Places = func(host string, repo meta.RepoName) []meta.RepoName {
		return []meta.RepoName{meta.RepoName(remote.Place(host)) + "/" + repo}
	}
	w.push("nexus-1234/app", "1", releasetest.NewImage(t, "amd64", nil, nil))
	w.push("nexus-8082/app", "1", releasetest.NewImage(t, "amd64", nil, nil))
	for name, notes := range map[string]int{"nexus:1234/app:1": 1, "nexus:8082/app:1": 0} {
		got, err := w.Ready(t.Context(), api.Viewer{}, api.ReadyRequest{Images: []api.NeededImage{{Name: name}}})
		if err != nil || len(got.Notes) != notes {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestVersionWithoutACluster(t *testing.T) {
	w := newWorld(t)
	const off = "problem the update service is off, because of updategraph/cluster"
	w.want(to("4.20.3"), "Release 4.20.3 0/1", "missing release 4.20.3 [stable-4.20 4.20.3..4.20.3]", off)
	w.publish("4.20.3")
	w.want(to("4.20.3"), "Release 4.20.3 4/4", "Signatures 1/1", off)
	w.turnOn("stable-4.20 4.20.1")
	w.want(to("4.20.3"), "Release 4.20.3 4/4", "Signatures 1/1", "missing graphData with 4.20.3")
}

func TestPathOfACluster(t *testing.T) {
	w := newWorld(t)
	w.turnOn("stable-4.19 4.18.5 4.19.9", "stable-4.20 4.19.9 4.19.17 4.20.3")
	old, now := releasetest.New(t, releasetest.Spec{Version: "4.18.5"}), w.publish("4.19.9", "4.18.5")
	w.runs(now, "stable-4.20")
	w.want(api.ReadyRequest{}, runsAll)
	w.want(to("4.19.1"), runsAll, "problem the cluster runs 4.19.9 already, and no update leads back to 4.19.1")
	const fetch = " [stable-4.20 4.19.9..4.20.3]"
	w.want(to("4.20.3"), runsAll, "Release 4.20.3 0/1", "missing release 4.20.3"+fetch)
	w.publish("4.20.3", "4.19.17")
	w.want(to("4.20.3"), runsAll, "Release 4.20.3 4/4", "Release between 4.19.9 and 4.20.3 0/1", "Signatures 1/1",
		"missing release between 4.19.9 and 4.20.3"+fetch)
	w.publish("4.19.17", "4.19.9")
	w.want(to("4.20.3", "4.20.3"), "path 4.19.9 4.19.17 4.20.3", runsAll, "Release 4.19.17 4/4", "Release 4.20.3 4/4",
		"Signatures 2/2")

	w.runs(old, "stable-4.19") // its own release is absent, and the path needs two channels
	w.want(to("4.20.3"), "path 4.18.5 4.19.9 4.19.17 4.20.3", "What the cluster runs 0/1", "Release 4.19.9 4/4",
		"Release 4.19.17 4/4", "Release 4.20.3 4/4", "Signatures 3/3", "missing image "+home+" [stable-4.19 4.18.5..4.18.5]",
		"problem the cluster's channel stable-4.19 does not have 4.20.3")
}

// The mirrors of the cluster must lead to the place where the images are.
func TestReleaseUnderTheNamesOfOCMirror(t *testing.T) {
	w := newWorld(t)
	r := releasetest.New(t, releasetest.Spec{Version: "4.20.1"})
	w.push("openshift/release-images", "4.20.1-x86_64", r.Image)
	w.push("openshift/release-images", "", releasetest.Of(payload.Signature(r.Descriptor, w.key.Sign(t, r.Digest))))
	for _, c := range r.Components {
		w.push("openshift/release", "", c)
	}
	w.want(channels(api.NeededChannel{Name: "stable-4.20", MinVersion: "4.20.1", MaxVersion: "4.20.1"}),
		"Release 4.20.1 4/4", "Signatures 1/1")

	w.turnOn("stable-4.20 4.20.1 4.20.2")
	w.runs(r, "stable-4.20")
	w.setup.MirrorSets = append(w.setup.MirrorSets, mirrorSet(home, here+"/openshift/release-images"),
		mirrorSet(componentRepo, here+"/openshift/release"))
	w.want(api.ReadyRequest{}, runsAll)
	w.publish("4.20.2", "4.20.1") // under the names of the vendor, to which these mirrors do not lead
	w.want(to("4.20.2"), "path 4.20.1 4.20.2", runsAll, "Release 4.20.2 4/4", "Signatures 1/1",
		"problem imagedigestmirrorset/release hides this registry for "+componentRepo,
		"problem imagedigestmirrorset/release-images hides this registry for "+home)
}

func TestARuleForTagsHidesARuleForDigests(t *testing.T) {
	w := newWorld(t)
	w.turnOn("stable-4.20 4.20.1")
	w.runs(w.publish("4.20.1"), "stable-4.20")
	w.setup.MirrorSets = append(w.setup.MirrorSets, []byte(`{"kind": "ImageTagMirrorSet", "metadata": {"name": "old"},
		"spec": {"imageTagMirrors": [{"source": "`+home+`", "mirrors": ["old.test/release"]}]}}`))
	w.want(api.ReadyRequest{}, runsAll, "problem imagetagmirrorset/old hides this registry for "+home)
}

func TestImagesOfACluster(t *testing.T) {
	w := newWorld(t)
	w.turnOn("stable-4.20 4.20.1")
	w.runs(w.publish("4.20.1"), "stable-4.20")
	app := w.push("quay.io/team/app", "1", releasetest.NewImage(t, "amd64", nil, nil))
	use := func(images ...string) {
		w.uses = nil
		for _, image := range images {
			w.uses = append(w.uses, usage.Use{Image: image, By: []string{"pod a/b"}})
		}
	}
	use("quay.io/team/app@"+app.Digest.String(), here+"/quay.io/team/app:1", "other.ns.svc:5000/a/b:1", "No name")
	w.want(api.ReadyRequest{}, "What the cluster runs 6/6")

	w.setup.SignedScopes = []string{"quay.io/team", "quay.io/openshift"}
	w.want(api.ReadyRequest{}, "What the cluster runs 6/6", "Signatures 0/1", "missing signature quay.io/team/app")
	w.push("quay.io/team/app", trust.Tag(app.Digest), releasetest.NewImage(t, "amd64", nil, map[string]string{"a": ""}))
	w.want(api.ReadyRequest{}, "What the cluster runs 6/6", "Signatures 1/1")

	w.setup.SignedScopes = nil
	use("quay.io/team/app:1") // an ImageDigestMirrorSet serves no tags
	w.want(api.ReadyRequest{}, "What the cluster runs 5/5",
		"problem no mirror of the cluster leads to this registry for quay.io/team/app")
}

func TestChannelsOfAFile(t *testing.T) {
	w := newWorld(t)
	w.publish("4.20.1")
	w.publish("4.20.3", "4.20.1")
	const name, first, last = "stable-4.20", "Release 4.20.1 4/4", "Release 4.20.3 4/4"
	all := api.NeededChannel{Name: name, MinVersion: "4.20.1"}
	w.want(channels(all), first, "Signatures 1/1", "missing graphData openshift/graph-data:latest")

	w.pushData("stable-4.19 4.19.9", name+" 4.19.9 4.20.1 4.20.2 4.20.3")
	w.want(channels(all), first, "Release 4.20.2 0/1", last, "Signatures 2/2",
		"missing release 4.20.2 [stable-4.20 4.20.1..]")
	w.want(channels(api.NeededChannel{Name: name}), last, "Signatures 1/1")
	path := api.NeededChannel{Name: name, MinVersion: "4.20.1", ShortestPath: true}
	w.want(channels(path), "path 4.20.1 4.20.3", first, last, "Signatures 2/2")
	w.want(channels(api.NeededChannel{Name: "stable-4.21"}), "missing graphData with stable-4.21")

	w.publish("4.19.9")
	w.want(channels(api.NeededChannel{Name: "stable-4.19"}, api.NeededChannel{Name: name}),
		"Release 4.19.9 4/4", last, "Release between 4.19.9 and 4.20.3 0/1", "Signatures 2/2",
		"missing release between 4.19.9 and 4.20.3 [stable-4.19 ..] [stable-4.20 ..]")

	w.want(api.ReadyRequest{Releases: api.NeededReleases{Release: home + ":4.20.3-x86_64"}}, last, "Signatures 1/1")
	w.want(api.ReadyRequest{Releases: api.NeededReleases{Architectures: []string{"arm64"}, Channels: []api.NeededChannel{
		{Name: name},
	}}}, "Release 4.20.3 (arm64) 0/1", "missing release 4.20.3 (arm64) [stable-4.20 ..]")
}

func TestExactVersionsOfTwoChannelsNeedAPath(t *testing.T) {
	w := newWorld(t)
	w.pushData("eus-4.18 4.18.1 4.18.6", "stable-4.19 4.18.6 4.19.6", "eus-4.20 4.19.6 4.20.1")
	w.publish("4.18.1")
	w.publish("4.18.6", "4.18.1")
	w.publish("4.20.1", "4.19.6")
	file := channels(api.NeededChannel{Name: "eus-4.18", MinVersion: "4.18.1", MaxVersion: "4.18.1"},
		api.NeededChannel{Name: "eus-4.20", MinVersion: "4.20.1", MaxVersion: "4.20.1"})
	w.want(file, "Release 4.18.1 4/4", "Release 4.20.1 4/4", "Release between 4.18.1 and 4.20.1 0/1", "Signatures 2/2",
		"missing release between 4.18.1 and 4.20.1 [eus-4.18 4.18.1..4.18.1] [eus-4.20 4.20.1..4.20.1]")
	w.publish("4.19.6", "4.18.6")
	w.want(file, "path 4.18.1 4.18.6 4.19.6 4.20.1", "Release 4.18.1 4/4", "Release 4.20.1 4/4", "Release 4.18.6 4/4",
		"Release 4.19.6 4/4", "Signatures 4/4")
}
