package archive

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// A mirrorConfig has the parts of an archive's ImageSetConfiguration that say what oc-mirror publishes.
type mirrorConfig struct {
	Platform struct {
		Channels, Platforms []any
		Release             string
		Graph               bool
	}
	Operators        []mirrorOperator
	AdditionalImages []mirrorImage
	BlockedImages    []any
	Helm             struct{ Repositories, Local []any }
}

type mirrorImage struct {
	Name, TargetRepo, TargetTag string
	Platforms                   []any
}

// A mirrorOperator is an entry of mirror.operators. Its JSON must equal oc-mirror's; see [mirrorOperator.filterTags].
type mirrorOperator struct {
	Packages         []mirrorPackage `json:"packages"`
	Catalog          string          `json:"catalog"`
	TargetCatalog    string          `json:"targetCatalog,omitempty"`
	TargetTag        string          `json:"targetTag,omitempty"`
	Full             bool            `json:"full,omitempty"`
	SkipDependencies bool            `json:"skipDependencies,omitempty"`
	Platforms        []struct {
		OS           string `json:"os"`
		Architecture string `json:"architecture"`
	} `json:"platforms,omitempty"`
}

type mirrorPackage struct {
	Name           string          `json:"name"`
	Channels       []mirrorChannel `json:"channels,omitempty"`
	DefaultChannel string          `json:"defaultChannel,omitempty"`
	MinVersion     string          `json:"minVersion,omitempty"`
	MaxVersion     string          `json:"maxVersion,omitempty"`
}

type mirrorChannel struct {
	Name       string `json:"name"`
	MinVersion string `json:"minVersion,omitempty"`
	MaxVersion string `json:"maxVersion,omitempty"`
}

func (m mirrorConfig) hasReleases() bool {
	return len(m.Platform.Channels) > 0 || m.Platform.Release != ""
}

func (m mirrorConfig) hasCharts() bool { return len(m.Helm.Repositories)+len(m.Helm.Local) > 0 }

func (m mirrorConfig) isEmpty() bool {
	return !m.hasReleases() && !m.hasCharts() && len(m.Operators)+len(m.AdditionalImages) == 0
}

// selectsPlatforms reports whether an index may lack platforms on purpose.
func (m mirrorConfig) selectsPlatforms() bool {
	return len(m.Platform.Platforms) > 0 ||
		slices.ContainsFunc(m.Operators, func(o mirrorOperator) bool { return len(o.Platforms) > 0 }) ||
		slices.ContainsFunc(m.AdditionalImages, func(i mirrorImage) bool { return len(i.Platforms) > 0 })
}

func (o mirrorOperator) isWhole() bool { return o.Full && len(o.Packages) == 0 }

// names reports whether n is the name of the entry's catalog in the archive.
func (o mirrorOperator) names(n bundle.Named) bool {
	_, repository, tag := cachedName(o.Catalog)
	return cmp.Or(o.TargetCatalog, repository) == n.Repository && cmp.Or(o.TargetTag, tag) == n.Tag
}

// cached is [cachedName] with the targets of the entry.
func (i mirrorImage) cached() (host, repository, tag string) {
	host, repository, tag = cachedName(i.Name)
	return host, cmp.Or(i.TargetRepo, repository), cmp.Or(i.TargetTag, tag)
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
		if o.names(n) {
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
