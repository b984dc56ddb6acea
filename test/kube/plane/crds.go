package plane

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

// gateway is the last version whose module asks for no later Kubernetes than ../servers/go.mod.
const gateway = "sigs.k8s.io/gateway-api@v1.4.1"

// These modules define the catalogs of operators.
const (
	catalogSources  = "github.com/operator-framework/api@v0.30.0"
	clusterCatalogs = "github.com/operator-framework/operator-controller@v1.2.0"
)

// CRDs has the API server serve custom resources of OpenShift and of the Gateway API, each
// given by the name of its definition, or several by their group:
//
//	p.CRDs("routes.route.openshift.io", "gateway.networking.k8s.io")
//
// OpenShift's are of the version that go.mod names, without previews of features. To take
// them away again, delete the CustomResourceDefinitions.
func (p *Plane) CRDs(wanted ...string) {
	p.t.Helper()
	p.Kubectl(Definitions(p.t, wanted...)...)
	AwaitDefinitions(p.t, p.try)
}

// AwaitDefinitions waits until a cluster serves all its custom resources. It repeats kubectl wait, which fails at once
// if a definition has no status yet.
func AwaitDefinitions(t testing.TB, kubectl func(args ...string) (string, error)) {
	t.Helper()
	await.Within(4*time.Minute).Success(t, "established definitions", func() error {
		_, err := kubectl("wait", "--for", "condition=Established", "crd", "--all")
		return err
	})
}

// Definitions returns the arguments with which kubectl creates the definitions of [Plane.CRDs] in any cluster.
func Definitions(t testing.TB, wanted ...string) (apply []string) {
	t.Helper()
	missing := map[string]bool{}
	for _, name := range wanted {
		missing[name] = true
	}
	apply = []string{"apply", "--server-side"} // the longest do not fit the annotation of the other way
	for name, file := range definitions(t) {
		_, group, _ := strings.Cut(name, ".")
		for _, w := range wanted {
			if w == name || w == group {
				delete(missing, w)
				apply = append(apply, "--filename", file)
				break
			}
		}
	}
	if len(missing) > 0 {
		t.Fatalf("nobody defines these custom resources: %v", missing)
	}
	return apply
}

// definitions finds the file of each definition, by its name.
func definitions(t testing.TB) map[string]string {
	t.Helper()
	openshift := gotool(t, "", "list", "-m", "-f", "{{.Path}}@{{.Version}}", "github.com/openshift/api")
	found := map[string]string{}
	nameLine := regexp.MustCompile(`(?m)^  name: (\S+)$`) // the first is that of the metadata
	for module, pattern := range map[string]string{
		openshift: "*/v1*/zz_generated.crd-manifests/*.yaml", gateway: "config/crd/standard/*.yaml",
		catalogSources: "crds/*_catalogsources.yaml", clusterCatalogs: "config/base/catalogd/crd/bases/*.yaml",
	} {
		files, err := filepath.Glob(filepath.Join(moduleDir(t, module), pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "NoUpgrade.crd.yaml") { // with previews
				continue
			}
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			// The file of a stable version comes before that of an alpha version.
			if name := nameLine.FindSubmatch(text); name != nil && found[string(name[1])] == "" {
				found[string(name[1])] = file
			}
		}
	}
	return found
}

// moduleDir is where the Go command keeps a module, which it gets when it is not there.
func moduleDir(t testing.TB, module string) string {
	t.Helper()
	var got struct{ Dir string }
	// Not where go.mod is, which this would change.
	if err := json.Unmarshal([]byte(gotool(t, t.TempDir(), "mod", "download", "-json", module)), &got); err != nil {
		t.Fatal(err)
	}
	return got.Dir
}

func gotool(t testing.TB, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s: %v", strings.Join(args, " "), err)
	}
	return strings.TrimSpace(string(out))
}
