package node_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

var update = flag.Bool("update", false, "rewrite the table of metrics in doc/reference.md")

const (
	manual     = "../../appliance/doc/reference.md"
	tableBegin = "<!-- The table is made by: go test ./test/node -run TestMetricsReference -update -->\n"
	tableEnd   = "<!-- End of the table of metrics. -->\n"
)

// The reference in the manual is made from what a running appliance exports, so
// neither has what the other has not.
func TestMetricsReference(t *testing.T) {
	faketime.Parallel(t)
	want := reference(exported(t))
	b, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok1 := strings.Cut(string(b), tableBegin)
	got, after, ok2 := strings.Cut(rest, tableEnd)
	if !ok1 || !ok2 {
		t.Fatalf("%s has no place for the table of metrics", manual)
	}
	if got == want {
		return
	}
	if !*update {
		t.Fatalf("the table of metrics in %s is not what is exported; run with -update", manual)
	}
	if err := os.WriteFile(manual, []byte(before+tableBegin+want+tableEnd+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// exported is all that an appliance exports which is also a cache, a centre or a site, on a disk or with a bucket.
func exported(t *testing.T) map[string]*dto.MetricFamily {
	t.Helper()
	n := startWithMetrics(t, appliance.Config{})
	n.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: quay.io}\n" +
		"spec: {offline: true, link: {monthlyBytes: 1G}}\n")
	n.zone("monthlyBytes: 1G")
	n.offerUpdate()
	n.apply(idleScanner)
	n.quota("{storage: 1Gi, openshift.io/image-tags: 100, openshift.io/imagestreams: 10}")
	n.apply("apiVersion: skerry.dev/v1\nkind: Webhook\nmetadata: {name: ci}\n" +
		"spec: {url: 'https://ci.test', suspend: true}\n")
	n.apply("apiVersion: skerry.dev/v1\nkind: LDAPIdentityProvider\nmetadata: {name: corp}\n" +
		"spec: {url: 'ldaps://127.0.0.1:1', ca: {name: missing}}\n") // without its CA, it is never dialled
	site := n.joinedSite().scrape()
	n.stop()
	bucket := config.Storage{Kind: "s3", Bucket: "images", Endpoint: openS3(t).url, KeyFile: t.TempDir() + "/key"}
	writeKey(t, bucket.KeyFile, "good")
	all := startWithMetrics(t, appliance.Config{Storage: bucket}).scrape()
	maps.Copy(all, site)
	maps.Copy(all, startWithMetrics(t, appliance.Config{Data: n.data, TLS: config.TLSSelf}).scrape())
	return all
}

// reference is the table of our metrics.
func reference(families map[string]*dto.MetricFamily) string {
	var b strings.Builder
	b.WriteString("| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(families)) {
		if f := families[name]; strings.HasPrefix(name, "skerry_") {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n",
				name, strings.ToLower(f.GetType().String()), labelsOf(f), strings.ReplaceAll(f.GetHelp(), "|", "\\|"))
		}
	}
	return b.String()
}

// labelsOf names the labels of a metric, and their values, which are all known.
func labelsOf(f *dto.MetricFamily) string {
	values := map[string]map[string]bool{}
	for _, m := range f.GetMetric() {
		for _, l := range m.GetLabel() {
			if values[l.GetName()] == nil {
				values[l.GetName()] = map[string]bool{}
			}
			values[l.GetName()][l.GetValue()] = true
		}
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		label := "`" + name + "`"
		// These labels have the names of objects.
		named := name == "directory" || name == "upstream" || name == "zone" || name == "quota" || name == "webhook"
		varying := f.GetName() == "skerry_health_problems" // it has only the present problems
		if !strings.HasSuffix(name, "version") && !named && !varying {
			label += ": " + strings.Join(slices.Sorted(maps.Keys(values[name])), ", ")
		}
		all = append(all, label)
	}
	return strings.Join(all, "; ")
}

// A dashboard or an alert that names a metric which does not exist is silent
// for ever. Histograms are named by their series.
func TestDashboardsAndAlertsNameWhatIsExported(t *testing.T) {
	faketime.Parallel(t)
	known := map[string]bool{"up": true} // Prometheus' own
	for name, f := range exported(t) {
		known[name] = true
		if f.GetType() == dto.MetricType_HISTOGRAM {
			known[name+"_bucket"], known[name+"_sum"], known[name+"_count"] = true, true, true
		}
	}
	names := regexp.MustCompile(`\b(up|skerry_\w+|process_\w+|go_\w+)\b`)
	for file, decode := range map[string]func([]byte, any) error{
		"../../packaging/grafana/skerry.json":          json.Unmarshal,
		"../../packaging/prometheus/skerry.rules.yaml": func(b []byte, v any) error { return yaml.Unmarshal(b, v) },
	} {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var doc any
		if err := decode(b, &doc); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		found := 0
		for _, expr := range expressions(doc) {
			for _, name := range names.FindAllString(expr, -1) {
				found++
				if !known[name] {
					t.Errorf("%s: no metric is called %s: %s", file, name, expr)
				}
			}
		}
		if found < 10 {
			t.Errorf("%s: only %d metrics found; where are its queries?", file, found)
		}
	}
}

// expressions are the queries in a dashboard or a file of rules, wherever they
// stand: everything called expr, and the queries of variables.
func expressions(doc any) (all []string) {
	switch doc := doc.(type) {
	case []any:
		for _, v := range doc {
			all = append(all, expressions(v)...)
		}
	case map[string]any:
		for k, v := range doc {
			if s, ok := v.(string); ok && (k == "expr" || k == "query") {
				all = append(all, s)
				continue
			}
			all = append(all, expressions(v)...)
		}
	}
	return all
}
