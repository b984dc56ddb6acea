package routes

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

const artifactType = "application/vnd.example.config.v1+json"

// The sample has three vendors, each with all its habits. All rounds add the other vendors, and each habit alone.
func TestEveryRouteWithTheHabitsOfVendors(t *testing.T) {
	t.Parallel()
	all := rounds.Of(false, true)
	groups := map[string][]habit{}
	for _, h := range habits {
		if h.vendor != anyVendor && (all || slices.Contains([]string{"Quay", "Harbor", "Nexus"}, h.vendor)) {
			groups[h.vendor] = append(groups[h.vendor], h)
		}
		if all {
			groups[h.vendor+", "+h.name] = []habit{h}
		}
	}
	for name, group := range groups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVisit(t, group)
			v.cache()
			v.importByPattern()
			v.mirror()
			v.load(v.createBundle())
			v.withExpiredPassword()
		})
	}
}

func TestNoRouteTakesAPartForItsDirectory(t *testing.T) {
	t.Parallel()
	const why = "only one part of a large directory"
	v := newVisit(t, nil)
	var part ocispec.Descriptor
	var keep string
	v.far.locked(func() {
		whole := v.far.image("os/rpm", artifactType, "file", nil, "whole")
		payload := bytes.Replace(v.far.content["os/rpm/manifests/"+whole.Digest.String()],
			[]byte(`"text":"file"`), fmt.Appendf(nil, `%q:"true"`, fileset.PartMark), 1)
		keep = "digest-sha256-" + digest.FromBytes(payload).Encoded()
		part = v.far.store("os/rpm", "manifests", whole.MediaType, payload, "1", keep, "last")
	})
	source := v.far.host + "/os/rpm"
	v.want(3, []string{why}, "import", source+":1", "old/rpm", "--dry-run")
	v.want(3, []string{"rpm:1: ", "rpm:last: ", why}, "import", source, "old/rpm", "--tags", "*")
	v.wantGet("old/rpm/tags/list", http.StatusOK, fmt.Sprintf(`[%q,"whole"]`, keep))
	v.want(3, []string{"rpm:1: ", "rpm:last: ", why},
		"bundle", "create", filepath.Join(v.dir, "all"), "--insecure", v.far.host, source+":*")

	v.want(0, nil, "import", source+"@"+part.Digest.String())
	v.wantGet("up/os/rpm/manifests/1", http.StatusOK, fileset.PartMark)
	v.want(3, []string{why}, "ready", "--file", v.write("images.txt", source+":1\n"))

	part.Annotations = map[string]string{ocispec.AnnotationRefName: "r.example/os/rpm:1"}
	v.want(3, []string{"No tag", why}, v.onFar("load", v.writeLayout("os/rpm", part))...)
	v.far.locked(func() {
		if tags := v.far.tags("site/r.example/os/rpm"); !slices.Equal(tags, []string{keep}) {
			t.Errorf("after the load, the tags are %q", tags)
		}
	})
}

// A visit is a Skerry with a mock as its upstream "up".
type visit struct {
	*skerry.Server
	t        *testing.T
	far      *mock
	limits   []limit
	dir      string
	app      ocispec.Descriptor // the image of team/app:a1 and z1; x1 is vulnerable
	referrer ocispec.Descriptor // of app
}

func newVisit(t *testing.T, group []habit) *visit {
	v := &visit{Server: start(t), t: t, far: newMock(t, group), dir: t.TempDir()}
	for _, h := range group {
		t.Logf("%s: %s (%s)", h.vendor, h.name, h.source)
		v.limits = append(v.limits, h.limits...)
	}
	v.far.locked(v.fill)
	login := base64.StdEncoding.EncodeToString([]byte("robot:" + v.far.password))
	v.Options.Env = append(v.Options.Env, "HOME="+v.dir, "CONTAINERS_REGISTRIES_CONF=/dev/null",
		"REGISTRY_AUTH_FILE="+v.write("auth.json", fmt.Sprintf(`{"auths":{%q:{"auth":%q}}}`, v.far.host, login)))
	v.Must("upstream", "create", "up", "--registry", v.far.host, "--plain-http",
		"--upstream-username", "robot", "--upstream-password-file", v.write("password", v.far.password))
	return v
}

