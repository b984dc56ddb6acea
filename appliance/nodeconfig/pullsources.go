package nodeconfig

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

// PullSources has the mirrors in podman's configuration.
type PullSources struct {
	tables []registryTable // of two tables with one prefix, the later one counts
}

// A PullSource is a repository from which podman pulls an image.
type PullSource struct {
	Name     string
	Insecure bool
}

// PullSources reads the configuration for this process. home is the user's home directory. If file is not empty, it
// replaces the main registries.conf.
func (m Machine) PullSources(home, file string) (s PullSources, err error) {
	v := podmanPaths{root: filepath.Join("/", m.Root), mode: "rootful"}
	if uid := os.Geteuid(); uid != 0 {
		v.mode, v.uid = "rootless", strconv.Itoa(uid)
	}
	if home != "" {
		v.home = filepath.Join(m.Root, home, ".config", "containers")
	}
	files := v.registryFiles()
	if file != "" {
		if _, err := plain.ReadFile(file); err != nil {
			return s, fmt.Errorf("CONTAINERS_REGISTRIES_CONF: %w; correct the variable, or unset it", err)
		}
		files[0] = file
	}
	for _, name := range files {
		conf, err := readRegistriesConf(name)
		if err != nil {
			return s, err
		}
		s.tables = append(s.tables, conf.Registries...)
	}
	return s, nil
}

// Of returns the repositories to try for an image, in order. reference is its tag or digest. If reference is empty, the
// result is for the list of tags, which no mirror serves.
func (s PullSources) Of(repository, reference string) (all []PullSource) {
	table, rest := s.closest(naming.Name(repository))
	byDigest := strings.Contains(reference, ":")
	for _, m := range table.Mirrors {
		if table.Blocked && m.Location == table.Prefix {
			continue
		}
		servesTags := !table.DigestsOnly && m.Pull != "digest-only"
		if byDigest && m.Pull != "tag-only" || !byDigest && reference != "" && servesTags {
			all = append(all, PullSource{strings.TrimRight(m.Location, "/") + rest, m.Insecure})
		}
	}
	switch {
	case table.Blocked && len(table.Mirrors) > 0:
		return all
	case table.Location == "" || table.Location == table.Prefix:
		return append(all, PullSource{repository, table.Insecure})
	}
	return append(all, PullSource{strings.TrimRight(table.Location, "/") + rest, table.Insecure})
}

// closest returns the table with the longest prefix that matches a repository, and the rest of the repository's name.
func (s PullSources) closest(repository string) (best registryTable, rest string) {
	host, _, _ := strings.Cut(repository, "/")
	for _, table := range s.tables {
		prefix := naming.Scope(strings.TrimRight(table.Prefix, "/"))
		if domain, wildcard := strings.CutPrefix(prefix, "*"); wildcard && strings.HasSuffix(host, domain) {
			prefix = host
		}
		if below(repository, prefix) && len(table.Prefix) >= len(best.Prefix) {
			best, rest = table, repository[len(prefix):]
		}
	}
	return best, rest
}
