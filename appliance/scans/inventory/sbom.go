package inventory

import (
	"encoding/json"
	"net/url"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// isSBOM reports whether Trivy reads a file as an SBOM. Those in a Python wheel describe how it was built.
func isSBOM(name string) bool {
	return endsIn(name, ".spdx", ".spdx.json", ".cdx", ".cdx.json") && !strings.Contains(name, ".dist-info/sboms/")
}

// readSBOM reads the package URLs in a document of SPDX or CycloneDX.
func readSBOM(name, text string) (*File, error) {
	urls, err := packageURLs(text)
	if err != nil && strings.HasPrefix(name, "opt/bitnami/") { // nothing else describes the application
		return &File{Kind: SBOM}, errList
	}
	if err != nil {
		return single(SBOM, name, Package{}), nil
	}
	slices.Sort(urls)
	f := &File{Kind: SBOM}
	for _, u := range slices.Compact(urls) {
		if p := fromURL(u); p.Name != "" {
			f.Packages = append(f.Packages, p)
		}
	}
	if len(f.Packages) == 0 {
		return nil, nil
	}
	return f, nil
}

// An sbomPart is a document in JSON, or a package in it.
type sbomPart struct {
	PURL         string
	ExternalRefs []struct{ ReferenceLocator string }
	Packages     []sbomPart // of SPDX
	Components   []sbomPart // of CycloneDX
	Metadata     struct{ Component *sbomPart }
}

func (p *sbomPart) appendURLs(urls []string) []string {
	urls = append(urls, p.PURL)
	for _, reference := range p.ExternalRefs {
		urls = append(urls, reference.ReferenceLocator)
	}
	for _, part := range slices.Concat(p.Packages, p.Components) {
		urls = part.appendURLs(urls)
	}
	if p.Metadata.Component != nil {
		urls = p.Metadata.Component.appendURLs(urls)
	}
	return urls
}

// taggedURL finds a package URL in the text form of SPDX, or in the XML of CycloneDX.
var taggedURL = lazy.Regexp(`(?:\spurl\s+|<purl>\s*)(pkg:[^\s<]+)`)

func packageURLs(text string) (urls []string, err error) {
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		var document sbomPart
		err = json.Unmarshal([]byte(text), &document)
		return document.appendURLs(nil), err
	}
	if !strings.Contains(text, "SPDX") && !strings.Contains(text, "<bom") {
		return nil, errList
	}
	for _, found := range taggedURL().FindAllStringSubmatch(text, -1) {
		urls = append(urls, found[1])
	}
	return urls, nil
}

// fromURL reads a package URL, such as pkg:maven/org.example/shop@1.0?type=jar. If the text is none, or stands for an
// image or a file, the package has no name.
func fromURL(text string) Package {
	text, valid := strings.CutPrefix(text, "pkg:")
	text, _, _ = strings.Cut(text, "#")
	text, _, _ = strings.Cut(text, "?")
	kind, name, _ := strings.Cut(text, "/")
	version := ""
	if at := strings.LastIndexByte(name, '@'); at > 0 {
		name, version = name[:at], name[at+1:]
	}
	if !valid || name == "" || kind == "oci" || kind == "docker" || kind == "file" {
		return Package{}
	}
	p := Package{Kind: kindOfURL(kind), Name: unescape(name), Version: unescape(version)}
	switch {
	case p.Kind == "":
		p.Kind, p.Unassessed = SBOM, "no advisories for this type of package"
	case p.Kind == Go && p.Name == goLibrary:
		p = standardLibrary(p.Version)
		p.Kind = Go
	case p.Kind == Packagist:
		p = composerPackage(p.Name, p.Version)
		p.Kind = Packagist
	case p.Kind == Jar:
		p.Name = strings.ReplaceAll(p.Name, "/", ":")
	case p.Kind.System():
		p.Name = path.Base(p.Name)
	}
	return p
}

func unescape(text string) string {
	if unescaped, err := url.PathUnescape(text); err == nil {
		return unescaped
	}
	return text
}

// kindOfURL returns the kind for the type in a package URL, or "" if the database cannot have advisories for it.
func kindOfURL(urlType string) Kind {
	switch urlType {
	case "bitnami", "cargo", "cocoapods", "composer", "conan", "hex", "julia", "nuget", "pub", "swift":
		return Kind(urlType)
	}
	return map[string]Kind{
		"deb": Dpkg, "apk": Apk, "rpm": RPM, "maven": Jar, "npm": Node, "pypi": Python, "gem": Ruby, "golang": Go,
	}[urlType]
}
