//go:build runtimes

package runtimes

import (
	"strings"
	"testing"
	"time"
)

func TestCacheOutageAndRemoval(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		hub := m.publicVendor("docker.io")
		name, image := hub.release("library/debian:12")
		server := m.serve()
		c.install(m)
		m.cache(hub.host)
		const files = "find /etc/docker /etc/container* -type f -exec sha256sum {} + 2>/dev/null | sort"
		before := m.run(files)

		m.configure()
		m.pull(c, name, image)
		hub.stop()
		m.pull(c, name, image)

		hub.start()
		server.Stop()
		m.pull(c, name, image)

		advice := m.run("skerry node-config --remove")
		if c.runtime == "docker" {
			m.follow(advice)
			m.says(m.run("docker info -f '{{.RegistryConfig.Mirrors}}'"), "[]")
		}
		m.pull(c, name, image)
		if after := m.run(files); after != before {
			m.t.Errorf("the files are\n%s\nwant\n%s", after, before)
		}
	}, classicDocker(), newDocker(), podman(), containerd())
}

func TestImagesCrossAGap(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		hub, quay := m.publicVendor("docker.io"), m.publicVendor("quay.io")
		official, officialImage := hub.release("library/debian:12")
		app, appImage := quay.release("team/app:v1.1")
		step := func(start string) {
			m.run(m.manual("air-gaps.md", "skerry bundle "+start, "/media/", "", "own/tool:1", ""))
		}

		m.serve()
		step("have")
		step("create")
		hub.stop()
		quay.stop()
		step("verify")
		step("load")

		c.install(m)
		m.publish(hub.host)
		m.publish(quay.host)
		m.configure()
		m.pull(c, official, officialImage)
		if c.name != classicDocker().name {
			m.pull(c, app, appImage)
		}
		if c.runtime != "containerd" {
			m.write("app/Dockerfile", "FROM "+official+"\nCOPY Dockerfile /\n")
			m.run(c.runtime + " build app")
		}
	}, classicDocker(), newDocker(), podman(), containerd())
}

func TestDockerPullsInAnOutageWhatPodmanHasCached(t *testing.T) {
	for name, flag := range map[string]string{"open": "", "closed": "--no-fallback"} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			quay := m.publicVendor("quay.io")
			name, image := quay.release("team/app:1")
			m.serve()
			podman().install(m)
			newDocker().install(m)
			m.cache(quay.host)
			m.configure(flag)

			m.pull(podman(), name, image)
			for _, blob := range image.Entries[1].Blobs {
				m.await("find /var/lib/skerry -name '*" + blob.Digest.Encoded()[8:] + "' | grep blobs/")
			}
			quay.stop()
			m.pull(newDocker(), name, image)
		})
	}
}

func TestDockersPushesNeverGoToTheMirror(t *testing.T) {
	m := newMachine(t)
	vendors := []*vendor{m.publicVendor("docker.io"), m.publicVendor("quay.io"), m.vendor("127.0.0.1:8082")}
	m.serve()
	newDocker().install(m)
	for _, v := range vendors {
		m.cache(v.host, "--plain-http")
	}
	m.follow(m.configure())
	m.login("docker")
	for _, v := range vendors {
		v.acceptsPush()
	}

	m.configure("--no-fallback")
	m.write("app/Dockerfile", "FROM scratch\nCOPY Dockerfile /\n")
	m.refuse("docker build --push -t quay.io/team/pushed:1 app", "push")
	if list := m.run("skerry ls"); strings.Contains(list, "pushed") {
		t.Errorf("the mirror has received a push:\n%s", list)
	}
}

