//go:build runtimes

package runtimes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// ci returns commands of the page "Build in CI" as one script.
func (m *machine) ci(starts ...string) string {
	m.t.Helper()
	var lines []string
	for _, start := range starts {
		lines = append(lines, m.manual("ci.md", start))
	}
	return strings.Join(lines, "\n")
}

// releaseBase pushes library/base:1 for two platforms.
func (v *vendor) releaseBase() {
	v.m.t.Helper()
	var platforms []ocitest.Image
	for _, arch := range []string{"amd64", "arm64"} {
		const config = `{"os":"linux","architecture":%q,"config":{},"rootfs":{"type":"layers","diff_ids":[%q]}}`
		layer := ocitest.NewBlob("application/vnd.oci.image.layer.v1.tar", ocitest.Tar(v.m.t, ocitest.Text("arch", arch)))
		platforms = append(platforms, ocitest.New(ocitest.Config(fmt.Sprintf(config, arch, layer.Digest)), layer).On(arch))
	}

	layout := v.m.t.TempDir()
	ocitest.Index(platforms...).WriteLayout(v.m.t, layout, "1")
	v.m.run(skopeo + "copy --all oci:" + layout + ":1 docker://" + v.host + "/library/base:1")
}

func TestBuildInCI(t *testing.T) {
	m := newMachine(t)
	hub := m.publicVendor("docker.io")
	hub.releaseBase()
	m.serve()
	m.cache("docker.io")
	t.Setenv("REGISTRY_TOKEN", regexp.MustCompile(`skr_\w+`).FindString(m.run(m.ci("skerry token"))))
	m.run(m.ci("skerry role", "skerry retention", "skerry prune") + " --yes")

	newDocker().install(m)
	fingerprint := m.run(`skerry key list | awk '$1 == "ca" { print $NF }'`)
	m.run(m.manual("ci.md", "sudo skerry trust", "sha256:b36cd5cc…", fingerprint))
	m.run(m.manual("ci.md", "sudo skerry node-config", "FILE", "/var/lib/skerry/admin-password"))
	m.follow(m.ci("sudo systemctl"))

	m.write("app/Dockerfile", "FROM base:1\nCOPY Dockerfile /\n")
	job := "cd app\n" + m.ci("echo", "CACHE=", "docker buildx build")
	m.run("COMMIT=a1f ARCH=amd64;" + job)
	m.run("COMMIT=a1f ARCH=arm64;" + job)
	m.run("COMMIT=a1f;" + m.ci("docker buildx imagetools"))

	m.wantRequested() // although the first builds have found no cache

	// An empty builder gets its base and its cache from Skerry. Without the cache, the file's time changes the layer.
	const layersOf = skopeo + "--override-arch amd64 inspect -f '{{.Layers}}' docker://" + registry
	hub.stop()
	m.run("docker system prune --all --force")
	m.run("touch -d yesterday app/Dockerfile; COMMIT=b2e ARCH=amd64;" + job)
	m.says(m.run(layersOf+"/cache/app:b2e-amd64"), m.run(layersOf+"/team/app:a1f"))

	m.says(m.run("skerry prune --retention --dry-run"), "cache/app:arm64")
	m.run("skerry rollout create all cache/app")
	m.await("skerry rollout list | grep 'build caches.*: cache/app:amd64, cache/app:arm64;'")
	m.run("docker system prune --all --force")
	for _, arch := range []string{"amd64", "arm64"} {
		m.run("docker pull --platform linux/" + arch + " " + registry + "/team/app:a1f")
	}

	// Debian has no buildkitd. So buildx only reads the configuration and its CA, and the builder never starts.
	m.write("buildkitd.toml", m.ci(`[registry."docker.io"]`, "mirrors", `[registry."registry`, "ca ="))
	m.run(m.ci("docker buildx create"))
}
