package match

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/scans/inventory"
)

// managerOf returns the kind of the package list of a distribution, or "" if the database cannot cover it.
func managerOf(family string) inventory.Kind {
	switch family {
	case "debian", "ubuntu", "echo":
		return inventory.Dpkg
	case "alpine", "wolfi", "chainguard", "minimos":
		return inventory.Apk
	}
	if vendorsOf(family) != nil {
		return inventory.RPM
	}
	return ""
}

// vendorsOf returns how the vendors in the RPMs of a distribution begin.
func vendorsOf(family string) []string {
	switch family {
	case "redhat", "centos":
		return []string{"Red Hat", "CentOS"}
	case "alma":
		return []string{"AlmaLinux", "CloudLinux"}
	case "rocky":
		return []string{"Rocky"}
	case "oracle":
		return []string{"Oracle America"}
	case "amazon":
		return []string{"Amazon Linux", "Amazon.com"}
	case "photon":
		return []string{"VMware"}
	case "azurelinux", "cbl-mariner":
		return []string{"Microsoft Corporation"}
	case "sles", "slem", "opensuse-leap", "opensuse-tumbleweed":
		return []string{"SUSE", "openSUSE"}
	}
	return nil
}

// madeBy reports whether a package of that vendor is the distribution's own.
func madeBy(family, vendor string) bool {
	return vendor == "" || slices.ContainsFunc(vendorsOf(family), func(v string) bool {
		return strings.HasPrefix(vendor, v)
	})
}

// ofAnyDistribution reports whether Trivy matches a package of that vendor. It also matches those of other
// distributions, such as EPEL's on RHEL. Their findings count, but without findings they are unassessed.
func ofAnyDistribution(vendor string) bool {
	families := []string{"redhat", "alma", "rocky", "oracle", "amazon", "photon", "azurelinux", "sles"}
	return strings.HasPrefix(vendor, "Fedora Project") ||
		slices.ContainsFunc(families, func(family string) bool { return madeBy(family, vendor) })
}

// fixedOnly reports whether the database has only those vulnerabilities of a distribution that are fixed.
func fixedOnly(family string) bool {
	complete := []string{"debian", "ubuntu", "redhat", "centos", "azurelinux", "cbl-mariner", "echo"}
	return managerOf(family) != "" && !slices.Contains(complete, family)
}
