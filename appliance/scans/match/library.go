package match

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"github.com/aquasecurity/trivy/pkg/detector/library"
	fanal "github.com/aquasecurity/trivy/pkg/fanal/types"
	"github.com/aquasecurity/trivy/pkg/types"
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

// assessLibraries adds the packages of languages that one file has.
func (i *imageMatcher) assessLibraries(ctx context.Context, f *inventory.File) {
	for _, p := range f.Packages {
		kind := cmp.Or(p.Kind, f.Kind)
		switch {
		case kind.System():
			i.addGapAt("/"+f.Path+": ", &scan.Gap{
				Reason: scan.NoReader, Message: "Skerry cannot match packages of an operating system that only an SBOM lists",
			})
			p.Unassessed = "listed only in an SBOM"
		case p.Unassessed == "" && i.job.Database != "":
			if language := languageOf(kind); !i.languages[language] {
				i.addGap(scan.NoAdvisories, "the database has no advisories for %s packages", language)
				p.Unassessed = unknownLanguage
			}
		}
		i.add(ctx, packageKey{Package: p, kind: kind, file: f.Path})
	}
}

const unknownLanguage = "no advisories for this language"

// languageOf returns the name that the database has for the language of a kind of package.
func languageOf(kind inventory.Kind) string {
	driver, _ := library.NewDriver(fanal.LangType(kind))
	return driver.Type()
}

// A libraryResult is what the database says about a package of a language.
type libraryResult struct {
	findings []scan.Finding
	assumed  string // the full names that have given the findings to a probable jar
	doubt    string // why it means nothing if there are no findings
}

func (m *Matcher) matchLibrary(ctx context.Context, it packageKey) (r libraryResult, err error) {
	it.file, it.Inner = "", ""
	if r, cached := m.libraries.Get(it); cached {
		return r, nil
	}
	if it.Probable {
		r, err = m.matchProbable(ctx, it)
	} else {
		r, err = m.matchNamed(ctx, it)
	}
	if err == nil {
		m.libraries.Add(it, r)
	}
	return r, err
}

func (m *Matcher) matchNamed(ctx context.Context, it packageKey) (libraryResult, error) {
	if order := orderingOf(it.kind); order != nil {
		found, err := order.detect(it)
		return libraryResult{findings: m.findingsOf(found)}, err
	}
	names := []string{it.Name}
	if it.kind == inventory.Python { // Trivy does not treat a dot as a hyphen
		names = slices.Compact(append(names, m.spellings[spelling("pip", it.Name)]...))
	}
	found, err := it.detectAs(ctx, names)
	return libraryResult{findings: m.findingsOf(found)}, err
}

// detectAs lets Trivy match the version of the package under each of the names.
func (k packageKey) detectAs(ctx context.Context, names []string) ([]types.DetectedVulnerability, error) {
	var packages []fanal.Package
	for _, name := range names {
		packages = append(packages, fanal.Package{Name: name, Version: k.Version})
	}
	return library.Detect(ctx, fanal.LangType(k.kind), packages)
}
