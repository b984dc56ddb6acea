//go:build runtimes

package runtimes

import (
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A client is a runtime, with the commands that differ between runtimes.
type client struct {
	name    string
	runtime string // for skerry trust and node-config
	install func(*machine)
	pull    string // a script that pulls the image $1, prints its digest, and deletes all content
}

const (
	classicStore    = "--feature containerd-snapshotter=false --storage-driver vfs"
	containerdStore = "--feature containerd-snapshotter=true --storage-driver native"
)

func docker(name, flags string) client {
	return client{
		name: name, runtime: "docker",
		install: func(m *machine) {
			m.t.Log(m.run("dockerd --version; docker buildx version"))
			m.flags = flags
			m.restartDocker()
		},
		pull: "docker pull $1; docker rmi $1",
	}
}

func classicDocker() client { return docker("classic docker", classicStore) }

func newDocker() client { return docker("docker", containerdStore) }

func podman() client {
	return client{
		name: "podman", runtime: "podman",
		install: func(m *machine) {
			m.t.Log(m.run("podman --version; buildah --version; skopeo --version"))
			m.write("/etc/containers/policy.json", `{"default": [{"type": "insecureAcceptAnything"}]}`)
			m.write("/etc/containers/storage.conf",
				"[storage]\ndriver = 'vfs'\ngraphroot = '/var/lib/containers/storage'\nrunroot = '/run/containers/storage'\n")
			m.write("/etc/containers/containers.conf",
				"[engine]\ncgroup_manager = 'cgroupfs'\nevents_logger = 'none'\nlock_type = 'file'\n")
		},
		pull: "podman pull -q $1; podman inspect -f '{{.RepoDigests}}' $1; podman rmi $1",
	}
}

func containerd() client {
	return client{
		name: "containerd", runtime: "containerd",
		install: func(m *machine) {
			m.t.Log(m.run("containerd --version"))
			m.write("/etc/containerd/config.toml", m.manual("machines.md", "version = 3")+
				"\ndisabled_plugins = ['io.containerd.internal.v1.opt']\n"+
				m.manual("machines.md", "[plugins")+"\n"+m.manual("machines.md", "config_path"))
			m.start("containerd")
			m.await("ctr version")
		},
		pull: "ctr images pull --hosts-dir /etc/containerd/certs.d $1 >pull.log; ctr images ls; ctr images rm --sync $1",
	}
}

// forEach runs a test on a new machine for each client.
func forEach(t *testing.T, test func(*machine, client), clients ...client) {
	t.Helper()
	for _, c := range clients {
		t.Run(c.name, func(t *testing.T) { test(newMachine(t), c) })
	}
}

// pull checks that a client without any content gets an image.
func (m *machine) pull(c client, name string, want ocitest.Image) {
	m.t.Helper()
	m.says(m.run("set -- "+name+"; "+c.pull), want.Digest.String())
}

func (m *machine) restartDocker() {
	m.t.Helper()
	if m.dockerd != nil {
		m.dockerd.stop()
	}
	m.dockerd = m.start("dockerd --bridge none --iptables=false --ip6tables=false --userland-proxy=false " + m.flags)
	m.await("docker version")
}

// follow takes the steps for docker that the output of a command names.
func (m *machine) follow(advice string) {
	m.t.Helper()
	for line := range strings.Lines(advice) {
		if strings.HasPrefix(strings.TrimSpace(line), "sudo skerry trust") {
			m.run(line)
		}
	}

	if strings.Contains(advice, "systemctl restart docker") {
		m.restartDocker()
		return
	}
	m.reloadDocker()
}

// reloadDocker does nothing on a machine without docker.
func (m *machine) reloadDocker() {
	m.t.Helper()
	if m.dockerd == nil {
		return
	}
	reloads := "grep 'Reloaded configuration' " + m.dockerd.log + " | wc -l"
	before := m.run(reloads)
	m.check(m.dockerd.Signal(syscall.SIGHUP))
	m.await("[ $(" + reloads + ") -gt " + before + " ]")
}
