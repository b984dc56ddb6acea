package imageset_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
)

// updateGraph answers with 4.20.1, 4.20.2 and 4.20.3, of which the last has no update that leads to it. The digest of a
// release is its architecture and its last number. Some channels have bad answers.
func updateGraph(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if len(q.Get("id")) != 36 || q.Get("token") != "secret" || r.Header.Get("Accept") != "application/json" {
		http.Error(w, "bad request", http.StatusBadRequest)
		return
	}
	switch q.Get("channel") {
	case "busy":
		http.Error(w, "come back later", http.StatusServiceUnavailable)
	case "page":
		_, _ = io.WriteString(w, "<html>")
	case "large":
		_, _ = io.WriteString(w, strings.Repeat(" ", 8<<20+1))
	case "tagged":
		_, _ = io.WriteString(w, `{"nodes":[{"version":"4.20.1","payload":"r.test/ocp:latest"}]}`)
	case "fast-4.20":
		_, _ = fmt.Fprintf(w, `{"nodes":[%s]}`, graphNode(q.Get("arch"), 3))
	default:
		a := q.Get("arch")
		_, _ = fmt.Fprintf(w, `{"nodes":[%s,%s,%s],"edges":[[0,1]]}`, graphNode(a, 1), graphNode(a, 2), graphNode(a, 3))
	}
}

// padding fills the digests of releases.
const padding = "0000000000000000000000000000000000000000000000000000000000000"

func graphNode(architecture string, n int) string {
	letters := map[string]string{"amd64": "ad", "arm64": "aa", "multi": "ff"}[architecture]
	return fmt.Sprintf(`{"version":"4.20.%d","payload":"r.test/ocp@sha256:%s%s%[1]d"}`, n, padding, letters)
}

// anyRelease makes each image a release with one component, and with disks for two architectures.
func anyRelease(
	ctx context.Context, image string, _ []bundle.Platform, dir string, f func(string, io.Reader) error,
) error {
	return registry{image: {
		"release-manifests/image-references": `{"spec":{"tags":[{"name":"cli","from":{"name":"r.test/part"}}]}}`,
		"release-manifests/0000_50_installer_coreos-bootimages.yaml": "data:\n  stream: |\n    " +
			`{"architectures":{"x86_64":{"images":{"kubevirt":{"digest-ref":"r.test/disk-x"}}},` +
			`"s390x":{"images":{"kubevirt":{"digest-ref":"r.test/disk-s"}}},"aarch64":{"images":{}}}}`,
	}}.files(ctx, image, nil, dir, f)
}

// releasesOf describes the images, notes and lacks that mirror.platform resolves to, or returns the error.
func releasesOf(t *testing.T, platform string, u imageset.Updates) string {
	t.Helper()
	f, err := imageset.Parse([]byte(kind + "  platform: {" + platform + "}\n"))
	if err != nil {
		t.Fatal(err)
	}
	f.Updates = u
	s, err := f.Images(t.Context(), anyRelease)
	if err != nil {
		return err.Error()
	}
	var words []string
	for _, image := range s.Images {
		for _, p := range s.Platforms[image] {
			image += "," + p.Architecture
		}
		words = append(words, image)
	}
	for _, note := range s.Notes {
		words = append(words, "note:", note)
	}
	for _, lack := range s.Lacking {
		words = append(words, "lack:", lack)
	}
	short := strings.NewReplacer("r.test/", "", "sha256:"+padding, "", "quay.io/openshift-release-dev/", "")
	return short.Replace(strings.Join(words, " "))
}

func TestReleasesOfAFile(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(updateGraph))
	defer service.Close()
	u := imageset.Updates{URL: service.URL + "/graph?token=secret", Chosen: true, HTTP: service.Client()}
	const newest, kubeVirt = "channels: [{name: stable-4.20}]", "release: r.test/r:1, kubeVirtContainer: true"
	for platform, want := range map[string]string{
		newest: "ocp:4.20.3-x86_64@ad3 part",
		newest + ", architectures: [x86_64, arm64, multi]": "ocp:4.20.3-x86_64@ad3 part ocp:4.20.3-aarch64@aa3 " +
			"ocp:4.20.3-multi@ff3",
		newest + ", platforms: [{architecture: arm64}]": "ocp:4.20.3-multi@ff3,arm64 part,arm64",
		"channels: [{name: busy}], release: r.test/r:1": "r:1 part note: mirror.platform.channels: " +
			"mirror.platform.release replaces them",
		"channels: [{name: stable-4.20, full: true, shortestPath: true}]": "ocp:4.20.1-x86_64@ad1 part lack: the update " +
			"path of stable-4.20 for amd64: no updates lead from 4.20.1 to 4.20.3: choose other versions",
		"channels: [" + exactly("stable-4.20", 1) + exactly("fast-4.20", 3) + "]": "ocp:4.20.1-x86_64@ad1 part " +
			"ocp:4.20.3-x86_64@ad3 lack: the update path of stable-4.20 to fast-4.20 for amd64: " +
			"no updates lead from 4.20.1 to 4.20.3: choose other versions",
		"channels: [" + exactly("busy", 1) + "]": "ocp-release:4.20.1-x86_64 part",
		"channels: [" + exactly("busy", 1) + exactly("busy", 2) + "]": "ocp-release:4.20.1-x86_64 part " +
			"ocp-release:4.20.2-x86_64",

		kubeVirt:                              "r:1 part disk-x",
		kubeVirt + ", architectures: [multi]": "r:1 part disk-x disk-s",
		kubeVirt + ", platforms: [{architecture: s390x}]": "r:1,s390x part,s390x disk-s",
		kubeVirt + ", architectures: [arm64]": "r:1 part lack: the image for KubeVirt: r:1 names none for aarch64: " +
			"remove mirror.platform.kubeVirtContainer",
	} {
		if got := releasesOf(t, platform, u); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", platform, got, want)
		}
	}
	for platform, want := range map[string]string{
		"architectures: [amd64], platforms: [{architecture: amd64}]": "both architectures and platforms",

		"channels: [{name: a}, {name: a}]": "a is named twice",
		"channels: [{name: busy}]":         `/graph: it returned 503 Service Unavailable: "come back later`,
		"channels: [{name: page}]":         "its response is not an update graph",
		"channels: [{name: large}]":        "its answer is over the limit of 8 MiB",
		"channels: [{name: tagged}]":       "expected an image with a digest",
	} {
		if got := releasesOf(t, platform, u); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s\ngot  %s\nwant %s", platform, got, want)
		}
	}
}

func exactly(channel string, n int) string {
	return fmt.Sprintf("{name: %s, minVersion: 4.20.%d, maxVersion: 4.20.%[2]d},", channel, n)
}

func TestExactVersionsOfSeveralChannelsLackThePathWithoutAService(t *testing.T) {
	got := releasesOf(t, "channels: ["+exactly("stable-4.20", 1)+exactly("fast-4.20", 3)+"]", imageset.Updates{})
	want := "ocp-release:4.20.1-x86_64 part ocp-release:4.20.3-x86_64 lack: the update path across the channels"
	if !strings.HasPrefix(got, want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
