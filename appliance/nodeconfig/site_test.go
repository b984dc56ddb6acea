package nodeconfig_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// certificate only looks like a certificate. Plans copy it without parsing it.
const certificate = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"

func threeNodes() nodeconfig.Site {
	return nodeconfig.Site{
		Endpoints: nodeconfig.Near("west", []nodeconfig.Endpoint{
			{Host: "c.example:5000", Zone: "west"},
			{Host: "b.example:5000", Zone: "east"},
			{Host: "a.example:5000", Zone: "west"},
		}),
		CA: []byte(certificate),
		Upstreams: []nodeconfig.Upstream{
			{Name: "quay.io", Registry: "quay.io"},
			{Name: "team", Registry: "r.team.example:5443"},
		},
		Catalogs: []string{"quay.io/team/Operator_index:v4.18"},
	}
}

// The files and the notes of each plan must match the golden files byte for byte.
func TestPlans(t *testing.T) {
	named := threeNodes()
	named.Named, named.Search = true, []string{"quay.io", "r.team.example:5443"}
	plain := nodeconfig.Site{
		Endpoints: []nodeconfig.Endpoint{{Host: "localhost:5000", Plain: true}},
		Upstreams: []nodeconfig.Upstream{{Name: "docker.io", Registry: "docker.io"}},
	}
	offline := threeNodes()
	offline.Upstreams[1].Offline = true
	loaded := nodeconfig.Site{ // filled by a bundle and by pushes; has no upstream, and needs a login
		Endpoints: plain.Endpoints, Upstreams: []nodeconfig.Upstream{{Name: "quay.io", Registry: "quay.io"}},
		ShortNames: true, HubClosed: true,
	}
	for name, site := range map[string]nodeconfig.Site{
		"zones": threeNodes(), "named": named, "plain": plain, "offline": offline, "loaded": loaded,
	} {
		for _, r := range nodeconfig.Runtimes() {
			t.Run(name+"/"+string(r), func(t *testing.T) {
				golden(t, filepath.Join("testdata", name+"-"+string(r)+".txt"), describe(site.Plan(r)))
			})
		}
	}
}

func describe(p nodeconfig.Plan) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "effect: %s\n", p.Runtime.Effect())
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	if p.Needs != "" {
		fmt.Fprintf(&b, "needs: %s\n", p.Needs)
	}
	for _, f := range p.Files {
		fmt.Fprintf(&b, "\n-- %s --\n%s", f.Path, f.Content)
	}
	return b.Bytes()
}

func golden(t *testing.T, file string, got []byte) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, got, 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s differs: go test ./appliance/nodeconfig -update, and read the difference", file)
	}
}

// The order of the endpoints depends only on their zones and hosts.
func TestNearIsStable(t *testing.T) {
	some := []nodeconfig.Endpoint{{Host: "b", Zone: "1"}, {Host: "a", Zone: "2"}, {Host: "c", Zone: "2"}, {Host: "d"}}
	for zone, want := range map[string]string{"": "abcd", "1": "bacd", "2": "acbd", "3": "abcd"} {
		got := ""
		for _, e := range nodeconfig.Near(zone, some) {
			got += e.Host
		}
		if got != want {
			t.Errorf("from zone %q: %s, want %s", zone, got, want)
		}
	}
}
