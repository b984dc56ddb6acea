package imageset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// A chartRepository is a classic repository with an index.yaml, or a path in a registry.
type chartRepository struct {
	Name   string      `json:"name"`
	URL    string      `json:"url"`    // may have credentials, so it must not appear in any message or file
	Charts []chartSpec `json:"charts"` // none means all
}

// address parses the URL. Its errors do not repeat the URL.
func (r chartRepository) address() (*url.URL, error) {
	at, err := url.Parse(r.URL)
	switch {
	case err != nil || at.Host == "" || !slices.Contains([]string{"https", "http", "oci"}, at.Scheme), endsEarly(at):
		return nil, errors.New("url must have the form https://HOST/PATH or oci://HOST/PATH; percent-encode special " +
			"characters, such as %2F for a slash in a password, and %40 for @")
	case at.Scheme == "oci" && at.User != nil:
		return nil, errors.New("url: remove the credentials, and log in with podman login or use --authfile")
	case at.Scheme == "oci" && len(r.Charts) == 0:
		return nil, errors.New("a registry has no index of its charts: list them under charts")
	}
	at.Path, at.RawPath = strings.TrimSuffix(at.Path, "/index.yaml"), strings.TrimSuffix(at.RawPath, "/index.yaml")
	return at, nil
}

// endsEarly reports whether a special character in a password may have ended the host of a URL. Then the supposed host
// is the user, and the real host follows an @.
func endsEarly(at *url.URL) bool {
	if !strings.Contains(at.EscapedPath()+at.RawQuery+at.Fragment, "@") {
		return false
	}
	_, noAddress := netip.ParseAddr(at.Hostname())
	isHost := noAddress == nil || at.Hostname() == "localhost" || at.Port() == "" && strings.Contains(at.Host, ".")
	return at.User != nil || !isHost
}

// withoutCredentials returns a copy of r that may be saved.
func (r chartRepository) withoutCredentials() chartRepository {
	at, err := r.address()
	r.URL = ""
	if err == nil {
		r.URL = redactURL(at).String()
	}
	return r
}

// resolve adds the charts and their images to s.
func (r chartRepository) resolve(ctx context.Context, s *Set, u Updates) error {
	at, err := r.address()
	if err != nil {
		return err
	}
	add := func(c chartSpec) error { return c.fromRegistry(ctx, s, u, at) }
	if at.Scheme != "oci" {
		index, err := s.chartIndex(ctx, u, at)
		if err != nil {
			return err
		}
		if len(r.Charts) == 0 {
			return index.addAll(ctx, s)
		}
		add = func(c chartSpec) error { return index.add(ctx, s, c) }
	}
	for _, c := range r.Charts {
		if err := add(c); err != nil {
			return fmt.Errorf("chart %s: %w", c.Name, err)
		}
	}
	return nil
}

// inRegistry returns the HOST/PATH of a chart below an oci:// URL.
func (c chartSpec) inRegistry(at *url.URL) string {
	return at.Host + strings.TrimSuffix(at.Path, "/") + "/" + c.Name
}

// fromRegistry adds a chart that is already an artifact. If the client would overlook the newest version in a range,
// it also adds the version that the client takes.
func (c chartSpec) fromRegistry(ctx context.Context, s *Set, u Updates, at *url.URL) error {
	version, pin := c.pin()
	if isFullVersion(strings.TrimPrefix(version, "v")) || pin != "" {
		return c.addArtifact(ctx, s, u, at, chartTag(version))
	}

	tags, err := u.From.Tags(ctx, c.inRegistry(at))
	if err != nil {
		return err
	}
	choice, err := c.chooseTag(tags, true)
	if err != nil {
		return err
	}
	if choice.advice != "" {
		s.warn(choice.advice)
	}

	for _, tag := range slices.Compact([]string{choice.newest, choice.tag}) {
		if err := c.addArtifact(ctx, s, u, at, tag); err != nil {
			return err
		}
	}
	return nil
}

// addArtifact adds one version of a chart in a registry. The chart keeps its name, its digest and its signatures.
func (c chartSpec) addArtifact(ctx context.Context, s *Set, u Updates, at *url.URL, tag string) error {
	_, pin := c.pin()
	image := strings.TrimSuffix(c.inRegistry(at)+":"+tag, ":")
	pulled, err := pullChart(ctx, u, strings.TrimSuffix(image+"@"+pin, "@"))
	if err != nil {
		return err
	}
	image += "@" + pulled.digest.String()
	s.Add(image, nil)
	if _, err = c.addImages(ctx, s, chart.Request{Archive: pulled.archive}); err != nil {
		return err
	}
	s.Remark(image, chartRemark(versionOf(tag)))
	return nil
}

// pin splits a version such as 1.2.3@sha256:HEX. Both results may be empty.
func (c chartSpec) pin() (version, d string) {
	version, d, _ = strings.Cut(c.Version, "@")
	return version, d
}

// A pulledChart is a chart from a registry.
type pulledChart struct {
	digest     digest.Digest // of the manifest
	archive    []byte
	provenance *ocispec.Descriptor // may be nil
}

func pullChart(ctx context.Context, u Updates, image string) (p pulledChart, err error) {
	top, payload, err := u.From.Manifest(ctx, image)
	if err != nil {
		return p, err
	}
	layer, err := chartLayer(payload)
	if err != nil {
		return p, err
	}
	p.digest = top.Digest
	for _, l := range manifest.Stored(payload).Layers {
		if l.MediaType == chartProvenanceType {
			p.provenance = &l
		}
	}
	p.archive, err = u.From.Blob(ctx, image, layer)
	return p, err
}

var errNoVersion = errors.New("no version matches")

// choose returns the wanted one of some versions or tags, as Helm does: the exact one, or else the newest in the range.
func (c chartSpec) choose(versions []string) (string, error) {
	if i := slices.IndexFunc(versions, func(v string) bool { return chartTag(v) == chartTag(c.Version) }); i >= 0 {
		return versions[i], nil
	}
	wanted, err := semver.NewConstraint(cmp.Or(c.Version, "*"))
	if err != nil {
		return "", fmt.Errorf("version %.100q: expected a version or a range, such as 1.2.3 or ~1.2", c.Version)
	}
	plus := strings.NewReplacer("_", "+").Replace
	slices.SortFunc(versions, func(a, b string) int { return compareVersions(plus(b), plus(a)) })
	for _, text := range versions {
		if v, err := semver.NewVersion(plus(text)); err == nil && wanted.Check(v) {
			return text, nil
		}
	}
	return "", fmt.Errorf("%w %s: set version to one that exists; the newest are %.100q",
		errNoVersion, wanted, versions[:min(len(versions), 5)])
}
