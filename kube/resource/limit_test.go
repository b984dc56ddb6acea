package resource_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

const (
	registryHead = "apiVersion: imageregistry.operator.openshift.io/v1\nmetadata: {name: cluster}\n"
	zoneStart    = "apiVersion: skerry.dev/v1\nkind: Zone\nmetadata: {name: a}\n"
	mapStart     = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
)

// numbered returns a text n times, with the number in it.
func numbered(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

func TestFilesAreLimited(t *testing.T) {
	t.Parallel()
	aliases := mapStart + "data:\n  a: &a " + strings.Repeat("x", 100_000) + "\n" + numbered(30, "  b%d: *a\n")
	for name, c := range map[string]struct{ file, want string }{
		"many documents":           {strings.Repeat("a: b\n---\n", 10_001), "limit of 10000"},
		"many values of JSON":      {strings.Repeat("{}", 10_001), "limit of 10000"},
		"many items":               {"kind: List\nitems:\n" + strings.Repeat("- {}\n", 10_001), "limit of 10000"},
		"many fields in all":       {strings.Repeat(numbered(1000, "a%d: b\n")+"---\n", 201), "limit of 200000"},
		"many fields in JSON":      {strings.Repeat(`{"a":[1`+strings.Repeat(",1", 999)+"]}", 201), "limit of 200000"},
		"aliases in two documents": {aliases + "---\n" + aliases, "line 37: aliases (*name) repeat more text"},
		"many keys":                {numbered(10_001, "a%d: b\n"), "more fields than the limit of 10000"},
		"deep JSON":                {strings.Repeat("[", 101) + strings.Repeat("]", 101), "limit of 100 levels"},
		"lists in lists":           {"[[[[[{}]]]]]", "limit of 4 levels"},
	} {
		_, err := resource.Objects([]byte(c.file))
		if !errors.Is(err, plain.ErrLimit) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	// The parser would report the bracket.
	_, err := resource.ObjectsToApply([]byte(mapStart + "data: [" + strings.Repeat("x", 1<<20)))
	if !errors.Is(err, plain.ErrLimit) {
		t.Errorf("a large object: %.200v", err)
	}
	twice := []byte(aliases + numbered(30, "  c%d: *a\n"))
	_, identified := resource.Identify(twice)
	_, decoded := resource.Decode(twice)
	for _, err := range []error{identified, decoded, resource.Read(twice, new(corev1.ConfigMap))} {
		if !errors.Is(err, plain.ErrLimit) {
			t.Errorf("one document with aliases: %.200v", err)
		}
	}
}

func TestLargeFilesOfPeopleAreRead(t *testing.T) {
	t.Parallel()
	list := "apiVersion: v1\nkind: List\nitems:\n" + numbered(5000, `- apiVersion: skerry.dev/v1
  kind: ResourceQuota
  metadata: {name: team%d, uid: 1b4e28ba-2fa1-11d2-883f-0016d3cca427, creationTimestamp: "2026-01-01T00:00:00Z"}
  spec: {namespace: team, hard: {storage: 10Gi}}
`)
	if parts, err := resource.Objects([]byte(list)); len(parts) != 5000 || err != nil {
		t.Errorf("a list of 5000 quotas: %d objects, %v", len(parts), err)
	}
	store(t, "apiVersion: config.openshift.io/v1\nkind: ImageDigestMirrorSet\nmetadata: {name: a}\n"+
		"spec:\n  imageDigestMirrors:\n"+
		numbered(5000, "  - source: quay.io/team/app%d\n    mirrors: [registry.example.com/team/app%[1]d]\n"))
	store(t, mapStart+"data:\n  ca.crt: |\n"+strings.Repeat("    "+strings.Repeat("A", 64)+"\n", 14_000))
}

func TestTheKindOfAListIsNotRepeatedWithoutALimit(t *testing.T) {
	t.Parallel()
	parts, err := resource.Objects([]byte("kind: AList\napiVersion: " + strings.Repeat("v", 1000) + "\nitems: [{}]"))
	if err != nil || len(parts) != 1 || string(parts[0].Text) != "{}" {
		t.Errorf("got %.100s, %v", parts, err)
	}
}

func TestExtremeQuantitiesAreRefusedInEveryField(t *testing.T) {
	t.Parallel()
	const limitRange = "apiVersion: v1\nkind: LimitRange\nmetadata: {name: a, namespace: team}\n"
	for path, doc := range map[string]string{
		"spec.hard.storage":         quotaHead + "spec: {namespace: team, hard: {storage: %s}}",
		"spec.link.monthlyBytes":    zoneStart + "spec: {link: {monthlyBytes: %s}}",
		"spec.limits[0].min.cpu":    limitRange + "spec: {limits: [{type: Pod, min: {cpu: %s}}]}",
		"spec.resources.limits.cpu": registryHead + "kind: Config\nspec: {resources: {limits: {cpu: %s}}}",
	} {
		for _, q := range []string{`"1e1000"`, `"1e-1000"`, `"1E+0100"`, "1e300", `"1.` + strings.Repeat("0", 63) + `"`} {
			_, err := resource.Decode(fmt.Appendf(nil, doc, q))
			if err == nil || !strings.Contains(err.Error(), path+": a quantity is limited to 64 characters") {
				t.Errorf("%s: %s: %v", path, q, err)
			}
		}
	}
	// The decoder of JSON takes any letter case, so it must not see this field. It would end with its own error.
	_, err := resource.Decode([]byte(quotaHead + "spec: {namespace: team, Hard: {storage: much}}"))
	if err == nil || !strings.HasPrefix(err.Error(), "spec.Hard: unknown field") {
		t.Errorf("a field in other letter case: %v", err)
	}
}

func TestStoredObjectsOpenPastTheLimits(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat(`{"a":`, 500) + "1" + strings.Repeat("}", 500)
	stored := []byte(`{"apiVersion":"imageregistry.operator.openshift.io/v1","kind":"Config",` +
		`"metadata":{"name":"cluster","labels":{"a":"1e999"}},"spec":{"observedConfig":` + deep +
		`,"resources":{"limits":{"cpu":"1e999999999","memory":"1Gi"}}}}`)
	shown, err := resource.Show(stored, 1, false)
	for _, want := range []string{`"cpu":"9223372036854775807","memory":"1Gi"`, `"a":"1e999"`, deep} {
		if err != nil || !strings.Contains(string(shown), want) {
			t.Errorf("no %.50s in %.300s, %v", want, shown, err)
		}
	}
	if text, err := resource.YAML(shown); err != nil || len(text) > 2*len(shown) {
		t.Errorf("%d bytes are %d as YAML, %v", len(shown), len(text), err)
	}
	if _, _, err := resource.Known(stored); err != nil {
		t.Errorf("as an object of a cluster: %v", err)
	}
	const largest = "9223372036854775807"
	for text, want := range map[string]string{
		`"1e-999999999"`: "1n", `"1E+400"`: largest, `1.5e400`: largest, "\"1e400\u00a0\"": largest,
		`"` + strings.Repeat("7", 65) + `k"`: largest, `"1e3"`: "1e3",
	} {
		var workload struct{ Spec corev1.PodSpec }
		err = resource.Unmarshal([]byte(`{"spec":{"overhead":{"cpu":`+text+`}}}`), &workload)
		if got := workload.Spec.Overhead.Cpu().String(); err != nil || got != want {
			t.Errorf("%s is %s, want %s (%v)", text, got, want, err)
		}
	}
}

func TestObjectsAreLimited(t *testing.T) {
	t.Parallel()
	const pruner = registryHead + "kind: ImagePruner\nspec: {schedule: %q}"
	for _, c := range [][2]string{
		{mapStart + "data: {a: &a " + strings.Repeat("x", 600_000) + ", b: *a}", "the limit is 1 MiB"},
		{mapStart + numbered(1000, "field%d: 1\n"), "and 900 more errors"},
		{zoneStart + "spec: {link: {windows: [" + strings.Repeat("{},", 201) + "]}}", "the limit is 200"},
		{fmt.Sprintf(pruner, strings.Repeat("1,", 512)+"1 * * * *"), "the limit is 1024"},
		{fmt.Sprintf(pruner, "TZ=UTC"), "expected times after the zone"},
	} {
		d, err := resource.Decode([]byte(c[0]))
		if err == nil {
			_, _, err = d.Revise(nil, resource.Stamp{})
		}
		if err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.100q: %.200v, want %s", c[0], err, c[1])
		}
	}
}

func TestChangesDoNotRepeatLongPaths(t *testing.T) {
	t.Parallel()
	doc := registryHead + "kind: Config\nspec: {observedConfig: {" + strings.Repeat("k", 1000) + ": {" +
		numbered(1000, "a%d: 1,") + "}}}"
	d, err := resource.Decode([]byte(doc))
	if err != nil {
		t.Fatal(err)
	}
	_, changes, err := d.Revise(nil, resource.Stamp{})
	if text, _ := json.Marshal(changes); err != nil || len(text) > 2*len(doc) {
		t.Errorf("%d bytes have changes of %d bytes, %v", len(doc), len(text), err)
	}
}

// Each object of a file is one object when it is read again.
func FuzzObjects(f *testing.F) {
	for _, seed := range []string{
		"a: 1\n---\nb: 2\n...\n# c\n---\n", `{"a":1} [{"b":2}]`, "kind: AList\nitems: [{a: 1}, {kind: B}, null]",
		"%YAML 1.1\n--- {a: &a 1, b: *a}", "--- \n", "{a: it's}", "[[[[[]]]]]", "\xff\xfea\x00",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		parts, _ := resource.Objects(file)
		for _, p := range parts {
			if again, err := resource.Objects(p.Text); err == nil && len(again) > 1 || !strings.HasPrefix(p.Place, "line ") {
				t.Errorf("%s: %q has %d objects", p.Place, p.Text, len(again))
			}
		}
	})
}

