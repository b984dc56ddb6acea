//go:build runtimes

package runtimes

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// wantRequested checks the list of requested images, and leaves it in need.txt.
func (m *machine) wantRequested(want ...string) {
	m.t.Helper()
	out := m.run(m.manual("air-gaps.md", "skerry ready --requested") + " || [ $? = 3 ]")
	got := strings.Fields(m.run(`awk '$1 == "#" { print $2 }' need.txt | sort`))
	if !slices.Equal(got, want) || strings.Contains(out, "Problem") {
		m.t.Fatalf("requested: %q, want %q\n%s", got, want, out)
	}
}

func TestAFailedPullBecomesALineOfTheNextBundle(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		hub := m.publicVendor("docker.io")
		first, firstImage := hub.release("library/debian:12")
		absent, absentImage := hub.release("library/sidecar:v3")
		m.serve()
		m.run("skerry bundle create first " + first + "; skerry bundle load first")
		hub.stop()

		c.install(m)
		m.publish(hub.host)
		m.configure()
		m.pull(c, first, firstImage)
		m.wantRequested()

		if out, err := m.try("set -- " + absent + "; " + c.pull); err == nil {
			m.t.Fatalf("the pull has not failed:\n%s", out)
		}
		m.wantRequested(absent)

		hub.start()
		create := m.manual("air-gaps.md", "skerry bundle create /media/disk --file need.txt", "/media/", "")
		m.refuse(create, "")
		m.run("sed -i 's/^# //' need.txt; " + create + "; skerry bundle load disk")
		hub.stop()
		m.wantRequested()
		m.pull(c, absent, absentImage)
		m.wantRequested()
	}, classicDocker(), newDocker(), podman(), containerd())
}

func TestAPullThatAnotherPlaceServesIsNoRequest(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		hub := m.publicVendor("docker.io")
		cached, cachedImage := hub.release("library/debian:12")
		plain, plainImage := hub.release("library/pause:3")
		m.serve()
		c.install(m)
		m.cache(hub.host)
		m.publish("library")
		m.configure()
		m.pull(c, cached, cachedImage)
		m.wantRequested()

		m.run("skerry import " + plain + " library/pause:3")
		m.run("skerry upstream edit docker.io --offline --plain-names")
		hub.stop()
		m.pull(c, plain, plainImage)
		m.wantRequested()
	}, classicDocker(), newDocker(), podman(), containerd())
}

func TestPushesSignaturesAndBuildCachesAreNoRequests(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		quay := m.publicVendor("quay.io")
		m.serve()
		c.install(m)
		if advice := m.trust("sudo skerry trust --server"); c.runtime == "docker" {
			m.follow(advice)
		}
		token := m.run("skerry token create ci --role system:image-pusher --on team --expires 1d")
		token = regexp.MustCompile(`skr_\w+`).FindString(token)
		const image, cache = registry + "/team/app:1", registry + "/team/cache"
		m.write("app/Dockerfile", "FROM scratch\nCOPY Dockerfile /\n")

		switch c.runtime {
		case "containerd":
			name, _ := quay.release("team/app:1")
			m.run("ctr content fetch --all-platforms " + name)
			m.run("ctr images push --hosts-dir /etc/containerd/certs.d -u ci:" + token + " " + image + " " + name)
		case "podman":
			m.write("/etc/containers/registries.d/all.yaml", "default-docker: {use-sigstore-attachments: true}")
			m.run("podman login -u ci -p " + token + " " + registry)
			m.run("buildah build --isolation chroot --layers --cache-from " + cache + " --cache-to " + cache +
				" -t " + image + " app; podman push " + image)
			m.pullSigned(image)
		default:
			m.run("docker login -u ci -p " + token + " " + registry)
			m.run("docker buildx build --cache-from type=registry,ref=" + cache + ":none -t " + image + " app")
			m.run("docker push " + image)
		}
		m.run("skerry show team/app:1")
		m.wantRequested()
	}, classicDocker(), newDocker(), podman(), containerd())
}

// pullSigned lets podman look for the signature of an image, before and after it is signed.
func (m *machine) pullSigned(image string) {
	m.t.Helper()
	m.write("phrase", "phrase")
	m.write("signed.json", `{"default": [{"type": "sigstoreSigned", "keyPath": "/run/work/key.pub"}]}`)
	m.run("skopeo generate-sigstore-key --output-prefix key --passphrase-file phrase")
	pull := "podman pull --signature-policy signed.json " + image
	m.refuse(pull, "signature")
	m.run("podman push --sign-by-sigstore-private-key key.private --sign-passphrase-file phrase " + image)
	m.run(pull)
}
