package release

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

// The files and folders of graph data.
const (
	versionFile = "version"
	rawFile     = "raw/metadata.json"
	channelsDir = "channels"
	blockedDir  = "blocked-edges"
)

// The keys in the metadata of a release.
const (
	keyPrefix   = "io.openshift.upgrades.graph."
	channelsKey = keyPrefix + "release.channels"
	manifestKey = keyPrefix + "release.manifestref"
)

// Data are the graph data of the vendor: the versions of each channel, and the updates that are forbidden or have a
// risk. They are immutable.
type Data struct {
	// Time is the time of the newest file. It is zero if the files have no times.
	Time time.Time

	files    map[string][]byte
	channels map[string]map[string]bool // the versions by channel; a version may end with +ARCHITECTURE
	added    map[string][]string        // further previous versions, by version
	blocks   map[string][]*blockedEdge  // by the version that they lead to, which may end with +ARCHITECTURE
}

// A blockedEdge forbids the updates from some versions, or names their risk.
type blockedEdge struct {
	from *regexp.Regexp // is searched in VERSION+ARCHITECTURE
	risk *FullRisk      // nil if the updates are forbidden
	file string
}

// A FullRisk is a risk with the rules by which a cluster finds out whether it is affected.
type FullRisk struct {
	URL           string            `json:"url"`
	Name          string            `json:"name"`
	Message       string            `json:"message"`
	MatchingRules []json.RawMessage `json:"matchingRules"`
}

// A dataParser fills Data from their files.
type dataParser struct {
	*Data
	tally       plain.Tally
	budget      naming.Budget
	expressions map[string]*regexp.Regexp
}

// parseData parses the files of graph data. Any file that cannot be parsed is an error, because it may name a risk.
func parseData(files map[string][]byte, newest time.Time) (*Data, error) {
	if text, is := files[versionFile]; is {
		if v := strings.TrimSpace(string(plain.Text(text))); !strings.HasPrefix(v, "1.") {
			return nil, fmt.Errorf("the graph data have the format %.40q, and Skerry knows the format 1: update Skerry", v)
		}
	}
	p := dataParser{expressions: map[string]*regexp.Regexp{}, Data: &Data{
		files: files, channels: map[string]map[string]bool{}, added: map[string][]string{},
		blocks: map[string][]*blockedEdge{},
	}}
	if newest.Unix() > 0 {
		p.Time = newest.UTC().Truncate(time.Second)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		var err error
		switch {
		case name == rawFile:
			err = p.parseRawMetadata(files[name])
		case path.Dir(name) == channelsDir:
			err = p.parseChannel(name, files[name])
		case path.Dir(name) == blockedDir:
			err = p.parseBlockedEdge(name, files[name])
		}
		if err != nil {
			return nil, fmt.Errorf("%.200s of the graph data: %w", name, err)
		}
	}
	return p.Data, nil
}

func (p *dataParser) decode(text []byte, into any) error {
	text = plain.Text(text)
	if err := p.tally.YAML(text); err != nil {
		return err
	}
	return yaml.Unmarshal(text, into)
}

func (p *dataParser) parseChannel(file string, text []byte) error {
	var doc struct {
		Name     string   `json:"name"`
		Versions []string `json:"versions"`
	}
	if err := p.decode(text, &doc); err != nil {
		return err
	}
	if doc.Name == "" {
		doc.Name = strings.TrimSuffix(path.Base(file), path.Ext(file))
	}
	if p.channels[doc.Name] == nil {
		p.channels[doc.Name] = map[string]bool{}
	}
	for _, v := range doc.Versions {
		if err := checkVersion(v); err != nil {
			return err
		}
		p.channels[doc.Name][v] = true
	}
	return nil
}

func (p *dataParser) parseBlockedEdge(file string, text []byte) error {
	var doc struct {
		FullRisk
		To   string `json:"to"`
		From string `json:"from"`
	}
	if err := p.decode(text, &doc); err != nil {
		return err
	}
	if err := checkVersion(doc.To); err != nil {
		return fmt.Errorf("to: %w", err)
	}
	if doc.From == "" {
		return errors.New("from is missing: expected a regular expression, such as .*")
	}
	b := &blockedEdge{file: file}
	if len(doc.MatchingRules) > 0 {
		b.risk = &doc.FullRisk
	}
	return p.addBlockedEdge(doc.To, doc.From, b)
}

// addBlockedEdge adds a block for the updates to a version from the versions that match an expression.
func (p *dataParser) addBlockedEdge(to, from string, b *blockedEdge) (err error) {
	if b.from = p.expressions[from]; b.from == nil {
		if _, err = p.budget.Tags(from); err == nil { // only to limit the size
			b.from, err = regexp.Compile(from)
		}
		if err != nil {
			return fmt.Errorf("from: %w", err)
		}
		p.expressions[from] = b.from
	}
	p.blocks[to] = append(p.blocks[to], b)
	return nil
}

// parseRawMetadata reads the updates that raw/metadata.json adds or removes.
func (p *dataParser) parseRawMetadata(text []byte) error {
	var doc map[string]map[string]string
	if err := p.decode(text, &doc); err != nil {
		return err
	}
	for _, version := range slices.Sorted(maps.Keys(doc)) {
		list := func(key string) []string {
			return strings.Fields(strings.ReplaceAll(doc[version][keyPrefix+key], ",", " "))
		}
		only := func(v string) string { return "^" + regexp.QuoteMeta(v) + `(\+|$)` }
		var wrong []error
		p.added[version] = append(p.added[version], list("previous.add")...)
		for _, next := range list("next.add") {
			p.added[next] = append(p.added[next], version)
		}
		for _, previous := range list("previous.remove") {
			wrong = append(wrong, p.addBlockedEdge(version, only(previous), &blockedEdge{}))
		}
		for _, next := range list("next.remove") {
			wrong = append(wrong, p.addBlockedEdge(next, only(version), &blockedEdge{}))
		}
		if from := doc[version][keyPrefix+"previous.remove_regex"]; from != "" {
			wrong = append(wrong, p.addBlockedEdge(version, from, &blockedEdge{}))
		}
		if err := cmp.Or(wrong...); err != nil {
			return err
		}
	}
	return nil
}

// Versions returns the versions of a channel for an architecture, oldest first. An unknown channel has none.
func (d *Data) Versions(channel, architecture string) (all []string) {
	for v := range d.channels[channel] {
		if short, only, _ := strings.Cut(v, "+"); only == "" || only == architecture {
			all = append(all, short)
		}
	}
	slices.SortFunc(all, compare)
	return slices.Compact(all)
}

// Has reports whether a channel has a version for an architecture.
func (d *Data) Has(channel, architecture, version string) bool {
	return d.channels[channel][version] || d.channels[channel][version+"+"+architecture]
}

// Channels returns the channels that have a version for an architecture, sorted.
func (d *Data) Channels(architecture, version string) (all []string) {
	qualified := version + "+" + architecture
	for name, versions := range d.channels {
		if versions[version] || versions[qualified] {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}
