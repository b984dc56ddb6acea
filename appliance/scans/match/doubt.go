package match

import (
	"strings"

	gem "github.com/aquasecurity/go-gem-version"
	npm "github.com/aquasecurity/go-npm-version/pkg"
	pep440 "github.com/aquasecurity/go-pep440-version"
	"github.com/aquasecurity/go-version/pkg/version"
	apk "github.com/knqyf263/go-apk-version"
	deb "github.com/knqyf263/go-deb-version"

	"skerry.dev/skerry/appliance/scans/inventory"
)

// doubt returns why it means nothing that a package has no findings, or "".
func (it item) doubt() string {
	switch {
	case it.Unassessed != "":
		return it.Unassessed
	case it.system.unknown:
		return unknownRelease
	case !madeBy(it.system.Family, it.Vendor):
		return thirdParty
	case it.Version == "":
		return "no version"
	case !it.validVersion():
		return "unreadable version"
	case it.system.Family == "alma" && it.Module == "" && strings.Contains(it.Version, ".module_el"):
		return "modular package without its module" // Trivy skips it
	}
	return ""
}

const (
	thirdParty     = "third-party package"
	unknownRelease = "no advisories for this release"
)

// validVersion asks the parser that Trivy uses.
func (it item) validVersion() bool {
	var err error
	switch it.kind {
	case inventory.Dpkg:
		_, err = deb.NewVersion(it.SourceVersion)
	case inventory.Apk:
		_, err = apk.NewVersion(it.Version)
	case inventory.Node:
		_, err = npm.NewVersion(it.Version)
	case inventory.Python:
		_, err = pep440.Parse(it.Version)
	case inventory.Ruby:
		_, err = gem.NewVersion(it.Version)
	case inventory.Go, inventory.Rust, inventory.Cargo:
		_, err = version.Parse(it.Version)
	default: // RPM and Maven compare any text, even ${project.version}
		return strings.ContainsAny(it.Version, "0123456789")
	}
	return err == nil
}
