package ready

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/kube/usage"
)

// An operatorCheck follows the updates of one subscription, to see whether the cluster takes them and can pull them.
type operatorCheck struct {
	*readinessCheck
	of      usage.Subscription
	wanted  olm.Subscription
	release string // the version of OpenShift, or ""
}

// run checks the updates. first is the first of the catalogs in which the subscription has no obstacle.
func (u operatorCheck) run(ctx context.Context, first olm.Source) {
	// The bundles on this path must be here, even if OLM v1 prefers another path.
	steps := first.Catalog.Updates(u.wanted)
	for _, b := range steps {
		u.findBundle(ctx, u.cluster.certain, b)
	}

	sources, to := u.checkCatalogs(ctx)
	r := olm.Resolution{Steps: steps, Chosen: []string{first.Image}}
	if u.of.Extension {
		r = olm.Resolve(u.wanted, sources)
	}
	for n, b := range r.Steps {
		isPassed := u.of.Extension && n < len(r.Steps)-1 // OLM v1 does not wait for the pods of a step
		u.checkImages(ctx, to, b, !isPassed && !u.of.Manual)
		u.wanted.Installed = b.Offer
	}

	switch {
	case len(r.Chosen) == 0:
		to.report("%s cannot continue, because %s %s", u.of.Name, first.Image, describeNoBundle(first.Catalog, u.wanted))
	case len(r.Chosen) > 1:
		to.report("%s cannot continue, because the catalogs %s have the same priority: change spec.priority of one, "+
			"or select one in spec.source.catalog.selector", u.of.Name, strings.Join(r.Chosen, " and "))
	case r.Rejected != "":
		to.report("%s cannot continue, because %s in %s has a dependency, which OLM v1 rejects: exclude that version "+
			"in spec.source.catalog.version, or use a Subscription", u.of.Name, r.Rejected, r.Chosen[0])
	default:
		u.warnOfNewer(ctx, r.Chosen[0])
	}
}

// checkCatalogs records the routes of the catalogs that are here, and returns these catalogs. It also returns the
// routes for the updates, which are uncertain if OLM may prefer a catalog that is not here.
func (u operatorCheck) checkCatalogs(ctx context.Context) (sources []olm.Source, to *routes) {
	to = u.cluster.certain
	for _, source := range u.of.Catalogs {
		c := u.catalog(ctx, source.Image)
		if c.err != nil {
			to = u.cluster.possible
			continue
		}
		sources = append(sources, olm.Source{Image: source.Image, Priority: source.Priority, Catalog: c.packages})

		c.pull.byOLM = !source.HasSecrets
		if u.of.Extension {
			u.recordRoute(u.cluster.certain, c.pull)
		} else {
			u.recordRoute(u.cluster.possible, c.pull) // the pod of a CatalogSource also gets a service account's secrets
		}
	}
	return sources, to
}

// findBundle looks for the image of an operator bundle, and reports it if it is missing.
func (u operatorCheck) findBundle(ctx context.Context, to *routes, b olm.Bundle) (p pullResult, here bool) {
	if b.Image == "" {
		return p, false
	}

	var err error
	if p.image, err = parseImage(b.Image, nil); err == nil {
		p.some = true // a bundle image has only manifests, so any platform fits
		p.host, p.lookupResult, err = u.simulatePull(ctx, p.image)
	}
	if err != nil {
		u.addNote(fmt.Sprintf("%s%s: %v", api.UncheckedNote, u.of.Name, err))
		return p, false
	}

	if p.why != "" {
		to.report("%s cannot update without %s: %s; load a new bundle with package %s",
			u.of.Name, b.Image, p.why, u.of.Package)
	}
	return p, p.why == ""
}

// checkImages records the routes of a step's images. It skips absent related images, because the file may block them.
// needsPods means that the cluster certainly waits for the operator's pods.
func (u operatorCheck) checkImages(ctx context.Context, to *routes, b olm.Bundle, needsPods bool) {
	if p, here := u.findBundle(ctx, to, b); here {
		p.byOLM = u.of.Extension
		u.recordRoute(to, p)
	}

	pulls, err := parallel(ctx, len(b.Related), func(ctx context.Context, n int) (pullResult, error) {
		return u.pull(ctx, b.Related[n])
	})
	if err != nil {
		u.addNote(fmt.Sprintf("%s%s: %v", api.UncheckedNote, u.of.Name, err))
		return
	}

	for n, p := range pulls {
		switch {
		case p.skipped != "" || p.why != "":
		case slices.Contains(b.Deployed, b.Related[n]) && needsPods:
			u.recordRoute(to, p)
		default:
			u.recordRoute(u.cluster.possible, p)
		}
	}
}

