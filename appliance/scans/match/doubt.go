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
func (k packageKey) doubt() string {
	switch {
	case k.Unassessed != "":
		return k.Unassessed
	case k.system.unknown:
		return unknownRelease
	case !madeBy(k.system.Family, k.Vendor):
		return thirdParty
	case k.Version == "":
		return "no version"
	case !k.validVersion():
		return inventory.UnreadableVersion
	case k.system.Family == "alma" && k.Module == "" && strings.Contains(k.Version, ".module_el"):
		return "modular package without its module" // Trivy skips it
	}
	return ""
}

const (
	thirdParty     = "third-party package"
	unknownRelease = "no advisories for this release"
)

// validVersion asks the parser that Trivy uses.
func (k packageKey) validVersion() bool {
	var err error
	switch k.kind {
	case inventory.Dpkg:
		_, err = deb.NewVersion(k.SourceVersion)
	case inventory.Apk:
		_, err = apk.NewVersion(k.Version)
	case inventory.Node:
		_, err = npm.NewVersion(k.Version)
	case inventory.Python:
		_, err = pep440.Parse(k.Version)
	case inventory.Ruby:
		_, err = gem.NewVersion(k.Version)
	case inventory.DotNet, inventory.NuGet, inventory.Composer, inventory.Packagist:
		_, err = version.Parse(orderingOf(k.kind)(k.Version))
	case inventory.Go, inventory.Rust, inventory.Cargo:
		_, err = version.Parse(k.Version)
	default: // RPM and Maven compare any text, even ${project.version}
		return strings.ContainsAny(k.Version, "0123456789")
	}
	return err == nil
}
