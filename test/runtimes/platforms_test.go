//go:build runtimes

package runtimes

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A platformRow has the machines of one --platform, and the indexes that they pull.
type platformRow struct {
	platform string
	asks     []string // the platforms for which their runtimes may ask
	indexes  []string // for [machine.indexFor]
}

func platformRows() []platformRow {
	return []platformRow{
		{"arm/v7", []string{"arm/v7"}, []string{
			"arm arm64", "arm/v5 arm/v6", "arm arm/v6", "arm arm/v7", "arm/v6 arm/v7 arm/v8", "armhf arm/v6",
			"nested arm/v5 arm/v6",
		}},
		{"arm/v6", []string{"arm/v6"}, []string{"arm arm/v7", "arm arm/v5", "arm/v7"}},
		{"arm/v8", []string{"arm/v8", "arm/v7"}, []string{"arm/v6 arm/v7 arm/v8"}},
		{"arm", []string{"arm"}, []string{"arm/v6 arm/v8"}},
		{"amd64", []string{"amd64"}, []string{"386 arm64", "386 amd64/v3", "amd64/v1"}},
		{"amd64/v3", []string{"amd64/v3", "amd64"}, []string{"amd64 amd64/v2 amd64/v4", "amd64/v1 amd64/v3", "386 amd64/v2"}},
		{"arm64", []string{"arm64", "arm64/v8"}, []string{"arm/v7 arm64/v8", "arm/v6 arm/v7"}},
		{"arm64/v9", []string{"arm64/v9", "arm64"}, []string{"arm64/v8 arm64/v8.2 arm64/v8.7", "arm64 arm64/v9"}},
	}
}

// indexFor returns a new index with attestations. With the word "nested", an outer index has that index as its entry.
// Each index also has s390x, so that a bundle for that platform leaves out no image.
func (m *machine) indexFor(architectures string) ocitest.Image {
	architectures, isNested := strings.CutPrefix(architectures, "nested ")
	var entries []ocitest.Image
	for name := range strings.FieldsSeq(architectures + " s390x") {
		const config = `{"os":"linux","architecture":%q,"variant":%q,"config":{},"rootfs":{"type":"layers","diff_ids":[%q]}}`
		arch, variant, _ := strings.Cut(name, "/")
		layer := ocitest.NewBlob(ocispec.MediaTypeImageLayer, ocitest.Tar(m.t, ocitest.Text("file", rand.Text())))
		image := ocitest.New(ocitest.Config(fmt.Sprintf(config, arch, variant, layer.Digest)), layer).On(name)

		attestation := ocitest.NewImage(rand.Text())
		attestation.Platform = &ocispec.Platform{OS: "unknown", Architecture: "unknown"}
		attestation.Annotations = map[string]string{
			"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": image.Digest.String(),
		}
		entries = append(entries, image, attestation)
	}

	if isNested {
		return ocitest.Index(ocitest.Index(entries...))
	}
	return ocitest.Index(entries...)
}

// checkPulls lets a runtime pull each image of a row from its copy. Only the source may have a reason to fail.
func (m *machine) checkPulls(pull, repo string, row platformRow) (pulled int) {
	for n, index := range row.indexes {
		for _, ask := range row.asks {
			from := func(place string) error {
				_, err := m.try(fmt.Sprintf("set -- linux/%s %s/%s%s:%d; %s", ask, registry, place, repo, n, pull))
				return err
			}

			if err := from("team/far/"); err == nil { // the copy comes first, so that no layer is in the runtime's store
				pulled++
			} else if from("") == nil {
				m.t.Errorf("a bundle for %s lacks what the runtime pulls as %s from [%s]: %v", row.platform, ask, index, err)
			} else {
				m.t.Logf("%s cannot pull [%s] from the source either", ask, index)
			}
		}
	}
	return pulled
}

func TestABundleHasWhatARuntimePullsFromTheSource(t *testing.T) {
	// ctr accepts only the exact platform. Docker uses the fallbacks of containerd, as Kubernetes does.
	const docker = "docker pull --platform $1 $2; docker rmi $2"
	pulls := map[string]string{
		"docker": docker, "classic docker": docker,
		"podman": "podman pull -q --platform $1 $2; podman rmi $2",
		"containerd": "ctr images pull --local --skip-metadata --snapshotter native --hosts-dir /etc/containerd/certs.d " +
			"--platform $1 $2 >pull.log; ctr images rm --sync $2",
	}

	forEach(t, func(m *machine, c client) {
		server := m.serve()
		m.publish("team")
		c.install(m)
		m.trust("sudo skerry trust --server")
		m.trust("sudo skerry trust system")
		if c.runtime == "docker" {
			m.restartDocker()
		}

		pulled := 0
		for at, row := range platformRows() {
			repo := fmt.Sprintf("team/app%d", at)
			for n, index := range row.indexes {
				m.indexFor(index).Push(m.t, server.Target(), repo, fmt.Sprint(n))
			}
			m.run(fmt.Sprintf("rm -rf disk; skerry bundle create disk '%s:*' --platform linux/s390x --platform linux/%s; "+
				"skerry bundle load disk --to team/far", repo, row.platform))

			pulled += m.checkPulls(pulls[c.name], repo, row)
		}
		if pulled < 10 {
			m.t.Errorf("only %d pulls have succeeded, so the test proves nothing", pulled)
		}
	}, podman(), containerd(), newDocker(), classicDocker())
}
