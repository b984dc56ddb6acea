package nodeconfig

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"
)

// A namedCatalog is a catalog with the name of its objects. Subscriptions refer to that name (ADR 205).
type namedCatalog struct{ name, image string }

// namedCatalogs returns the catalogs that a cluster gets, and notes about their names. The oldest come first, and those
// that get no more updates come last.
func (s Site) namedCatalogs() (all []namedCatalog, notes []string) {
	successors := s.catalogSuccessors()
	owners := map[string]string{} // the image of each name
	names := map[string]string{}  // the name of each image
	var outdated []namedCatalog
	for _, image := range s.Catalogs {
		c := namedCatalog{image: image}
		if next := successors[image]; next != "" {
			c.image = next
			notes = append(notes, fmt.Sprintf("%s takes the place of %s: subscriptions to another source, such as one of "+
				"oc-mirror, need a new spec.source. If you delete only %[1]s, the source returns to the old catalog",
				next, image))
		}
		if names[c.image] != "" {
			continue
		}
		c.name = catalogName(image, false)
		if owner := owners[c.name]; owner != "" {
			c.name = catalogName(image, true)
			notes = append(notes, fmt.Sprintf("the source for %s is %s, because %s has the name %s: check spec.source of "+
				"your subscriptions. If you delete %[3]s, its name passes to the next catalog",
				c.image, c.name, owner, names[owner]))
		}
		names[c.image], owners[c.name] = c.name, c.image
		if len(s.RenamedCatalogs[c.image]) > 0 {
			outdated = append(outdated, c)
		} else {
			all = append(all, c)
		}
	}
	for _, c := range outdated {
		notes = append(notes, s.renamedNote(c, names))
	}
	return append(all, outdated...), notes
}

func (s Site) renamedNote(old namedCatalog, names map[string]string) string {
	var sources []string
	for _, image := range s.RenamedCatalogs[old.image] {
		if names[image] != "" {
			sources = append(sources, names[image])
		}
	}
	return fmt.Sprintf("subscriptions to %s no longer get updates from a file with targetCatalog or targetTag: set their "+
		"spec.source to %s. Unless another file still updates the old catalog, then delete its objects, and run: "+
		"skerry rm %s", old.name, strings.Join(sources, " or "), old.image)
}

// catalogName returns the object name for an image. It has a hash only if it is taken, or invalid for a Service.
func catalogName(image string, taken bool) string {
	const nameMax, hashBytes = 63, 4
	dashes := strings.NewReplacer("_", "-", ".", "-", ":", "-", "@", "-")
	name := "skerry-" + strings.ToLower(dashes.Replace(path.Base(image)))
	if taken || len(name) > nameMax || strings.HasSuffix(name, "-") {
		sum := sha256.Sum256([]byte(image))
		return fmt.Sprintf("%.*s-%x", nameMax-1-2*hashBytes, name, sum[:hashBytes])
	}
	return name
}

// catalogSuccessors maps the catalogs that oc-mirror has named to those that take their place. HOST/NAME replaces NAME,
// as it does for pulls. Otherwise it replaces an older PREFIX/NAME, unless several prefixes have that name.
func (s Site) catalogSuccessors() map[string]string {
	successors := map[string]string{}
	for i, image := range s.Catalogs {
		prefix, name, hasHost := cutHost(image)
		if !hasHost {
			continue
		}
		old := path.Join(prefix, name)
		if !slices.Contains(s.Catalogs, old) && prefix == "" && strings.Contains(name, "/") {
			old = s.onlyBelowPrefix(s.Catalogs[:i], name)
		}
		if old != "" && successors[old] == "" {
			successors[old] = image
		}
	}
	return successors
}

// onlyBelowPrefix returns the only image PREFIX/name among images, or "". A filtered catalog of a bundle or an archive
// does not count, because its prefix may come from a team's targetCatalog.
func (s Site) onlyBelowPrefix(images []string, name string) string {
	found := slices.DeleteFunc(slices.Clone(images), func(image string) bool {
		_, _, hasHost := cutHost(image)
		return hasHost || !strings.HasSuffix(image, "/"+name) || slices.Contains(s.FilteredCatalogs, image)
	})
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// cutHost splits the name of an image around its first directory that looks like a host.
func cutHost(image string) (prefix, name string, found bool) {
	elements := strings.Split(image, "/")
	at := slices.IndexFunc(elements[:len(elements)-1], func(e string) bool { return strings.Contains(e, ".") })
	if at < 0 {
		return "", image, false
	}
	return path.Join(elements[:at]...), path.Join(elements[at+1:]...), true
}
