package cache

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// shortNotesMax limits the notes on short names. The last one counts the others.
const shortNotesMax = 20

// ShortNameProblems returns a note for each official image of Docker Hub that is stored without library/.
func (c *Cache) ShortNameProblems() (all []problem.Problem) {
	var stored []meta.RepoName
	for _, place := range c.hubPlaces() {
		found, err := c.shortNamesAt(place)
		if err != nil {
			return problem.StateUnknown.If("cannot check the names of official images: " + err.Error())
		}
		stored = append(stored, found...)
	}

	for i, short := range stored[:min(len(stored), shortNotesMax)] {
		full := strings.Replace(string(short), "/", "/"+naming.Official, 1)
		text := fmt.Sprintf("%s has other images and rules than %s. To end that, copy its pushed tags to %[2]s, "+
			"write its roles and rules for that name, and run skerry rm %[1]s", short, full)
		if i == shortNotesMax-1 && len(stored) > shortNotesMax {
			text += fmt.Sprintf(". %d more such names follow", len(stored)-shortNotesMax)
		}
		all = append(all, problem.ShortNameStored.New(text).About("repository/"+string(short)))
	}
	return all
}

// hubPlaces returns the namespaces in which a path of one word means an official image.
func (c *Cache) hubPlaces() (places []string) {
	for name := range c.Objects.Effective().Upstreams.Of(hub).All() {
		places = append(places, name)
	}
	if c.HostOf(hub) == "" && !slices.Contains(places, hub) {
		places = append(places, hub)
	}
	return places
}

// shortNamesAt returns the repositories directly below a place.
func (c *Cache) shortNamesAt(place string) (all []meta.RepoName, err error) {
	const pageSize = 100

	for last, more := place+"/", true; more; {
		var page []meta.RepoName
		if page, more, err = c.Meta.Repositories(last, pageSize); err != nil {
			return nil, err
		}

		for _, repo := range page {
			path, below := strings.CutPrefix(string(repo), place+"/")
			if !below {
				return all, nil
			}
			if namespace, _, nested := strings.Cut(path, "/"); nested {
				last = place + "/" + namespace + "/\xff" // the next page skips this namespace
			} else {
				last, all = string(repo), append(all, repo)
			}
		}
	}
	return all, nil
}
