package archive

import (
	"cmp"
	"path"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// A mirrorConfig has the parts of an archive's ImageSetConfiguration that oc-mirror applies only when it publishes.
type mirrorConfig struct {
	Operators        []mirrorOperator
	AdditionalImages []struct{ Name, TargetRepo, TargetTag string }
	Helm             struct{ Repositories, Local []any }
}

type mirrorOperator struct {
	Catalog, TargetCatalog, TargetTag string
	Full                              bool
	Packages                          []struct{ Name string }
}

// mirrorConfig reads the configuration of the archive that was made at the given time.
func (t *tree) mirrorConfig(top string, made time.Time) (mirrorConfig, error) {
	var file struct{ Mirror mirrorConfig }
	text, err := t.read(top + mirrorMade + made.Format(time.RFC3339))
	if err == nil {
		err = yaml.Unmarshal(text, &file)
	}
	return file.Mirror, err
}

// operator returns the entry for a tag in the archive, or nil.
func (m mirrorConfig) operator(n bundle.Named) *mirrorOperator {
	for _, o := range m.Operators {
		_, repository, tag := cachedName(o.Catalog)
		if cmp.Or(o.TargetCatalog, repository) == n.Repository && cmp.Or(o.TargetTag, tag) == n.Tag {
			return &o
		}
	}
	return nil
}

// cachedName returns the host of an image, and its repository and tag in an archive of oc-mirror.
func cachedName(image string) (host, repository, tag string) {
	if strings.HasPrefix(image, "oci:") {
		return "", path.Base(image), "latest"
	}
	n, _ := bundle.ParseName(strings.TrimPrefix(image, "docker://")) // an invalid name matches nothing
	host, repository, _ = strings.Cut(n.From, "/")
	return host, cmp.Or(repository, n.Repository), cmp.Or(n.Tag, strings.Replace(n.Digest.String(), ":", "-", 1))
}
