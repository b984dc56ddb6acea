package imageset_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
)

func TestAVersionThatHelmOverlooksIsStillNeeded(t *testing.T) {
	k3s := func(chart string) string {
		return "apiVersion: helm.cattle.io/v1\nkind: HelmChart\nspec: {version: 1.x, " + chart + "}\n"
	}
	flux := fluxSource("HelmRepository", "{type: oci, url: 'oci://r.test/a'}") +
		fluxRelease("{chart: {spec: {chart: app, version: 1.x, sourceRef: {kind: HelmRepository, name: shop}}}}")
	set, err := newChartServers(t).resolve(t, withRepository(chartsURL, "{name: app, version: 1.9.0}"))
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		text, repository, tags string
		warns                  bool
	}{
		"Helm and a registry":    {k3s("chart: 'oci://r.test/a/app'"), "/r.test/a/app:", "1.9.0 v1.10.0", true},
		"Helm and an index.yaml": {k3s("repo: 'https://r.test', chart: app"), "/charts/app:", "v1.10.0", true},
		"Flux":                   {flux, "/r.test/a/app:", "1.9.0", false},
	} {
		t.Run(name, func(t *testing.T) {
			loaded := loadedChart(set.Made[0])
			loaded.Image = c.repository + "1.9.0 v1.10.0"
			write(t, "all.yaml", c.text)
			file := joined(t, "all.yaml")
			file.Charts = loaded
			needs, err := file.Needs(t.Context(), nil, nil)
			if err != nil {
				t.Fatal(err)
			}

			var tags []string
			for _, image := range needs.Images {
				if tag, isChart := strings.CutPrefix(image.Name, c.repository); isChart {
					tags = append(tags, tag)
				}
			}
			if !slices.Equal(tags, strings.Fields(c.tags)) {
				t.Errorf("the needed versions are %q, want %s", tags, c.tags)
			}

			remarks := fmt.Sprint(needs.Remarks)
			if !strings.Contains(remarks, "overlooks v1.10.0") || strings.Contains(remarks, api.WarningNote) != c.warns {
				t.Errorf("the remarks are %s", remarks)
			}
		})
	}
}