// fill puts z1 after 1,000 other tags, and the repositories of team after 100 others.
func (v *visit) fill() {
	tags := []string{"a1", "z1"}
	for i := range 1000 {
		tags = append(tags, fmt.Sprintf("build-%03d-ok", i))
	}
	for i := range 100 {
		v.far.repositories[fmt.Sprint("empty/", i)] = true
	}
	for _, name := range []string{"team/app", "mirrored/app"} {
		v.app = v.far.image(name, ocispec.MediaTypeImageConfig, "fixed", nil, tags...)
		v.far.image(name, ocispec.MediaTypeImageConfig, "vulnerable", nil, "x1")
	}
	v.referrer = v.far.image("team/app", ocispec.MediaTypeImageConfig, "referrer", &v.app)
	list, _ := json.Marshal(fields{
		"schemaVersion": 2, "mediaType": ocispec.MediaTypeImageIndex, "manifests": []any{v.referrer},
	})
	v.far.store("team/app", "manifests", "", list, "sha256-"+v.app.Digest.Encoded())
	v.far.image("team/copy", ocispec.MediaTypeImageConfig, "fixed", nil, "a1") // its blobs are mounted
	v.far.image("team/artifact", artifactType, "artifact", nil, "a1")
	v.far.image("late/app", ocispec.MediaTypeImageConfig, "theirs", nil, "1")
}

func (v *visit) write(name, text string) string {
	file := filepath.Join(v.dir, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		v.t.Fatal(err)
	}
	return file
}

// writeLayout writes an OCI layout with the content of a repository of the mock, and returns its directory.
func (v *visit) writeLayout(repository string, root ocispec.Descriptor) string {
	if err := os.MkdirAll(filepath.Join(v.dir, "layout/blobs/sha256"), 0o700); err != nil {
		v.t.Fatal(err)
	}
	v.far.locked(func() {
		for path, content := range v.far.content {
			if strings.HasPrefix(path, repository+"/") {
				v.write("layout/blobs/sha256/"+digest.FromBytes(content).Encoded(), string(content))
			}
		}
	})
	index, _ := json.Marshal(fields{"schemaVersion": 2, "manifests": []any{root}})
	v.write("layout/index.json", string(index))
	return filepath.Dir(v.write("layout/oci-layout", `{"imageLayoutVersion":"1.0.0"}`))
}

func (v *visit) has(l limit) bool { return slices.Contains(v.limits, l) }

// want runs a command, and checks its exit code and parts of its output.
func (v *visit) want(code int, parts []string, args ...string) {
	v.t.Helper()
	out, got := v.Run(args...)
	if got != code || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
		v.t.Errorf("%q: exit code %d, want %d and %q\n%s", args, got, code, parts, out)
	}
}

// wantGet checks the status of a request, and a part of the response.
func (v *visit) wantGet(path string, status int, part string) {
	v.t.Helper()
	if got, _, body := v.Do(http.MethodGet, "/v2/"+path, nil, nil); got != status || !bytes.Contains(body, []byte(part)) {
		v.t.Errorf("%s: %d %.300s, want %d and %q", path, got, body, status, part)
	}
}

// gaps returns the exit code and the messages of a command that reads the tags *1 of team/app.
func (v *visit) gaps() (code int, parts []string) {
	switch {
	case v.has(noVulnerable):
		return 3, []string{"x1", whyVulnerable}
	case v.has(noEndOfTheList):
		return 3, []string{"app: the list may be truncated"}
	}
	return 0, nil
}

// lastTag returns the last tag of the image app that a client can list.
func (v *visit) lastTag() string {
	if v.has(noEndOfTheList) {
		return "a1"
	}
	return "z1"
}

