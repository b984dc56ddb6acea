package release_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/openshift/release"
)

// graph parses words: a version, an update such as 1.0.0>1.0.1, or a conditional update such as 1.0.0?1.0.1.
func graph(words string) (*release.Graph, error) {
	nodes, edges, conditional := []release.Release{}, [][]int{}, []any{}
	node := func(v string) int {
		r := release.Release{Version: v}
		if !slices.Contains(nodes, r) {
			nodes = append(nodes, r)
		}
		return slices.Index(nodes, r)
	}
	for word := range strings.FieldsSeq(words) {
		ends := strings.FieldsFunc(word, func(r rune) bool { return r == '>' || r == '?' })
		edge := []int{node(ends[0]), node(ends[len(ends)-1])}
		if strings.Contains(word, ">") {
			edges = append(edges, edge)
		} else if len(ends) == 2 {
			conditional = append(conditional, map[string]any{
				"edges": []any{map[string]string{"from": ends[0], "to": ends[1]}},
				"risks": []any{map[string]string{"name": "Leak"}, map[string]string{"name": "Hang"}},
			})
		}
	}
	text, err := json.Marshal(map[string]any{"nodes": nodes, "edges": edges, "conditionalEdges": conditional})
	if err != nil {
		return nil, err
	}
	return release.ParseGraph(text)
}

// selected describes the selections for channels, each of which is written as NAME MIN MAX OPTIONS. - is no version.
func selected(t *testing.T, channels string) string {
	t.Helper()
	graphs := map[string]string{
		"stable-4.18": "4.18.1>4.18.2 4.18.2>4.18.9",
		"stable-4.19": "4.18.9>4.19.1 4.19.1>4.19.9 4.19.9>4.19.10",
		"stable-4.20": "4.20.10 4.19.9>4.20.1 4.19.9>4.20.2 4.20.1>4.20.3 4.20.2>4.20.3 4.20.3>4.20.10 " +
			"4.19.9?4.20.10 4.20.0-rc.1?4.20.1",
		"fast-4.20":   "4.20.3>4.20.10 4.20.10>4.20.11 4.20.12",
		"eus-4.18":    "4.18.1>4.18.9",
		"stable-4.22": "4.21.1>4.22.1",
		"stable-5.0":  "4.22.1>5.0.1",
		"nightly":     "4.1.0",
	}
	var wanted []release.Channel
	for c := range strings.SplitSeq(channels, ", ") {
		f := strings.Split(strings.ReplaceAll(c+" - -", " -", " "), " ")
		wanted = append(wanted, release.Channel{
			Name: f[0], MinVersion: f[1], MaxVersion: f[2],
			Full: slices.Contains(f, "full"), ShortestPath: slices.Contains(f, "shortest"),
		})
	}
	if err := release.Check(wanted); err != nil {
		return err.Error()
	}
	asked := map[string]bool{}
	all, err := release.Select(wanted, func(name string) (*release.Graph, error) {
		if asked[name] || name == "stable-4.21" {
			return nil, errors.New("no answer")
		}
		asked[name] = true
		return graph(graphs[name])
	})
	if err != nil {
		return err.Error()
	}
	var words []string
	for _, s := range all {
		for _, r := range s.Releases {
			words = append(words, r.Version)
		}
		for _, r := range s.Risks {
			words = append(words, fmt.Sprintf("%s(%s>%s)", r.Name, r.From, r.To))
		}
		if s.Hole != "" {
			words = append(words, "hole:", s.Hole)
		}
		words = append(words, "|")
	}
	return strings.Join(words[:len(words)-1], " ")
}

