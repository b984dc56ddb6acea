package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// part pushes an image by its digest.
func (n *node) part(repo, content string) digest.Digest {
	n.t.Helper()
	d := digest.FromBytes(manifestOf([]byte(content)))
	n.push(repo, d.String(), []byte(content))
	return d
}

// listing pushes an index of parts. Its tag makes it differ from others.
func (n *node) listing(repo, tag string, parts ...digest.Digest) digest.Digest {
	n.t.Helper()
	const kind = "application/vnd.oci.image.index.v1+json"
	var listed []string
	for _, d := range parts {
		listed = append(listed, fmt.Sprintf(`{"mediaType":%q,"digest":%q,"size":1}`, manifestType, d))
	}
	index := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"manifests":[%s],"annotations":{"tag":%q}}`,
		kind, strings.Join(listed, ","), tag)
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, kind, index)
	return digest.FromBytes(index)
}

// signTag pushes a signature under the tag that cosign uses.
func (n *node) signTag(repo string, image digest.Digest, content string) digest.Digest {
	n.t.Helper()
	n.push(repo, string(meta.AttachedTags(image)[1]), []byte(content))
	return digest.FromBytes(manifestOf([]byte(content)))
}

// referTo pushes an artifact with a subject.
func (n *node) referTo(repo string, subject digest.Digest) digest.Digest {
	n.t.Helper()
	n.putBlob(repo, []byte("{}"))
	m := manifestOf([]byte("{}"))
	m = fmt.Appendf(m[:len(m)-1], `,"artifactType":"application/x.sbom","subject":{"mediaType":%q,"digest":%q,"size":1}}`,
		manifestType, subject)
	d := digest.FromBytes(m)
	n.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+d.String(), manifestType, m)
	return d
}

// wantManifests checks the status of a pull of each manifest.
func (n *node) wantManifests(status int, repo string, all ...digest.Digest) {
	n.t.Helper()
	for at, d := range all {
		if got, _ := n.do(http.MethodHead, "/v2/"+repo+"/manifests/"+d.String(), "", nil); got != status {
			n.t.Errorf("manifest %d of %s: status %d, want %d", at, repo, got, status)
		}
	}
}

// A deleter deletes a manifest by its digest, and returns why it was refused, or "".
type deleter func(n *node, repo string, d digest.Digest) string

// eachDeleter runs a test for each way to delete an image, on a node of its own.
func eachDeleter(t *testing.T, test func(n *node, repo string, remove func(digest.Digest) string)) {
	for name, way := range map[string]deleter{
		"registry": func(n *node, repo string, d digest.Digest) string {
			status, answer := n.do(http.MethodDelete, "/v2/"+repo+"/manifests/"+d.String(), "", nil)
			if status != http.StatusAccepted && status != http.StatusForbidden {
				n.t.Errorf("DELETE: status %d: %s", status, answer)
			}
			return answer
		},
		"command": func(n *node, repo string, d digest.Digest) string {
			q := api.ImagesRequest{Images: []string{repo + "@" + d.String()}}
			r, err := n.client().DeleteImages(n.t.Context(), q, silent)
			if err != nil {
				n.t.Fatal(err)
			}
			if len(r.Refused) > 0 {
				return r.Refused[0].Reason
			}
			return ""
		},
	} {
		faketime.Run(t, name, func(t *testing.T) {
			n, repo := newNode(t), name+"/app"
			test(n, repo, func(d digest.Digest) string { return way(n, repo, d) })
		})
	}
}

func TestNoWayDeletesAPartOfAnImage(t *testing.T) {
	t.Parallel()
	eachDeleter(t, func(n *node, repo string, remove func(digest.Digest) string) {
		plain, tagged, deep := n.part(repo, "plain"), n.part(repo, "tagged"), n.part(repo, "deep")
		n.push(repo, "5.0-amd64", []byte("tagged"))
		inner := n.listing(repo, "inner", deep)
		n.want(http.StatusAccepted, http.MethodDelete, "/v2/"+repo+"/manifests/inner", "", nil)
		attestation := n.referTo(repo, plain)
		n.listing(repo, "5.0", plain, tagged, inner, attestation)
		for d, whole := range map[digest.Digest]string{
			plain: ":5.0", tagged: ":5.0", inner: ":5.0", attestation: ":5.0", deep: "@sha256:",
		} {
			if why := remove(d); !strings.Contains(why, "it is a part of "+repo+whole) {
				n.t.Errorf("the deletion of a part of %s: %q", whole, why)
			}
		}
		n.wantManifests(http.StatusOK, repo, plain, tagged, inner, deep)
		n.want(http.StatusAccepted, http.MethodDelete, "/v2/"+repo+"/manifests/5.0-amd64", "", nil)
	})
}

func TestEveryWayTakesAlongWhatNothingElseNeeds(t *testing.T) {
	t.Parallel()
	eachDeleter(t, func(n *node, repo string, remove func(digest.Digest) string) {
		own, shared, tagged := n.part(repo, "own"), n.part(repo, "shared"), n.part(repo, "tagged")
		n.push(repo, "amd64", []byte("tagged"))
		image, other := n.listing(repo, "1", own, shared, tagged), n.listing(repo, "2", shared)
		sbom := n.referTo(repo, own)
		goes := []digest.Digest{image, own, sbom, n.signTag(repo, image, "one"), n.signTag(repo, sbom, "two")}
		stays := []digest.Digest{other, shared, tagged, n.signTag(repo, shared, "three")}
		if why := remove(image); why != "" {
			n.t.Fatal(why)
		}
		n.wantManifests(http.StatusNotFound, repo, goes...)
		n.wantManifests(http.StatusOK, repo, stays...)
		for _, d := range goes[1:] { // as clients do that delete an image piece by piece
			n.want(http.StatusAccepted, http.MethodDelete, "/v2/"+repo+"/manifests/"+d.String(), "", nil)
		}
		n.want(http.StatusNotFound, http.MethodDelete, "/v2/"+repo+"/manifests/"+image.String(), "", nil)

		q := api.UndeleteRequest{Repository: meta.RepoName(repo), Tag: "1"}
		if err := n.client().Undelete(n.t.Context(), q); err != nil {
			n.t.Fatal(err)
		}
		n.wantManifests(http.StatusOK, repo, goes...)
		n.listing(repo, string(meta.AttachedTags(own)[0]), sbom) // a list of referrers is no image
		if why := remove(sbom); why != "" {
			n.t.Errorf("an artifact cannot be deleted without its image: %s", why)
		}
		n.wantManifests(http.StatusNotFound, repo, sbom)
	})
}

func TestSignaturesOfProtectedImagesMayChange(t *testing.T) {
	t.Parallel()
	eachDeleter(t, func(n *node, repo string, remove func(digest.Digest) string) {
		rules := fmt.Appendf(nil, `[{"Repositories":%q,"Tags":"*","Except":"dev"}]`, repo)
		n.want(http.StatusOK, http.MethodPut, api.Prefix+"/tagrules", "application/json", rules)
		release, dev := n.listing(repo, "1.0"), n.listing(repo, "dev")
		n.signTag(repo, release, "first")
		second, ofDev := n.signTag(repo, release, "second"), n.signTag(repo, dev, "dev")
		elsewhere := n.signTag(repo, digest.FromString("an image of another repository"), "elsewhere")
		if remove(release) == "" || remove(second) == "" || remove(elsewhere) == "" || remove(dev) != "" {
			n.t.Error("the protected image or a signature was deleted, or the other image was not")
		}
		n.wantManifests(http.StatusOK, repo, release, second)
		n.wantManifests(http.StatusNotFound, repo, dev, ofDev)
	})
}

// A client has seen a part, and does not push it. Then the older image is deleted, before the new index arrives.
func TestAnIndexGetsBackAPartThatWentWithAnotherImage(t *testing.T) {
	t.Parallel()
	eachDeleter(t, func(n *node, repo string, remove func(digest.Digest) string) {
		same := n.part(repo, "unchanged")
		signature := n.signTag(repo, same, "signature")
		withdrawn := n.referTo(repo, same)
		remove(withdrawn)
		remove(n.listing(repo, "old", same))
		n.wantManifests(http.StatusNotFound, repo, same)
		n.listing(repo, "new", same)
		n.wantManifests(http.StatusOK, repo, same, signature)
		n.wantManifests(http.StatusNotFound, repo, withdrawn)
	})
}

func TestARepositoryGoesWithTagsOfPartsAndOfDigests(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	var parts []digest.Digest
	for i := range 20 {
		parts = append(parts, n.part("team/app", fmt.Sprint(i)))
		n.push("team/app", fmt.Sprint("platform", i), fmt.Append(nil, i))
	}
	n.listing("team/app", "all", parts...)
	n.push("team/app", string(meta.AttachedTags(n.part("team/app", "mirrored"))[0]), []byte("mirrored"))
	r, err := n.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app"}}, silent)
	if err != nil || len(r.Refused) > 0 || r.Manifests != 22 {
		t.Errorf("deleted %s, %v; want 22 manifests", editSummary(r), err)
	}
}

func TestAPartInUseOutlivesItsImage(t *testing.T) {
	faketime.Parallel(t)
	runs := digest.FromBytes(manifestOf([]byte("runs")))
	audit := filepath.Join(t.TempDir(), "audit.log")
	url := fakeKubernetes(t, "team/app@"+runs.String())
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, url), AuditLog: audit})
	rests := n.part("team/app", "rests")
	image := n.listing("team/app", "1", n.part("team/app", "runs"), rests)
	succeeds(t, "the first read of the cluster", func() error {
		_, err := n.client().DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"team/app"}, DryRun: true}, silent)
		return err
	})
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+image.String(), "", nil)
	n.wantManifests(http.StatusOK, "team/app", runs)
	n.wantManifests(http.StatusNotFound, "team/app", rests)
	if text, err := os.ReadFile(audit); err != nil || strings.Count(string(text), `"act":"delete","who":"admin"`) != 2 {
		t.Errorf("want records of the image and of its part (%v):\n%s", err, text)
	}
}

func TestPartsStayWhileTheirUseIsUnknown(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, unreachableURL(t))})
	part := n.part("team/app", "perhaps it runs")
	image := n.listing("team/app", "1", part)
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+image.String(), "", nil)
	n.wantManifests(http.StatusOK, "team/app", part)
}

func TestRetentionKeepsTheTagThatWasPushedLast(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for _, push := range []string{"build-1 one", "build-11 one", "build-2 two", "build-1 one", "release two"} {
		tag, content, _ := strings.Cut(push, " ")
		n.push("team/app", tag, []byte(content))
	}
	n.apply(retentionHead + `  - {repositories: ["*"], tags: ["build-*"], keep: {mostRecentlyPushedCount: 1}}`)
	if got := fmt.Sprint(retentionTags(n.retain(false), false)); got != "[team/app:build-1 team/app:build-2]" {
		t.Errorf("%s stay, want the last push and the newest image", got)
	}
}

// The answers of a registry with hidden images must equal those of one without them.
func TestDeletionsShowNothingOfHiddenRepositories(t *testing.T) {
	faketime.Parallel(t)
	answers := func(hidden bool) (all string) {
		n := start(t, appliance.Config{Data: t.TempDir()})
		n.push("team/app", "1", []byte("a layer"))
		if hidden {
			n.push("secret/app", "1", []byte("a layer"))
			n.push("open/a/secret", "1", []byte("another"))
			n.push("secret/old", "1", []byte("deleted"))
			n.want(http.StatusAccepted, http.MethodDelete, "/v2/secret/old/manifests/1", "", nil)
		}
		password := n.robot("ci", "registry-editor on team", "registry-editor on open/a")
		ci := &api.Client{HTTP: http.DefaultClient, Base: n.url, User: "ci", Password: password}
		q := api.ImagesRequest{DryRun: true, Images: []string{
			"team/app", "open/a", "secret", "secret/app:1", "secret/old", "secret/old:1", "secret/*", "s*:1",
		}}
		deleted, err := ci.DeleteImages(t.Context(), q, silent)
		restored, err2 := ci.UndeleteImages(t.Context(), q, silent)
		if err != nil || err2 != nil || deleted.FreedBytes == 0 {
			t.Fatalf("%+v: %v, %v", deleted, err, err2)
		}
		return fmt.Sprint(deleted.FreedBytes, deleted.Refused, restored.Refused)
	}
	if with, without := answers(true), answers(false); with != without {
		t.Errorf("with hidden images:\n%s\nwithout:\n%s", with, without)
	}
}