// A quota that is accepted has a limit that the metadata accepts.
func FuzzQuantity(f *testing.F) {
	for _, seed := range []string{"10Gi", "1e99", "1e999999999", "1e-999999999", "0.5", "-1", "9Ei", "1e4294967297"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := resource.Decode(fmt.Appendf(nil, quotaHead+"spec: {namespace: team, hard: {storage: %q}}", text))
		if err != nil {
			return
		}
		doc, _, _ := d.Revise(nil, resource.Stamp{})
		if q, err := resource.ReadQuota(doc); err != nil || q.Bytes < 1 || q.Bytes > 1<<60 {
			t.Errorf("%q is %d bytes, %v", text, q.Bytes, err)
		}
	})
}

// A schedule that is accepted is due later or never, and a window lies in the week.
func FuzzTimes(f *testing.F) {
	for _, seed := range []string{"0 0 * * *", "@every 1ns", "TZ=", "0 0 31 2 *", "22:00-06:00", "Sat Sun 24:00-24:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		const day = 24 * 60
		windows, _ := resource.ReadWindows([]string{text})
		for _, w := range windows {
			if w.From < 0 || w.From > 7*day || w.For < 0 || w.For > day {
				t.Errorf("%q is %+v", text, w)
			}
		}
		d, err := resource.Decode(fmt.Appendf(nil, registryHead+"kind: ImagePruner\nspec: {schedule: %q}", text))
		if err != nil {
			return
		}
		doc, _, _ := d.Revise(nil, resource.Stamp{})
		p, err := resource.ReadPruner(doc)
		if err != nil {
			t.Fatal(err)
		}
		now := time.Unix(1e9, 0)
		if next := p.Next(now); !next.IsZero() && !next.After(now) {
			t.Errorf("%q is due at %s", text, next)
		}
	})
}
