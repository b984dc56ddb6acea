package ready

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/kube/usage"
)

var errOtherCatalog = errors.New("the cluster does not get this catalog from here")

// A catalogResult is the result of readCatalog.
type catalogResult struct {
	packages olm.Catalog
	err      error
}

// checkSubscriptions checks that the operators from this registry's catalogs can continue. It also checks them against
// the catalogs for the given versions of OpenShift.
func (k *readinessCheck) checkSubscriptions(ctx context.Context, versions []string) {
	if err := k.cluster.SubscriptionsUnread; err != nil {
		k.addNote(fmt.Sprintf("%sthe updates of operators: %v; for a missing permission, upgrade the chart, or apply "+
			"access.yaml of packaging/kubernetes again", api.UncheckedNote, err))
	}

	for _, s := range k.cluster.Subscriptions {
		if len(s.Catalogs) == 0 {
			k.reportAbsentCatalog(s)
		}
		if !k.checkSubscription(ctx, s, s.Catalogs) {
			continue
		}

		for _, version := range versions {
			next := slices.Clone(s.Catalogs)
			for i, image := range next {
				next[i] = olm.ForRelease(image, version)
			}
			if !k.checkSubscription(ctx, s, next) {
				k.addNote(fmt.Sprintf("%sthe operators after the update, because %s is absent or incomplete",
					api.UncheckedNote, strings.Join(next, ", ")))
			}
		}
	}
}

// reportAbsentCatalog reports an operator that gets no updates. That is a problem only for a catalog of this registry,
// because an administrator may turn others off on purpose.
func (k *readinessCheck) reportAbsentCatalog(s usage.Subscription) {
	const catalogs = "skerry node-config openshift prints the catalogs of this registry"
	switch {
	case strings.HasPrefix(s.AbsentSource, "skerry-"):
		k.addProblem("%s has no CatalogSource %s: correct spec.source and spec.sourceNamespace, or %s",
			s.Name, s.AbsentSource, applyNodeConfig)
	case s.AbsentSource != "":
		k.addNote(fmt.Sprintf("%s%s gets no updates, because there is no CatalogSource %s in its sourceNamespace: "+
			"correct spec.source and spec.sourceNamespace; %s", api.WarningNote, s.Name, s.AbsentSource, catalogs))
	default:
		k.addNote(fmt.Sprintf("%s%s gets no updates, because it selects no available catalog: correct its spec.source; %s",
			api.WarningNote, s.Name, catalogs))
	}
}

// checkSubscription adds a problem if a subscription can continue with none of the catalogs. It reports whether the
// cluster gets any of them from this registry.
func (k *readinessCheck) checkSubscription(ctx context.Context, s usage.Subscription, catalogs []string) bool {
	wanted := olm.Subscription{
		Package: s.Package, Channels: s.Channels, Start: s.Start, Range: s.Range,
		Installed: olm.Offer{Name: s.Installed, Version: cmp.Or(s.Version, olm.VersionInName(s.Installed))},
	}

	var problem, unknown string
	var closest olm.Obstacle
	ours := false
	for _, image := range catalogs {
		c, known := k.cluster.catalogs[image]
		if !known {
			c.packages, c.err = k.readCatalog(ctx, image)
			k.cluster.catalogs[image] = c
		}
		ours = ours || !errors.Is(c.err, errOtherCatalog)

		switch obstacle := c.packages.Obstacle(wanted); {
		case c.err != nil:
			unknown = fmt.Sprintf("%s: %v", image, c.err)
		case obstacle == olm.NoObstacle:
			k.checkUpdateImages(ctx, s, c.packages.UpdateImages(wanted))
			return true
		case obstacle == olm.MissingUpdate && wanted.Installed.Version == "":
			unknown = "the version of " + s.Installed + " is unknown"
		case obstacle > closest:
			closest = obstacle
			problem = image + " " + describeObstacle(c.packages, wanted)
		}
	}

	switch {
	case !ours:
	case unknown != "":
		k.addNote(api.UncheckedNote + s.Name + ": " + unknown)
	default:
		k.addProblem("%s cannot continue, because %s", s.Name, problem)
	}
	return ours
}

func describeObstacle(c olm.Catalog, s olm.Subscription) string {
	const remedy = "add it to the ImageSetConfiguration, and load a new bundle"
	switch c.Obstacle(s) {
	case olm.MissingPackage:
		return fmt.Sprintf("has no package %s: %s", s.Package, remedy)
	case olm.MissingChannel:
		text := fmt.Sprintf("has no channel %s of %s: %s", strings.Join(s.Channels, " or "), s.Package, remedy)
		if others := c.Alternatives(s); len(others) > 0 {
			text += ", or change the channel to " + strings.Join(others, " or ")
		}
		return text
	case olm.MissingVersion:
		return fmt.Sprintf("has no version %s of %s: %s", cmp.Or(s.Start, s.Range), s.Package, remedy)
	default:
		return fmt.Sprintf("has no update path for %s %s: set minVersion: %[2]s, and load a new bundle",
			s.Package, s.Installed.Version)
	}
}

// checkUpdateImages checks the bundle images of an update. It skips related images, because the file may block them.
func (k *readinessCheck) checkUpdateImages(ctx context.Context, s usage.Subscription, images []string) {
	for _, name := range images {
		var found lookupResult
		i, err := parseImage(name, nil)
		if err == nil {
			i.some = true // a bundle image has only manifests, so any platform fits
			_, found, err = k.simulatePull(ctx, i)
		}

		if err != nil {
			k.addNote(fmt.Sprintf("%s%s: %v", api.UncheckedNote, s.Name, err))
		} else if found.why != "" {
			k.addProblem("%s cannot update without %s: %s; load a new bundle with package %s",
				s.Name, name, found.why, s.Package)
		}
	}
}

// readCatalog returns errOtherCatalog unless the cluster can pull the image from this registry.
func (k *readinessCheck) readCatalog(ctx context.Context, image string) (olm.Catalog, error) {
	p, err := k.pull(ctx, image)
	if err != nil {
		return nil, err
	}
	elsewhere := p.host == "" && k.cluster.knowsMirrors()
	if p.skipped != "" || p.why != "" || elsewhere {
		return nil, errOtherCatalog
	}

	packages, err := k.Packages(ctx, p.repo, p.lookupResult.digest)
	if err == nil && packages == nil {
		return nil, errors.New("it is not a file-based catalog")
	}
	return packages, err
}