// warnOfNewer warns of updates that are here, but that the cluster never takes. chosen is the catalog that OLM uses.
func (u operatorCheck) warnOfNewer(ctx context.Context, chosen string) {
	defaultChannel := !u.of.Extension && len(u.wanted.Channels) == 0
	if defaultChannel || u.wanted.Start != "" || u.wanted.Installed.Version == "" {
		return // the last version is unknown
	}

	var images []string
	for _, c := range u.of.Catalogs {
		images = appendUnique(images, c.Image)
		images = appendUnique(images, olm.ForRelease(c.Image, u.release))
	}

	for _, image := range images {
		// Before the cluster's own update, the next catalog must not take over. Afterwards, the previous one must not.
		otherRelease := olm.IsForLaterRelease(image, u.release) || olm.Previous(chosen, []string{image}) != ""
		if image != chosen && otherRelease {
			continue
		}
		if b, found := u.catalog(ctx, image).packages.Newest(u.wanted); found {
			u.addWarning("%s stays at %s, although %s has %s: %s",
				u.of.Name, u.wanted.Installed.Version, image, b.Version, u.describeDelay(ctx, chosen, image, b))
		}
	}
}

// describeDelay returns the reason why the cluster does not take a newer bundle from a catalog, and the remedy.
func (u operatorCheck) describeDelay(ctx context.Context, chosen, image string, b olm.Bundle) string {
	selected := slices.ContainsFunc(u.of.Catalogs, func(c usage.Catalog) bool { return c.Image == image })
	alone := olm.Resolve(u.wanted, []olm.Source{{Catalog: u.catalog(ctx, image).packages}})
	switch {
	case !selected:
		return fmt.Sprintf("its source is still %s; change its spec.source, and %s", chosen, applyNodeConfig)
	case u.wanted.RejectsSuffix(b.Version):
		return describeSuffix(u.wanted, b)
	case u.of.Extension && b.Deprecated:
		return "OLM v1 avoids a deprecated version; to install it, set spec.source.catalog.version"
	case image != chosen && (len(alone.Steps) > 0 || alone.Rejected != ""):
		return fmt.Sprintf("OLM v1 prefers %s; select the other catalog in spec.source.catalog.selector, by its "+
			"label olm.operatorframework.io/metadata.name. Or, if no cluster needs the preferred one, delete its "+
			"ClusterCatalog, and run skerry rm %s", chosen, u.catalog(ctx, chosen).name())
	}
	return fmt.Sprintf("no update path leads there; set minVersion: %s for that version's channel, and load a new "+
		"bundle. If you do not want the update, name only your channel in the cluster", u.wanted.Installed.Version)
}

// name returns the name of the catalog in this registry.
func (c catalogResult) name() string {
	if c.pull.image.digest != "" {
		return fmt.Sprintf("%s@%s", c.pull.repo, c.pull.image.digest)
	}
	return fmt.Sprintf("%s:%s", c.pull.repo, c.pull.tag)
}

// describeNoBundle returns the reason why OLM v1 finds nothing in a catalog that has no [olm.Obstacle].
func describeNoBundle(c olm.Catalog, s olm.Subscription) string {
	s.Installed = olm.Offer{}
	if b, found := c.Newest(s); found && s.RejectsSuffix(b.Version) {
		return fmt.Sprintf("has %s %s, but %s", s.Package, b.Version, describeSuffix(s, b))
	}
	return fmt.Sprintf("has no version of %s that OLM v1 accepts: check the suffixes in spec.source.catalog.version, "+
		"and ask the vendor whether each version and skipRange is valid", s.Package)
}

// describeSuffix advises a range that admits the suffix of a bundle.
func describeSuffix(s olm.Subscription, b olm.Bundle) string {
	return fmt.Sprintf("the range %q admits no version with a suffix; set spec.source.catalog.version to a range "+
		"such as %q", s.Range, olm.RangeWithSuffixes(b.Version))
}