func TestVersionsOfChannels(t *testing.T) {
	for _, c := range []struct{ rule, channels, want string }{
		{"the newest", "stable-4.20", "4.20.10"},
		{"full", "stable-4.20 - - full", "4.19.9 4.20.0-rc.1 4.20.1 4.20.2 4.20.3 4.20.10"},
		{"to the newest", "stable-4.20 4.20.2", "4.20.2 4.20.3 4.20.10"},
		{"from the first", "stable-4.20 - 4.20.1", "4.19.9 4.20.0-rc.1 4.20.1"},
		{"both ends are included", "stable-4.20 4.20.1 4.20.3", "4.20.1 4.20.2 4.20.3"},
		{"ends need not exist", "stable-4.20 4.20.0 4.20.7", "4.20.1 4.20.2 4.20.3"},
		{"full does not widen a range", "stable-4.20 4.20.3 - full", "4.20.3 4.20.10"},
		{"the newest step first", "stable-4.20 4.19.9 4.20.3 shortest", "4.19.9 4.20.2 4.20.3"},
		{"conditional updates do not count", "stable-4.20 4.19.9 - shortest", "4.19.9 4.20.2 4.20.3 4.20.10"},
		{"a path without ends", "stable-4.20 - - shortest", "4.20.10"},
		{"a path from the first", "stable-4.20 - 4.20.1 shortest", "4.19.9 4.20.1"},
		{
			"risks if there is no other way", "stable-4.20 4.20.0-rc.1 4.20.3 shortest",
			"4.20.0-rc.1 4.20.1 4.20.3 Leak(4.20.0-rc.1>4.20.1) Hang(4.20.0-rc.1>4.20.1)",
		},
		{
			"no path", "stable-4.20 4.20.1 4.20.2 shortest",
			"4.20.1 hole: no updates lead from 4.20.1 to 4.20.2",
		},
		{
			"one minor version", "stable-4.20 4.20.3 4.20.3, fast-4.20 4.20.11 4.20.11",
			"4.20.3 | 4.20.11 | 4.20.3 4.20.10 4.20.11",
		},
		{
			"nothing leads to the upper end", "stable-4.20 4.20.1 4.20.1, fast-4.20",
			"4.20.1 | 4.20.12 | 4.20.1 hole: no updates lead from 4.20.1 to 4.20.12",
		},
		{
			"through each minor version", "stable-4.20 4.20.3 4.20.3, stable-4.18 4.18.1 4.18.1",
			"4.20.3 | 4.18.1 | 4.18.1 4.18.2 4.18.9 4.19.1 4.19.9 4.20.2 4.20.3",
		},
		{
			"an odd version has no EUS channel", "eus-4.18 4.18.1 4.18.1, stable-4.20",
			"4.18.1 | 4.20.10 | 4.18.1 4.18.9 4.19.1 4.19.9 4.20.2 4.20.3 4.20.10",
		},
		{
			"no path across", "stable-4.20, fast-4.20",
			"4.20.10 | 4.20.12 | 4.20.10 hole: no updates lead from 4.20.10 to 4.20.12",
		},
		{"the next major version", "stable-4.22, stable-5.0", "4.22.1 | 5.0.1 | 4.22.1 5.0.1"},
	} {
		if got := selected(t, c.channels); got != c.want {
			t.Errorf("%s: %s\ngot  %s\nwant %s", c.rule, c.channels, got, c.want)
		}
	}
}

func TestChannelsThatSelectNothing(t *testing.T) {
	for channels, want := range map[string]string{
		"stable-4.20, stable-4.20 4.20.1":    "stable-4.20 is named twice",
		" 4.20.1":                            "has no name",
		"stable-4.20 4.20":                   `"4.20" is not a version`,
		"stable-4.20 - v4.20.1":              `"v4.20.1" is not a version`,
		"stable-4.20 4.20.10 4.20.3":         "swap them",
		"stabel-4.20":                        "stabel-4.20 has no releases",
		"stable-4.20 4.20.4 4.20.9":          "no release from 4.20.4 to 4.20.9",
		"stable-4.20 4.20.4 - shortest":      "no release 4.20.4: choose from its releases, which go from 4.19.9 to 4.20.10",
		"stable-4.20 4.20.1 4.20.4 shortest": "no release 4.20.4",
		"stable-4.18 4.18.0, stable-4.20":    "no release 4.18.0",
		"stable-4.20, stable-4.22":           "stable-4.21: no answer",
		"nightly, stable-4.20":               "hole: no updates lead from 4.1.0",
	} {
		if got := selected(t, channels); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", channels, got, want)
		}
	}
}

func TestAnswersThatAreNoGraph(t *testing.T) {
	const one = `{"nodes":[{"version":"4.1.0"}`
	for text, want := range map[string]string{
		"<html>":                        "invalid character",
		`{"kind":"missing_params"}`:     "no list of nodes",
		`{"nodes":[{"version":"4.1"}]}`: "is not a version",
		one + `,{"version":"4.1.0"}]}`:  "4.1.0 twice",
		one + `],"edges":[[0,1]]}`:      "edges[0] does not connect",
		one + `],"edges":[[-1,0]]}`:     "edges[0] does not connect",
		one + `],"edges":[[0]]}`:        "edges[0] does not connect",
	} {
		if _, err := release.ParseGraph([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
