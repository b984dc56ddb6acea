package main

import (
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2/files"
)

// manual returns the files that the manual consists of, and those that it links to. Packages have them at the
// same places below /usr/share/doc/skerry as the repository, so that the links work in both.
func (j buildJob) manual(doc func(from, to string) *files.Content) (all files.Contents, err error) {
	const home = "/usr/share/doc/skerry/"

	// The chart's copies are links in a package. Earlier packages have these links, and neither rpm nor dpkg replaces a
	// link with a directory.
	links := map[string]string{"packaging/helm/base": "../kubernetes", "packaging/helm/crds": "../kubernetes/crds"}

	for _, part := range []string{
		"README.md", "SECURITY.md", "appliance/doc",
		"appliance/airgap/bundle/FORMAT.md", "appliance/storage/backup/FORMAT.md", "blobstore/FORMAT.md", "meta/FORMAT.md",
		"test/bench/README.md", "test/cluster/README.md",
		"packaging/grafana", "packaging/helm", "packaging/kubernetes", "packaging/openshift",
		"packaging/prometheus", "packaging/proxies",
	} {
		err := filepath.WalkDir(j.source(part), func(path string, d fs.DirEntry, err error) error {
			if err != nil || strings.HasPrefix(d.Name(), ".") || filepath.Ext(path) == ".go" {
				return err
			}
			name, err := filepath.Rel(j.root, path)
			if err != nil {
				return err
			}
			c := doc(path, home+name)
			if target, ok := links[name]; ok {
				c.Type, c.Source = files.TypeSymlink, target
				all = append(all, c)
				return fs.SkipDir
			}
			if !d.IsDir() {
				all = append(all, c)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
