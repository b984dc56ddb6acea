//go:build console

package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

const (
	typeConfig = "application/vnd.oci.image.config.v1+json"
	typeLayer  = "application/vnd.oci.image.layer.v1.tar+gzip"

	password = "correct horse battery staple"
	// host is what clients call the registry, which the commands on the pages must have.
	host = "registry.example"
	// hostile is text that a page must show as it is.
	hostile = `<script>document.title="owned"</script><img src=x onerror=alert(1)> javascript:alert(1) ` + "\u202egnp.exe"
)

// An image is made up. Layers with the same command have the same bytes.
type image struct {
	name   string // REPOSITORY:TAG
	archs  []string
	layers []layer
	by     string // an account; "" means the administrator
}

type layer struct {
	command string
	size    int
}

type object = map[string]any

var (
	debian = layer{"/bin/sh -c #(nop) ADD file:4b1be1de in / ", 2_900_000}
	certs  = layer{"RUN /bin/sh -c apt-get install ca-certificates tzdata # buildkit", 600_000}
)

// images are what the registry has, oldest first.
func images() (all []image) {
	add := func(name string, by string, archs []string, layers ...layer) {
		all = append(all, image{name, archs, layers, by})
	}
	both, one := []string{"amd64", "arm64"}, []string{"amd64"}
	add("base/debian:13.2-slim", "", both, debian)
	add("base/go:1.26", "", both, debian, layer{"COPY /usr/local/go /usr/local/go # buildkit", 7_100_000})
	add("sensors/firmware-builder:3", "", one, debian, layer{"RUN make toolchain", 9_400_000})
	add("sensors/collector:main-8f2c1", "", one, debian, certs, layer{"COPY collector /usr/bin/", 2_100_000})
	add("web/gateway:1.4.0", "", both, debian, certs, layer{"COPY gateway /usr/bin/", 3_300_000})
	add("web/checkout:2.3.1", "mira", both, debian, certs, layer{"COPY checkout /usr/bin/", 4_100_000})
	for _, tag := range []string{"2.13.3", "2.13.4", "pr-1203", "pr-1204", "2.14.0"} {
		program := layer{"COPY --from=build /out/shop /usr/bin/shop # " + tag, 1_900_000}
		add("web/shop:"+tag, "mira", both, debian, certs, program, layer{"COPY assets /srv/assets", 3_100_000})
	}
	add("payments/ledger:1.9.3", "", one, debian, layer{"COPY ledger /usr/bin/", 1_000_000},
		layer{"RUN fetch --sha512=" + strings.Repeat("0123456789abcdef", 8), 1000})
	return all
}

// A registry has images and accounts.
type registry struct {
	*skerry.Server
	t       *testing.T
	browser context.Context //nolint:containedctx // it is the browser
}

// start runs a registry with made-up images. mira may push to web, and pull from sensors and base. Everybody may pull
// from base.
func start(t *testing.T) *registry {
	t.Helper()
	options := skerry.Options{Args: []string{"--public-url", "https://" + host}, OwnCPU: true}
	r := &registry{Server: skerry.Start(t, options), t: t}
	r.control("/users/mira?group=web", object{"password": password})
	for _, grant := range []string{
		"role=registry-editor&kind=User&subject=mira&on=web",
		"role=registry-viewer&kind=User&subject=mira&on=sensors",
		"role=registry-viewer&kind=Group&subject=system:unauthenticated&on=base",
	} {
		r.control("/grants?"+grant, object{})
	}
	for _, i := range images() {
		r.push(i)
	}
	r.browse()
	return r
}

// in returns the registry for a part of the test.
func (r *registry) in(t *testing.T) *registry { return &registry{r.Server, t, r.browser} }

// control posts to the control API.
func (r *registry) control(path string, body any) {
	r.t.Helper()
	r.call(http.MethodPost, path, body)
}

// call sends a request to the control API.
func (r *registry) call(method, path string, body any) {
	r.t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		r.t.Fatal(err)
	}
	status, _, answer := r.Do(method, "/apis/skerry.dev/v1"+path, http.Header{}, bytes.NewReader(text))
	if status != http.StatusOK {
		r.t.Fatalf("%s %s: %d %s", method, path, status, answer)
	}
}

// push pushes an image as the account that has made it.
func (r *registry) push(i image) {
	r.t.Helper()
	repo, tag, _ := strings.Cut(i.name, ":")
	var entries []ocitest.Image
	for _, arch := range i.archs {
		var layers []ocitest.Blob
		var history []object
		labels := object{"org.opencontainers.image.revision": "8f2c1ab"}
		if repo == "payments/ledger" {
			labels[hostile] = hostile
		}
		for _, l := range i.layers {
			layers = append(layers, ocitest.NewBlob(typeLayer, made(l, arch)))
			history = append(history, object{"created_by": l.command}, object{"created_by": "ENV TZ=UTC", "empty_layer": true})
		}
		config, err := json.Marshal(object{
			"architecture": arch, "os": "linux", "created": time.Now().UTC().Format(time.RFC3339), "history": history,
			"config": object{
				"Entrypoint": []string{"/usr/bin/" + path.Base(repo)}, "Cmd": []string{"serve", "--port", "8080"},
				"User": "65532", "Env": []string{"TZ=UTC", "ASSETS=/srv/assets"}, "ExposedPorts": object{"8080/tcp": object{}},
				"Labels": labels,
			},
		})
		if err != nil {
			r.t.Fatal(err)
		}
		entries = append(entries, ocitest.New(ocitest.Config(config), layers...).On(arch))
	}
	to := r.Target()
	if i.by != "" {
		to.User, to.Password = i.by, password
	}
	ocitest.Index(entries...).Push(r.t, to, repo, tag)
}

// made returns the bytes of a layer.
func made(l layer, arch string) []byte {
	content := make([]byte, l.size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(l.command + arch))).Read(content) // never fails
	return content
}
