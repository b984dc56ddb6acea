//go:build bench

package main_test

import (
	"encoding/json"
	"fmt"
	mathrand "math/rand/v2"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/skerry"
)

// BenchmarkCatalog filters a catalog of 250 MiB to the newest version of each package. GNU time measures the memory,
// because a direct child would inherit the peak of this process.
func BenchmarkCatalog(b *testing.B) {
	const packages, secondsMax, mebibytesMax = 250, 15, 256
	v, home := releasetest.StartVendor(b), b.TempDir()
	v.Add("operator", releasetest.NewImage(b, "amd64", nil, nil))
	files := map[string]string{}
	for i := range uint64(packages) {
		files[fmt.Sprintf("configs/p%d/catalog.json", i)] = operatorPackage(i, v.Host+"/bundle:operator")
	}
	v.Add("v1", releasetest.NewImage(b, "amd64", nil, files))
	for b.Loop() {
		cmd := exec.CommandContext(b.Context(), "/usr/bin/time", "-f", "%M",
			skerry.Binary(b), "bundle", "create", b.TempDir(), "-f", "-", "--insecure", v.Host)
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home}
		cmd.Stdin = strings.NewReader("kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\n" +
			"mirror: {operators: [{catalog: '" + v.Host + "/index:v1'}]}")
		out, err := cmd.CombinedOutput()
		if err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		words := strings.Fields(string(out))
		peak, err := strconv.ParseFloat(words[len(words)-1], 64)
		cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		b.ReportMetric(cpu.Seconds(), "cpu-s")
		b.ReportMetric(peak/1024, "MiB")
		if err != nil || cpu.Seconds() > secondsMax || peak/1024 > mebibytesMax {
			b.Errorf("%s of CPU and %.0f MiB (%v); the limits are %d s and %d MiB", cpu, peak/1024, err, secondsMax,
				mebibytesMax)
		}
	}
}

// operatorPackage returns a package of 1 MiB, whose bundles embed their manifests.
func operatorPackage(number uint64, image string) string {
	const versions, manifestBytes = 16, 48 << 10
	random := mathrand.New(mathrand.NewPCG(number, 0))
	var text strings.Builder
	var entries []string
	for version := range versions {
		var manifest []byte
		for len(manifest) < manifestBytes {
			manifest = fmt.Appendf(manifest, `"field%d":{"type":"string"},`, random.IntN(1000))
		}
		data, _ := json.Marshal(manifest) // bytes can always be encoded
		fmt.Fprintf(&text, `{"schema":"olm.bundle","package":"p%d","name":"v%d","image":%q,
			"properties":[{"type":"olm.bundle.object","value":{"data":%s}}]}`, number, version, image, data)
		entries = append(entries, fmt.Sprintf(`{"name":"v%d","replaces":"v%d"}`, version, version-1))
	}
	fmt.Fprintf(&text, `{"schema":"olm.package","name":"p%d","defaultChannel":"stable"}
		{"schema":"olm.channel","package":"p%[1]d","name":"stable","entries":[%s]}`, number, strings.Join(entries, ","))
	return text.String()
}
