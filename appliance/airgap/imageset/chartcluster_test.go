package imageset_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestImagesThatDependOnTheClusterGetAWarning(t *testing.T) {
	const (
		follows   = "{{ .Capabilities.KubeVersion.Version }}"
		older     = `semverCompare "<1.35" .Capabilities.KubeVersion.Version`
		openShift = `{{ if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}ubi{{ else }}1{{ end }}`
	)
	for _, c := range []struct{ tag, metadata, options, want string }{
		{tag: "1"},
		{tag: follows, want: "kubeVersion"},
		{tag: follows, options: "kubeVersion: 1.34.3"},
		{tag: follows, metadata: "kubeVersion: '>=1.20.0'", want: "kubeVersion"},
		{tag: "{{ if " + older + " }}0{{ end }}1", want: "would need r.test/app:01"},
		{tag: "{{ if " + older + ` }}{{ fail "too old" }}{{ end }}` + follows}, // there is no third rendering
		{tag: `{{ if hasSuffix ".1" .Capabilities.KubeVersion.Version }}{{ fail "no" }}{{ end }}1`},
		{tag: openShift, want: "apiVersions"},
		{tag: openShift + follows, want: "kubeVersion and apiVersions"},
		{tag: openShift, options: "kubeVersion: 1.34.3"},
		{tag: openShift, options: "apiVersions: [a.test/v1]"},
	} {
		t.Chdir(t.TempDir())
		write(t, "app/Chart.yaml", "apiVersion: v2\nname: app\nversion: 1.0.0\n"+c.metadata)
		write(t, "app/templates/a.yaml", pod("{containers: [{image: 'r.test/app:"+c.tag+"'}]}"))
		text := kind + "  helm: {local: [{name: app, path: app, " + c.options + "}]}"
		set, err := imagesOf(t, text, nil)
		if err != nil {
			t.Fatal(err)
		}

		_, needs := needsOf(t, text)
		for _, got := range [][]string{set.Warnings, needs.Remarks} {
			if len(got) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(got), c.want) || len(set.Images) != 1 {
				t.Errorf("%+v: the warnings are %q, and the images %q", c, got, set.Images)
			}
		}
		if c.want != "" && !strings.Contains(fmt.Sprint(needs.Remarks), api.WarningNote) {
			t.Errorf("%q is no warning", needs.Remarks)
		}
	}
}