func (v *visit) cache() {
	v.wantGet("up/team/app/manifests/a1", http.StatusOK, "fixed")
	v.wantGet("up/team/app/manifests/sha256-"+v.app.Digest.Encoded()+".sig", http.StatusNotFound, "")
	if v.has(noVulnerable) {
		v.wantGet("up/team/app/manifests/x1", http.StatusPreconditionFailed, whyVulnerable)
	}
	_, head, tags := v.Do(http.MethodGet, "/v2/up/team/app/tags/list?last=y", nil, nil)
	if cut := v.has(noEndOfTheList); bytes.Contains(tags, []byte("z1")) == cut || (head.Get("Warning") != "") != cut {
		v.t.Errorf("the cache lists %s with the warning %q", tags, head.Get("Warning"))
	}
	v.Must("patch", "upstream", "up", "-p", "spec: {plainNames: true}")
	v.PushTyped("local/app:1", artifactType, ocispec.MediaTypeImageLayer, []byte("ours"))
	if v.has(noAbsence) {
		v.wantGet("up/local/app/manifests/1", http.StatusForbidden, "permission")
	} else {
		v.wantGet("up/local/app/manifests/1", http.StatusOK, artifactType)
	}
}

func (v *visit) importByPattern() {
	args := []string{"import", v.far.host + "/team/*", "old/*", "--tags", "*1"}
	if v.has(noCatalog) {
		v.want(1, []string{"import each repository by name"}, args...)
		args[1], args[2] = v.far.host+"/team/app", "old/app"
	}
	code, parts := v.gaps()
	v.want(code, parts, args...)
	v.wantGet("old/app/manifests/"+v.lastTag(), http.StatusOK, "fixed")
	v.wantGet("old/app/referrers/"+v.app.Digest.String(), http.StatusOK, v.referrer.Digest.String())
}

func (v *visit) mirror() {
	v.Must("patch", "upstream", "up", "-p", "spec: {mirror: [{repository: mirrored/app, tags: ['*1']}]}")
	last := part{path: "/manifests/" + v.lastTag(), contains: []byte("fixed")}
	v.Await("the mirror", func() error { return target{v.Server, "up/mirrored/app"}.lacks([]part{last}) })
	if v.has(noEndOfTheList) {
		if out, _ := v.Run("mirror", "plan"); !strings.Contains(out, "may be truncated") {
			v.t.Errorf("the plan is\n%s", out)
		}
	}
	if _, parts := v.gaps(); parts != nil {
		v.Await("the gap of the mirror", func() error {
			out, _ := v.Run("mirror", "status")
			if !strings.Contains(out+v.Log(), parts[len(parts)-1]) {
				return fmt.Errorf("the status is %s", out)
			}
			return nil
		})
	}
}

func (v *visit) createBundle() (dir string) {
	dir = filepath.Join(v.dir, "bundle")
	code, parts := v.gaps()
	team := v.far.host + "/team/"
	if v.has(noEndOfTheList) {
		v.want(1, parts, "bundle", "create", dir+"-empty", "--insecure", v.far.host, team+"app:z*")
	}
	v.want(code, parts, "bundle", "create", dir, "--insecure", v.far.host,
		team+"app:*1", team+"copy:a1", team+"artifact:a1")
	return dir
}

// onFar returns the arguments of a bundle command for the project site of the mock.
func (v *visit) onFar(args ...string) []string {
	return slices.Concat([]string{"bundle"}, args, []string{"--registry", v.far.host + "/site", "--insecure", v.far.host})
}

