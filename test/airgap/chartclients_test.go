package airgap_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const k3sChart = "apiVersion: helm.cattle.io/v1\nkind: HelmChart\nmetadata: {name: shop}\n" +
	"spec: {chart: '%s', version: '%s'}\n"

func TestReadyResolvesVersionsAsHelmDoes(t *testing.T) {
	s := newSite(t)
	url, host := s.serveCharts("1.15.0", "v1.16.0")
	s.carryChart(url, host, "1.15.0")
	s.carryChart(url, host, "v1.16.0")
	address := "oci://" + s.Addr + "/charts/shop"

	for format, usesHelm := range map[string]bool{
		k3sChart: true,
		"releases: [{name: shop, chart: '%s', version: '%s'}]":                                          true,
		"helm: {chart: '%s', version: '%s'}":                                                            true,
		"kind: ZarfPackageConfig\ncomponents: [{charts: [{url: '%s', version: '%s'}]}]":                 true,
		"apiVersion: fleet.cattle.io/v1alpha1\nkind: HelmOp\nspec: {helm: {repo: '%s', version: '%s'}}": false,
		"apiVersion: argoproj.io/v1alpha1\nkind: Application\n" +
			"spec: {source: {repoURL: '%s', targetRevision: '%s'}}": false,
	} {
		says := map[bool]string{true: "set the version to v1.16.0", false: "everything is here"}[usesHelm]
		s.ready(!usesHelm, []string{s.file(fmt.Sprintf(format, address, "~1.16"))}, says)
	}

	s.ready(true, []string{s.file(fmt.Sprintf(k3sChart, address, ""))}, "overlooks v1.16.0", "read the warnings")
	s.ready(true, []string{s.file(fmt.Sprintf(k3sChart, address, "v1.16.0"))}, "everything is here")
	s.ready(false, []string{s.file(fmt.Sprintf(k3sChart, address, "1.15"))}, "set the version to 1.15.0")
}

func TestABundleHasTheChartThatHelmTakes(t *testing.T) {
	s := newSite(t)
	url, host := s.serveCharts("1.15.0", "v1.16.0")
	s.carryChart(url, host, "1.15.0")
	s.carryChart(url, host, "v1.16.0")
	s.run("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "charts")

	disk, file := filepath.Join(t.TempDir(), "disk"), s.file(fmt.Sprintf(k3sChart, "oci://"+s.Addr+"/charts/shop", "1.x"))
	output := s.run("bundle", "create", disk, "--file", file, "--insecure", host, "--insecure", s.Addr)
	s.wantText(output, "charts/shop:1.15.0, a Helm chart", "charts/shop:v1.16.0, a Helm chart", "overlooks v1.16.0")
}

func TestALoadNamesTheRepositoriesBelowTheOwnHost(t *testing.T) {
	s := newSite(t)
	url, host := s.serveCharts("1.0.0")
	s.carryChart(url, host, "1.0.0")
	s.run("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "charts")

	disk, image := filepath.Join(t.TempDir(), "disk"), s.Addr+"/charts/shop:1.0.0"
	place := strings.Replace(s.Addr, ":", "-", 1) + "/charts/shop"
	s.run("bundle", "create", disk, image, "--insecure", s.Addr)
	s.wantText(s.run("bundle", "diff", disk, "-o", "json"), "skerry copy "+place+":TAG charts/shop")

	s.run("mv", "charts/shop", "old/shop")
	move := "skerry mv " + place + " charts/shop"
	s.wantText(s.run("bundle", "load", disk, "-o", "json"), move)
	if output := s.run("bundle", "load", disk); strings.Contains(output, "node-config") {
		t.Errorf("node-config does not help:\n%s", output)
	}

	files := []string{s.file(image), s.file("oci://" + image)}
	for _, file := range files {
		s.ready(false, []string{file}, move)
	}
	s.run(strings.Fields(move)[1:]...)
	for _, file := range files {
		s.ready(true, []string{file}, "everything is here")
	}
}
