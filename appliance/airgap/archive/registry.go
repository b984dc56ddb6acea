package archive

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// The registry distribution stores names in DATA/docker/registry/v2/repositories/NAME/_manifests/…, and blobs in
// DATA/docker/registry/v2/blobs/sha256/ab/abc…/data.
const (
	registryPrefix       = "docker/registry/v2/"
	registryLayers       = "/_layers/"
	registryRepositories = "repositories/"
	registryManifests    = "/_manifests/"
)

// registryData returns the directories with the data of a registry. They may be many levels deep.
func (t *tree) registryData() []string {
	all := map[string]bool{}
	for name := range t.files {
		before, _, manifests := strings.Cut(name, registryManifests)
		if root, _, ok := strings.Cut(before, registryRepositories); manifests && ok {
			all[root] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// readRegistry reads the data of the first registry in a tree. The search of the directories finds the others.
func (t *tree) readRegistry() (*contents, error) {
	all := t.registryData()
	if len(all) == 0 {
		return nil, nil
	}
	at := all[0]
	top := strings.TrimSuffix(at, registryPrefix)
	c := t.registryAt(at, top)
	t.releaseSignatures(c, top)
	t.drop(at+registryRepositories, at+"blobs/", top+mirrorWork) // the layouts of oc-mirror are working copies
	return c, nil
}

// registryAt reads the data of a registry. It includes images without tags, because clients may pull them by digest.
// It reports images whose manifests are missing, because the garbage collection of old registries deletes some
// manifests that are in use. In an incremental archive of oc-mirror, a missing manifest is not damage, because an
// earlier archive has it. top is the directory that such an archive begins with.
func (t *tree) registryAt(at, top string) *contents {
	c := newContents()
	var before time.Time
	c.when, before = t.mirrorTimes(top)
	c.had = t.had
	links := t.registryLinks(c, at)
	if !c.when.IsZero() {
		links = t.publish(c, top, links, !before.IsZero())
	}
	var untagged []bundle.Named
	tagged := map[bundle.Named]bool{} // by repository and digest
	for _, l := range links {
		n := l.Named
		switch {
		case c.files[n.Digest] == nil && !before.IsZero():
			if n.Tag != "" && l.set > before.Unix() {
				c.recalled = append(c.recalled, n)
			}
		case n.Tag != "":
			c.named = append(c.named, n)
			tagged[bundle.Named{Repository: n.Repository, Digest: n.Digest}] = true
		default:
			untagged = append(untagged, n)
		}
	}
	if len(untagged) > 0 && len(tagged) == 0 && c.when.IsZero() {
		c.addNote("this registry data has no tags: if it is from OpenShift's integrated registry, " +
			"use skerry bundle load --streams DIR")
	}
	for _, n := range untagged {
		if c.files[n.Digest] != nil || !tagged[n] { // report a missing manifest only once
			c.named = append(c.named, n)
		}
	}
	return c
}

// A manifestLink is a name of a manifest in the data of a registry.
type manifestLink struct {
	bundle.Named
	set int64 // when it was written, in seconds since 1970
}

// registryLinks returns the names in the data of a registry, and adds its blobs to c.
func (t *tree) registryLinks(c *contents, at string) (links []manifestLink) {
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		rest, is := strings.CutPrefix(name, at)
		if !is {
			continue
		}
		if d, is := registryBlob(rest); is {
			c.files[d] = t.files[name]
			continue
		}
		n, is := registryLink(rest)
		if !is {
			continue
		}
		if err := t.readLink(name, &n); err != nil {
			c.recordUnloadable(strings.TrimSuffix(n.Repository+":"+n.Tag, ":"), err)
			continue
		}
		links = append(links, manifestLink{n, t.files[name].mtime})
	}
	return links
}

// readLink reads the digest of the manifest that a link refers to.
func (t *tree) readLink(name string, n *bundle.Named) error {
	text, err := t.read(name)
	if err != nil {
		return err
	}
	if n.Digest = digest.Digest(strings.TrimSpace(string(text))); n.Digest.Validate() == nil {
		return nil
	}
	if len(text) == 0 {
		return fmt.Errorf("%s is empty", name)
	}
	return fmt.Errorf("%s has no digest, but %.80q: copy it again", name, text)
}

// registryLink returns the repository and the tag of the file that links a manifest. For a link by digest, the tag is
// empty.
func registryLink(name string) (n bundle.Named, is bool) {
	repository, link, is := strings.Cut(strings.TrimPrefix(name, registryRepositories), registryManifests)
	if !is || path.Base(link) != "link" {
		return n, false
	}
	tag, tagged := strings.CutSuffix(strings.TrimPrefix(link, "tags/"), "/current/link")
	if !tagged {
		return bundle.Named{Repository: repository}, strings.HasPrefix(link, "revisions/") // not the history of a tag
	}
	return bundle.Named{Repository: repository, Tag: tag}, true
}

// registryBlob returns the digest of the blob in a file.
func registryBlob(name string) (digest.Digest, bool) {
	parts := strings.Split(name, "/")
	if len(parts) != 5 || parts[0] != "blobs" || parts[4] != "data" {
		return "", false
	}
	d := digest.NewDigestFromEncoded(digest.Algorithm(parts[1]), parts[3])
	return d, d.Validate() == nil
}