// load loads a bundle twice. Before that, the tag a1 of one of its repositories has a vulnerable image.
func (v *visit) load(dir string) {
	place := "site/" + strings.Replace(v.far.host, ":", "-", 1) + "-team-"
	v.far.locked(func() { v.far.image(place+"app", ocispec.MediaTypeImageConfig, "vulnerable", nil, "a1") })
	v.listBlobs()
	parts := []string{place + "app:a1", place + "copy:a1"}
	if v.has(noVulnerable) {
		parts = append(parts, whyVulnerable)
	}
	v.want(0, parts, v.onFar("diff", dir, "--max-depth", "2")...)
	load := v.onFar("load", dir, "--max-depth", "2")
	if v.has(noNewNames) {
		v.want(1, []string{whyNewName}, load...)
		v.far.locked(func() { v.far.repositories[place+"copy"], v.far.repositories[place+"artifact"] = true, true })
	}
	for range 2 {
		if v.has(noArtifacts) {
			v.want(3, []string{"Rejected: " + place + "artifact:a1", whyArtifact}, load...)
		} else {
			v.want(0, nil, load...)
		}
	}
	v.far.locked(func() {
		for _, name := range []string{"app/manifests/a1", "app/manifests/" + v.lastTag(), "copy/manifests/a1"} {
			if got := v.far.content[place+name]; digest.FromBytes(got) != v.app.Digest {
				v.t.Errorf("after the load, %s is %s", name, got)
			}
		}
		list := v.far.content[place+"app/manifests/sha256-"+v.app.Digest.Encoded()]
		layer := v.far.content[place+"copy/blobs/"+digest.FromString("fixed").String()]
		if !bytes.Contains(list, []byte(v.referrer.Digest)) || layer == nil {
			v.t.Errorf("after the load, the referrers are %s, and the shared layer is %q", list, layer)
		}
	})
}

// listBlobs runs bundle have, which must list the vulnerable image or name it.
func (v *visit) listBlobs() {
	file := filepath.Join(v.dir, "have.json")
	switch args := v.onFar("have", file); {
	case v.has(noCatalog):
		v.want(1, []string{"401"}, args...)
	case v.has(noVulnerable):
		v.want(0, []string{"Skipped: site/", whyVulnerable}, args...)
	case v.has(noBlobQueries):
		v.want(0, []string{"Skipped: site/"}, args...)
	default:
		v.want(0, []string{"2 blobs"}, args...)
	}
}

// withExpiredPassword checks that no route takes a rejected login for an absent image.
func (v *visit) withExpiredPassword() {
	other := newMock(v.t, []habit{{responds: func(x *exchange) bool {
		x.known = true
		return false
	}}})
	other.locked(func() { other.image("late/app", ocispec.MediaTypeImageConfig, "another", nil, "1") })
	v.Must("patch", "image.config", "-p", fmt.Sprintf(
		"spec: {registrySources: {insecureRegistries: [%q, %q], containerRuntimeSearchRegistries: [%[1]q, %[2]q]}}",
		v.far.host, other.host))
	v.PushTyped("late/app:1", artifactType, ocispec.MediaTypeImageLayer, []byte("ours"))
	v.far.locked(func() { v.far.password = "second-password" })
	v.wantGet("up/late/app/manifests/1", http.StatusForbidden, "credentials")
	v.wantGet("late/app/manifests/1?ns="+v.far.host, http.StatusForbidden, "credentials")
	v.Must("patch", "upstream", "up", "-p", "spec: {shortNames: true}")
	v.wantGet("short/app/manifests/1", http.StatusNotFound, "the image may exist")
	v.PushTyped("behind/app:1", artifactType, ocispec.MediaTypeImageLayer, []byte("ours"))
	v.Must("apply", "-f", v.write("mirrors.yaml", fmt.Sprintf("{apiVersion: config.openshift.io/v1, "+
		"kind: ImageTagMirrorSet, metadata: {name: m}, spec: {imageTagMirrors: [{source: %q, mirrors: [%q]}]}}",
		v.far.host+"/behind", other.host+"/behind")))
	v.wantGet("up/behind/app/manifests/1", http.StatusNotFound, "the image may exist")
	v.want(1, []string{"cannot find out whether"}, "import", "late/app:1", "searched")
	v.want(1, []string{"returned 40"}, "bundle", "create", filepath.Join(v.dir, "late"), "--insecure", v.far.host,
		v.far.host+"/late/app:1")
	for _, command := range []string{"diff", "load"} {
		v.want(1, []string{"podman login"}, v.onFar(command, filepath.Join(v.dir, "bundle"))...)
	}
}
