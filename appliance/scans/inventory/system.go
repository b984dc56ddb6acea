package inventory

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
)

var errList = errors.New("the list of packages is damaged")

// ThirdParty is the vendor of a package that is not the distribution's, if it names none.
const ThirdParty = "third party"

// paragraphs reads blocks of "key: value" lines. It calls field for each line that does not continue another, and end
// after each block. It reports whether all lines had that form, and end always returned true.
func paragraphs(text string, field func(key, value string), end func() bool) (valid bool) {
	valid = true
	open := false
	for line := range strings.SplitSeq(text+"\n", "\n") {
		switch key, value, found := strings.Cut(line, ":"); {
		case line == "" || line == "\r":
			if open && !end() {
				valid = false
			}
			open = false
		case line[0] == ' ' || line[0] == '\t':
		case found:
			open = true
			field(key, strings.TrimSpace(value))
		default:
			valid = false
		}
	}
	return valid
}

func cutShort(text string) bool { return text != "" && !endsIn(text, "\n") }

// readDpkg reads the status file of dpkg, or the file of one package in a distroless image.
func readDpkg(name, text string) (*File, error) {
	f := &File{Kind: Dpkg}
	values := map[string]string{}
	repeated := false // two packages in one block
	field := func(key, value string) {
		key = strings.ToLower(key)
		repeated = repeated || key == "package" && values[key] != ""
		values[key] = value
	}
	valid := paragraphs(text, field, func() bool {
		defer clear(values)
		p := Package{Name: values["package"], Version: values["version"], Vendor: debVendor(values["maintainer"])}
		p.Origin = originOf(values["maintainer"], debianVersionMark().MatchString(p.Version))
		source, version, _ := strings.Cut(values["source"], " ")
		p.Source, p.SourceVersion = cmp.Or(source, p.Name), cmp.Or(strings.Trim(version, "( )"), p.Version)
		if p.Name != "" && !endsIn(values["status"], "config-files", "not-installed") {
			f.Packages = append(f.Packages, p)
		}
		return p.Name != ""
	})
	if !valid || repeated || path.Base(name) == "status" && cutShort(text) {
		return f, errList
	}
	return f, nil
}

// debVendor recognizes the third parties that Trivy knows. A Debian package does not say where it comes from.
func debVendor(maintainer string) string {
	known := []string{
		"support@docker.com", "@nvidia.com", "Google Cloud CLI Authors", "sapmachine@sap.com", "@hashicorp.com",
		"@microsoft.com", "@mongodb.com", "developers@lists.mariadb.org", "dev@couchdb.apache.org", "info@elastic.co",
		"nginx-packaging@f5.com", "@konghq.com", "@cloudflare.com", "support@influxdb.com", "support@gitlab.com",
		"contact@grafana.com", "@datadoghq.com", "@nodesource.com", "info@tailscale.com", "@openrobotics.org",
		"@osrfoundation.org",
	}
	if maintainer == "GitHub" || maintainer == "HashiCorp" ||
		slices.ContainsFunc(known, func(part string) bool { return strings.Contains(maintainer, part) }) {
		return ThirdParty
	}
	return ""
}

// readApk reads the installed packages of Alpine and Wolfi.
func (w *walker) readApk(_, text string) (*File, error) {
	f := &File{Kind: Apk}
	var p Package
	var dir, maintainer, commit string
	by := &owner{}
	repeated := false
	field := func(key, value string) {
		switch key {
		case "P":
			repeated = repeated || p.Name != ""
			p.Name, by.name = value, clip(value)
		case "V":
			p.Version, p.SourceVersion = value, value
		case "o":
			p.Source = value
		case "m":
			maintainer = value
		case "c":
			commit = value
		case "F":
			dir = value
		case "R":
			w.addOwned(path.Join(dir, value), by)
		}
	}
	valid := paragraphs(text, field, func() bool {
		named := p.Name != ""
		if named {
			p.Source = cmp.Or(p.Source, p.Name)
			p.Origin = originOf(maintainer, commit != "") // a distribution builds from Git
			by.origin = p.Origin
			f.Packages = append(f.Packages, p)
		}
		p, by = Package{}, &owner{}
		dir, maintainer, commit = "", "", ""
		return named
	})
	if !valid || repeated || cutShort(text) {
		return f, errList
	}
	return f, nil
}
