package release_test

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
)

type dataFiles = map[string]string

// dataWith returns the files of graph data with one channel, and more files.
func dataWith(more dataFiles) dataFiles {
	all := dataFiles{
		"version":               "1.1.0\n",
		"channels/stable.yaml":  "name: stable\nversions: [0.9.0+amd64, 1.0.0, 1.0.1, 1.0.2, 1.0.3+arm64]",
		"channels/OWNERS":       "no: [yaml",
		"blocked-edges/._a.yml": "\x00",
	}
	maps.Copy(all, more)
	return all
}

func dataArchive(t *testing.T, folder string, files dataFiles) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, text := range files {
		err := w.WriteHeader(&tar.Header{Name: folder + name, Size: int64(len(text)), ModTime: time.Unix(1e9, 0)})
		if _, written := w.Write([]byte(text)); err != nil || written != nil {
			t.Fatal(err, written)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}

// readyNodes returns the releases 1.0.0 to 1.0.3. Each follows 0.9.0 and the release before it.
func readyNodes() (all []release.Node) {
	for i := range 4 {
		all = append(all, release.Node{
			Version: fmt.Sprintf("1.0.%d", i), Payload: fmt.Sprintf("a.example/r@sha256:%d", i), Ready: true,
			Previous: []string{"0.9.0", fmt.Sprintf("1.0.%d", i-1)},
		})
	}
	return all
}

// updatesIn writes the updates of an answer as [graph] reads them, with the names of their risks.
func updatesIn(a release.Answer) string {
	var all []string
	for _, e := range a.Edges {
		all = append(all, a.Nodes[e[0]].Version+">"+a.Nodes[e[1]].Version)
	}
	for _, c := range a.Conditional {
		for _, e := range c.Edges {
			all = append(all, e.From+"?"+e.To)
			for _, r := range c.Risks {
				all[len(all)-1] += ":" + r.Name
			}
		}
	}
	return strings.Join(all, " ")
}

func TestTheGraphFollowsTheGraphData(t *testing.T) {
	const a, b, raw = "blocked-edges/a.yaml", "blocked-edges/b.yaml", "raw/metadata.json"
	risk := func(name, from string) string {
		return "{to: 1.0.2, from: '" + from + "', name: " + name + ", matchingRules: [{type: Always}]}"
	}
	key := func(version, key, value string) string {
		return fmt.Sprintf(`{%q: {"io.openshift.upgrades.graph.%s": %q}}`, version, key, value)
	}
	for name, c := range map[string]struct {
		files      dataFiles
		arch, asks string
		want       string
	}{
		"previous":             {nil, "amd64", "", "1.0.0>1.0.1 1.0.1>1.0.2"},
		"one architecture":     {nil, "arm64", "", "1.0.0>1.0.1 1.0.1>1.0.2 1.0.2>1.0.3"},
		"asks without image":   {nil, "amd64", "0.9.0", "0.9.0>1.0.0 0.9.0>1.0.1 1.0.0>1.0.1 0.9.0>1.0.2 1.0.1>1.0.2"},
		"held back":            {nil, "s390x", "0.9.0", "1.0.0>1.0.1 1.0.1>1.0.2"},
		"asks outside":         {nil, "amd64", "1.0.3", "1.0.0>1.0.1 1.0.1>1.0.2"},
		"blocked":              {dataFiles{a: "{to: 1.0.2, from: '0[.]1[+]amd'}"}, "amd64", "", "1.0.0>1.0.1"},
		"blocked with a name":  {dataFiles{a: "{to: 1.0.2, from: .*, name: A}"}, "amd64", "", "1.0.0>1.0.1"},
		"blocked here":         {dataFiles{a: "{to: 1.0.2+amd64, from: .*}"}, "amd64", "", "1.0.0>1.0.1"},
		"blocked elsewhere":    {dataFiles{a: "{to: 1.0.2+s390x, from: .*}"}, "amd64", "", "1.0.0>1.0.1 1.0.1>1.0.2"},
		"blocked beats a risk": {dataFiles{a: risk("A", ".*"), b: "{to: 1.0.2, from: .*}"}, "amd64", "", "1.0.0>1.0.1"},
		"risks": {
			dataFiles{a: risk("A", ".*"), b: risk("B", "^1")},
			"amd64", "0.9.0",
			"0.9.0>1.0.0 0.9.0>1.0.1 1.0.0>1.0.1 0.9.0?1.0.2:A 1.0.1?1.0.2:A:B",
		},
		"previous.add": {
			dataFiles{raw: key("1.0.2", "previous.add", "1.0.0, 1.0.1")}, "amd64", "", "1.0.0>1.0.1 1.0.0>1.0.2 1.0.1>1.0.2",
		},
		"next.add": {
			dataFiles{raw: key("1.0.0", "next.add", "1.0.2")}, "amd64", "", "1.0.0>1.0.1 1.0.0>1.0.2 1.0.1>1.0.2",
		},
		"previous.remove": {dataFiles{raw: key("1.0.2", "previous.remove", "1.0.1")}, "amd64", "", "1.0.0>1.0.1"},
		"next.remove":     {dataFiles{raw: key("1.0.0", "next.remove", "1.0.1")}, "amd64", "", "1.0.1>1.0.2"},
		"remove_regex":    {dataFiles{raw: key("1.0.1", "previous.remove_regex", ".*")}, "amd64", "", "1.0.1>1.0.2"},
	} {
		d, err := release.ReadData(dataArchive(t, "./", dataWith(c.files)))
		if err != nil {
			t.Fatal(name, err)
		}
		answer := d.Answer(release.Query{Channel: "stable", Architecture: c.arch, Version: c.asks}, readyNodes())
		if got := updatesIn(answer); got != c.want {
			t.Errorf("%s: updates %q, want %q", name, got, c.want)
		}
		text, _ := json.Marshal(answer)
		if g, err := release.ParseGraph(text); err != nil || !reflect.DeepEqual(g, answer.Graph()) {
			t.Errorf("%s: the parsed answer is another graph; error %v", name, err)
		}
	}
}

func TestNoUpdateLeadsToAReleaseThatIsNotReady(t *testing.T) {
	d, err := release.ReadData(dataArchive(t, "", dataWith(nil)))
	if err != nil {
		t.Fatal(err)
	}
	nodes := readyNodes()
	nodes[1].Ready = false
	q := release.Query{Channel: "stable", Architecture: "amd64"}
	if got := updatesIn(d.Answer(q, nodes)); got != "1.0.1>1.0.2" {
		t.Errorf("updates %q", got)
	}
	if got := updatesIn(d.Answer(q, append(nodes, readyNodes()[1]))); got != "1.0.0>1.0.1 1.0.1>1.0.2" {
		t.Errorf("with a second image that is ready: updates %q", got)
	}
	q.Architecture, q.Version = release.Multi, "1.0.1"
	text, _ := json.Marshal(d.Answer(q, nodes[:2]))
	const want = `{"version":1,"nodes":[{"version":"1.0.0","payload":"a.example/r@sha256:0","metadata":{` +
		`"io.openshift.upgrades.graph.release.channels":"stable","io.openshift.upgrades.graph.release.manifestref":` +
		`"sha256:0","release.openshift.io/architecture":"multi"}},{"version":"1.0.1","payload":"","metadata":{}}],` +
		`"edges":[],"conditionalEdges":[]}`
	if string(text) != want {
		t.Errorf("the answer for a change to multi is\n%s, want\n%s", text, want)
	}
}

func TestEachFormOfGraphDataGivesOneArchive(t *testing.T) {
	files, dir := dataWith(dataFiles{"blocked-edges/a.yaml": "\ufeffto: 1.0.2\r\nfrom: .*\r\n"}), fstest.MapFS{}
	for name, text := range files {
		dir[name] = &fstest.MapFile{Data: []byte(text), ModTime: time.Unix(1e9, 5)}
	}
	want, err := release.ReadDataDir(dir)
	if err != nil || want.Time.Unix() != 1e9 {
		t.Fatal(want, err)
	}
	if got := want.Versions("stable", "amd64"); !slices.Equal(got, []string{"0.9.0", "1.0.0", "1.0.1", "1.0.2"}) {
		t.Errorf("versions %q", got)
	}
	for _, form := range []*bytes.Buffer{
		dataArchive(t, "", files), dataArchive(t, "/var/lib/cincinnati-graph-data/", files), bytes.NewBuffer(want.Archive()),
	} {
		if got, err := release.ReadData(form); err != nil || !bytes.Equal(got.Archive(), want.Archive()) {
			t.Errorf("another archive, error %v", err)
		}
	}
	packed := want.Archive()
	if _, err := release.ReadData(bytes.NewReader(packed[:len(packed)-4])); err == nil {
		t.Error("an archive without its end was read")
	}
}

func TestGraphDataWithAnUnreadableFileAreRefused(t *testing.T) {
	const block = "blocked-edges/a.yaml"
	for _, c := range []struct{ name, text, want string }{
		{block, "to: [", block},
		{block, "{to: 1.0, from: .*}", "not a version"},
		{block, "{to: 1.0.0}", "from is missing"},
		{block, "{to: 1.0.0, from: '('}", "from: error parsing regexp"},
		{block, "{to: 1.0.0, from: '" + strings.Repeat("a{1000}", 30) + "'}", "over the limit"},
		{block, strings.Repeat(" ", 1<<20+1), "over the limit"},
		{"channels/b.yaml", "versions: [new]", "not a version"},
		{"raw/metadata.json", "[]", "raw/metadata.json"},
		{"version", "2.0.0", "update Skerry"},
		{"old/channels/b.yaml", "", "keep only one"},
	} {
		_, err := release.ReadData(dataArchive(t, "", dataWith(dataFiles{c.name: c.text})))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %.40q: error %v, want %q", c.name, c.text, err, c.want)
		}
	}
	if _, err := release.ReadData(dataArchive(t, "", dataFiles{"version": "1"})); !errors.Is(err, release.ErrNoData) {
		t.Errorf("no channels: error %v", err)
	}
	many := dataFiles{}
	for i := range 20_001 {
		many[fmt.Sprintf("channels/%d.yaml", i)] = ""
	}
	if _, err := release.ReadData(dataArchive(t, "", many)); !errors.Is(err, plain.ErrLimit) {
		t.Errorf("too many files: error %v", err)
	}
}
