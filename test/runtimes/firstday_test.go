//go:build runtimes

package runtimes

import (
	"testing"
)

// trust runs the manual's command, and returns its output.
func (m *machine) trust(start string) string {
	m.t.Helper()
	fingerprint := m.run(m.manual("everyday.md", "skerry key list") + ` | awk '$1 == "ca" { print $NF }'`)
	return m.run(m.manual("everyday.md", start, "sha256:b36cd5cc…", fingerprint))
}

func (m *machine) login(program string) {
	m.t.Helper()
	m.run(m.manual("everyday.md", "podman login", "podman", program, "ann", "admin --password-stdin") +
		" </var/lib/skerry/admin-password")
}

// buildPushAndPull builds an image on a private base.
func (m *machine) buildPushAndPull(program string) {
	m.t.Helper()
	m.login(program)
	m.write("app/Dockerfile", "FROM "+registry+"/team/base:1\nCOPY Dockerfile /\n")
	m.run(program + " build -t app app")

	m.run(m.manual("everyday.md", "podman tag", "podman", program))
	m.run(m.manual("everyday.md", "podman push", "podman", program))
	m.run(program + " rmi app " + registry + "/team/app:1.0")
	m.run(m.manual("everyday.md", "podman pull", "podman", program))
}

func TestDockerBuildsAfterTheNamedSteps(t *testing.T) {
	for name, steps := range map[string]func(*machine){
		"of the manual": func(m *machine) {
			m.trust("sudo skerry trust --server")
			m.trust("sudo skerry trust system")
			m.follow(m.manual("everyday.md", "sudo systemctl"))
		},
		"of trust": func(m *machine) {
			advice := m.trust("sudo skerry trust --server")
			m.refuse("curl https://"+registry, "certificate")
			m.follow(advice)
		},
		"of node-config": func(m *machine) {
			advice := m.configure()
			m.refuse("curl https://"+registry, "certificate")
			m.follow(advice)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEach(t, func(m *machine, c client) {
				m.attestedImage().Push(m.t, m.serve().Target(), "team/base", "1")
				c.install(m)
				steps(m)

				m.buildPushAndPull("docker")
				m.run("docker build --push -t " + registry + "/team/app:2 app; skerry show team/app:2")
			}, classicDocker(), newDocker())
		})
	}
}

func TestOtherClientsNeedNoCAInTheSystem(t *testing.T) {
	m := newMachine(t)
	m.attestedImage().Push(t, m.serve().Target(), "team/base", "1")
	podman().install(m)
	containerd().install(m)
	m.trust("sudo skerry trust --server")

	m.buildPushAndPull("podman")
	m.buildPushAndPull("buildah")

	const app = registry + "/team/app"
	const flags = " --hosts-dir /etc/containerd/certs.d -u admin:$(cat /var/lib/skerry/admin-password) "
	m.run("skopeo copy docker://" + app + ":1.0 docker://" + app + ":2")
	m.run("ctr images pull" + flags + app + ":2")
	m.run("ctr images push" + flags + app + ":3 " + app + ":2; skerry show team/app:3")
}