func TestDockerKeepsItsInsecureRegistriesAndItsMirror(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		plain, untrusted := m.vendor("plain.example:8082"), m.vendor("untrusted.example")
		_, official := plain.release("library/debian:12")
		m.write("/etc/docker/daemon.json", `{"registry-mirrors": ["http://plain.example:8082/"]}`)
		c.install(m)
		server := m.serve()
		check := func(tag string) {
			m.pull(c, "debian:12", official)
			for _, v := range []*vendor{plain, untrusted} {
				name, image := v.release("team/app:" + tag)
				m.pull(c, name, image)
				v.acceptsPush()
			}
		}

		m.configure()
		check("unknown")

		m.cache(plain.host, "--plain-http")
		m.cache(untrusted.host, "--upstream-ca", untrusted.ca)
		m.configure()
		check("cached")
		m.run("skerry show plain.example-8082/team/app:cached; skerry show untrusted.example/team/app:cached")

		server.Stop()
		check("fallback")
	}, docker("docker", containerdStore+" --insecure-registry plain.example:8082 --insecure-registry=untrusted.example"))
}

func TestARenamedCAStopsNoPull(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		v := m.vendor("untrusted.example")
		name, image := v.release("team/app:1")
		server := m.serve()
		c.install(m)
		m.cache(v.host, "--upstream-ca", v.ca)
		dir := "/etc/" + c.runtime + "/certs.d/" + v.host
		m.run("install -D " + v.ca + " " + dir + "/old.crt")
		m.configure(c.runtime, "--upstream", v.host)

		m.run("cd " + dir + "; mv old.crt new.crt")
		m.pull(c, name, image)
		m.run("skerry show " + name)
		server.Stop()
		m.pull(c, name, image)
		if c.runtime == "docker" {
			v.acceptsPush()
		}
	}, newDocker(), containerd())
}

func TestARenewedCACountsAtOnce(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		plain, linked := m.vendor("untrusted.example"), m.vendor("quay.io")
		server := m.serve()
		c.install(m)
		m.cache(plain.host, "--upstream-ca", plain.ca)
		m.cache(linked.host, "--upstream-ca", linked.ca)
		dir := "/etc/" + c.runtime + "/certs.d/"
		m.run("install -D " + linked.ca + " " + dir + plain.host + "/ca.crt; install " + plain.ca + " /run/ca.crt")
		m.run("mkdir " + dir + linked.host + "; ln -s /run/ca.crt " + dir + linked.host)
		m.configure(c.runtime, "--upstream", plain.host, "--upstream", linked.host)

		m.run("cp " + plain.ca + " " + dir + plain.host + "/ca.crt; mv " + linked.ca + " /run/ca.crt")
		server.Stop()
		for _, v := range []*vendor{plain, linked} {
			name, image := v.release("team/app:1")
			m.pull(c, name, image)
			if c.runtime == "docker" {
				v.acceptsPush()
			}
		}
	}, newDocker(), containerd())
}

func TestPullsOutlastAFirstNodeThatDropsPackets(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		quay := m.publicVendor("quay.io")
		name, image := quay.release("team/app:1")
		m.serve()
		c.install(m)
		m.cache(quay.host)
		m.configure("--host second.example:5000 --host", registry)
		m.pull(c, name, image)

		quay.stop()
		m.run("iptables -A INPUT -d second.example -p tcp --dport 5000 -j DROP")
		defer m.run("iptables -F")
		began := time.Now()
		m.pull(c, name, image)
		m.t.Logf("the pull took %.0f s", time.Since(began).Seconds())
	}, newDocker(), containerd())
}

func TestAnOwnImageDoesNotPassForDockerHubs(t *testing.T) {
	forEach(t, func(m *machine, c client) {
		hub := m.publicVendor("docker.io")
		name, image := hub.release("grafana/grafana:1")
		base, _ := hub.release("grafana/base:1")
		server := m.serve()
		for _, repo := range []string{"grafana/grafana", "grafana/base"} {
			m.check(server.Push(repo, "1", []byte("no archive, so a pull or a build with it fails")))
		}
		m.publish("grafana")
		m.cache(hub.host)
		m.trust("sudo skerry trust --server")
		m.trust("sudo skerry trust system")
		c.install(m)
		m.configure()

		m.pull(c, name, image)
		m.write("app/Dockerfile", "FROM "+base+"\nCOPY Dockerfile /\n")
		m.run("docker build app")
		m.run("skerry show " + name + " && skerry show " + base)
	}, classicDocker(), newDocker())
}
