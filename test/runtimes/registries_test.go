//go:build runtimes

package runtimes

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
	"skerry.dev/skerry/tls/tlstest"
)

const registry = "registry.example:5000"

// serve starts Skerry with its own CA.
func (m *machine) serve() *skerry.Server {
	m.t.Helper()
	m.t.Setenv("SKERRY_DATA", "/var/lib/skerry")
	return skerry.Start(m.t, skerry.Options{
		Data: "/var/lib/skerry", Listen: "10.7.0.1:5000",
		Args: []string{"--name", "registry.example", "--name", "10.7.0.1"},
	})
}

// cache creates a public cache of a registry.
func (m *machine) cache(host string, flags ...string) {
	m.t.Helper()
	m.run(m.manual("caches.md", "skerry upstream create docker.io",
		"docker.io", host, "--upstream-username ann", strings.Join(flags, " ")))
	m.publish(host)
}

// publish allows anonymous pulls of a registry's images.
func (m *machine) publish(host string) {
	m.t.Helper()
	m.run(m.manual("caches.md", "skerry role grant system:image-puller --group system:unauthenticated",
		"docker.io", strings.ReplaceAll(host, ":", "-")))
}

// configure sets up the mirror for all runtimes. The system does not get Skerry's CA.
func (m *machine) configure(flags ...string) (output string) {
	m.t.Helper()
	output = m.run(m.manual("machines.md", "sudo skerry node-config --install") + " " + strings.Join(flags, " "))
	m.reloadDocker()
	return output
}

// A vendor is a Distribution registry without logins.
type vendor struct {
	*daemon
	m    *machine
	host string
	ca   string // the file with its CA
}

// publicVendor starts a vendor whose CA the system trusts. Programs that are already running do not see that.
func (m *machine) publicVendor(host string) *vendor {
	m.t.Helper()
	v := m.vendor(host)
	m.run("install -Dt /usr/local/share/ca-certificates " + v.ca + "; update-ca-certificates")
	return v
}

// vendor starts a registry. It speaks plain HTTP if its name has a port.
func (m *machine) vendor(host string) *vendor {
	m.t.Helper()
	v := &vendor{m: m, host: host}
	listener := fmt.Sprintf("addr: %q", host)
	if !strings.Contains(host, ":") {
		ca := tlstest.NewCA(m.t, host)
		cert, key := ca.Issue(m.t, tlstest.Template("server", host, "registry-1."+host)).Write(m.t, workDir, host)
		v.ca, _ = ca.Write(m.t, workDir, host+"-ca")
		listener = fmt.Sprintf("addr: '%s:443', tls: {certificate: %s, key: %s}", host, cert, key)
	}

	m.write(host+".yaml",
		fmt.Sprintf("{version: 0.1, storage: {filesystem: {rootdirectory: %q}}, http: {%s}}", "/run/"+host, listener))
	v.start()
	return v
}

func (v *vendor) start() {
	v.m.t.Helper()
	v.daemon = v.m.start("registry serve " + v.host + ".yaml")
	v.m.await("grep 'listening on' " + v.log)
}

// skopeo contacts a registry directly, whatever mirrors the machine has.
const skopeo = "skopeo --insecure-policy --registries-conf /dev/null "

// release pushes a new image with an attestation, and returns its full name.
func (v *vendor) release(name string) (string, ocitest.Image) {
	v.m.t.Helper()
	name, image := v.host+"/"+name, v.m.attestedImage()
	layout := v.m.t.TempDir()
	image.WriteLayout(v.m.t, layout, "1")
	v.m.run(skopeo + "copy --all --preserve-digests --dest-tls-verify=false oci:" + layout + ":1 docker://" + name)
	return name, image
}

// acceptsPush checks that a push of docker arrives at the vendor.
func (v *vendor) acceptsPush() {
	v.m.t.Helper()
	tag := rand.Text()
	name := v.host + "/team/pushed:" + tag
	v.m.run("echo " + tag + " >file; tar -c file | docker import - " + name + "; docker push " + name)
	v.m.run("ls /run/" + v.host + "/docker/registry/v2/repositories/team/pushed/_manifests/tags/" + tag)
}

// attestedImage returns a new index in the form that buildx builds by default.
func (m *machine) attestedImage() ocitest.Image {
	image := func(system, arch string, layer ocitest.Blob) ocitest.Image {
		const config = `{"os":%q,"architecture":%q,"config":{},"rootfs":{"type":"layers","diff_ids":[%q]}}`
		i := ocitest.New(ocitest.Config(fmt.Sprintf(config, system, arch, layer.Digest)), layer)
		i.Platform = &ocispec.Platform{OS: system, Architecture: arch}
		return i
	}

	files := ocitest.Tar(m.t, ocitest.Text("file", rand.Text()))
	program := image("linux", runtime.GOARCH, ocitest.NewBlob(ocispec.MediaTypeImageLayer, files))
	statement := fmt.Sprintf(`{"subject":[{"digest":{"sha256":%q}}]}`, program.Digest.Encoded())
	attestation := image("unknown", "unknown", ocitest.NewBlob("application/vnd.in-toto+json", statement))
	attestation.Annotations = map[string]string{
		"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": program.Digest.String(),
	}
	return ocitest.Index(program, attestation)
}
