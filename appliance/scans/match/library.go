package match

import (
	"context"
	"slices"
	"strings"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"github.com/aquasecurity/trivy/pkg/detector/library"
	fanal "github.com/aquasecurity/trivy/pkg/fanal/types"
	"go.etcd.io/bbolt"

	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// findLanguages looks at the buckets with names such as "npm::GitHub Security Advisory npm".
func (m *Matcher) findLanguages() error {
	visit := func(name []byte, b *bbolt.Bucket) error {
		language, _, found := strings.Cut(string(name), "::")
		if first, _ := b.Cursor().First(); found && first != nil {
			m.languages[language] = true
		}
		if language != "maven" && language != "pip" {
			return nil
		}
		return b.ForEachBucket(func(key []byte) error {
			m.addSpellings(language, string(key))
			return nil
		})
	}
	return db.Config{}.Connection().View(func(tx *bbolt.Tx) error { return tx.ForEach(visit) })
}

func spelling(language, name string) string { return language + " " + scan.Fold(name) }

// addSpellings records a name from the database. The file name of a jar can have the group, or only the artifact.
func (m *Matcher) addSpellings(language, name string) {
	keys := []string{spelling(language, name)}
	if _, artifact, found := strings.Cut(name, ":"); found {
		keys = append(keys, spelling(language, artifact))
	}
	for _, key := range keys {
		m.spellings[key] = append(m.spellings[key], name)
	}
}

// assessLibraries adds the packages of a language that one file has.
func (i *image) assessLibraries(ctx context.Context, f *inventory.File) {
	for _, p := range f.Packages {
		if p.Unassessed == "" && i.job.Database != "" {
			if driver, _ := library.NewDriver(fanal.LangType(f.Kind)); !i.languages[driver.Type()] {
				i.gap(scan.NoAdvisories, "the database has no advisories for %s packages", driver.Type())
				p.Unassessed = "no advisories for this language"
			}
		}
		i.add(ctx, item{Package: p, kind: f.Kind, file: f.Path})
	}
}

func (m *Matcher) matchLibrary(ctx context.Context, it item) ([]scan.Finding, error) {
	it.file, it.Inner = "", ""
	if findings, cached := m.libraries.Get(it); cached {
		return findings, nil
	}
	names := []string{it.Name}
	switch {
	case it.Probable:
		names = m.spellings[spelling("maven", it.Name)]
	case it.kind == inventory.Python: // Trivy does not treat a dot as a hyphen
		names = append(names, m.spellings[spelling("pip", it.Name)]...)
	}
	var packages []fanal.Package
	for _, name := range slices.Compact(names) {
		packages = append(packages, fanal.Package{Name: name, Version: it.Version})
	}
	found, err := library.Detect(ctx, fanal.LangType(it.kind), packages)
	if err != nil {
		return nil, err
	}
	findings := m.findingsOf(found)
	m.libraries.Add(it, findings)
	return findings, nil
}
