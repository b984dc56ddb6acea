package airgap_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/skerry"
)

const (
	operatorHost = "registry.redhat.io"
	index        = "redhat/redhat-operator-index"
	catalogName  = operatorHost + "/" + index + ":v4.20"
	sourceName   = "skerry-redhat-operator-index-v4-20"
)

// A site is a registry behind an air gap, with the vendor on the other side.
type site struct {
	*skerry.Server
	t      *testing.T
	vendor *releasetest.Vendor
}

func newSite(t *testing.T) *site {
	t.Parallel()
	home := t.TempDir()
	env := []string{"HOME=" + home, "XDG_CACHE_HOME=" + home}
	return &site{skerry.Start(t, skerry.Options{Plain: true, Env: env}), t, releasetest.StartVendor(t)}
}

func (s *site) noError(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// run runs a command on the registry's node.
func (s *site) run(args ...string) string {
	s.t.Helper()
	return s.Must(append(args, "--data", s.Options.Data)...)
}

func (s *site) wantText(output string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			s.t.Errorf("%q is not in:\n%s", part, output)
		}
	}
}

func (s *site) file(text string) string {
	name := filepath.Join(s.t.TempDir(), "file")
	s.noError(os.WriteFile(name, []byte(text), 0o600))
	return name
}

func (s *site) push(repository, tag string, image releasetest.Image) {
	s.t.Helper()
	releasetest.Push(s.t, s.Target(), repository, tag, image)
}

func (s *site) prune(more ...string) {
	s.t.Helper()
	s.run(append([]string{"prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s"}, more...)...)
	s.run("gc", "--now", "--yes")
}

// configuration writes an ImageSetConfiguration with the fields of mirror.
func (s *site) configuration(mirror string) string {
	return s.file("apiVersion: mirror.openshift.io/v2alpha1\nkind: ImageSetConfiguration\nmirror: {" + mirror + "}")
}

// createCommand returns the arguments that make a bundle in dir. The mock replaces all hosts of the vendor.
func (s *site) createCommand(dir, mirror string) []string {
	v := s.vendor
	return []string{
		"bundle", "create", dir, "-f", s.configuration(mirror), "--insecure", v.Host, "--from", v.Host,
		"--signatures", v.URL + "/signatures", "--graph", v.URL + "/graph",
	}
}

// create makes a bundle for a new inventory, and returns its directory.
func (s *site) create(mirror string) string {
	s.t.Helper()
	dir, inventory := s.t.TempDir(), s.file("")
	s.run("bundle", "have", inventory)
	s.run(append(s.createCommand(dir, mirror), "--base", inventory)...)
	return dir
}

func (s *site) image(content string) releasetest.Image {
	image := releasetest.NewImage(s.t, "amd64", nil, map[string]string{"content": content})
	s.vendor.Add("", image)
	return image
}

// publishRelease publishes a signed release, and returns it with its part of a configuration.
func (s *site) publishRelease(spec releasetest.Spec) (releasetest.Release, string) {
	spec.Key = s.vendor.Key
	r := releasetest.New(s.t, spec)
	for _, component := range r.Components {
		s.vendor.Add("", component)
	}
	s.vendor.Add(spec.Version+"-x86_64", r.Image)
	s.vendor.Set(releasetest.SignaturePath(r.Digest, 1), spec.Key.Sign(s.t, r.Digest))
	return r, fmt.Sprintf("platform: {release: '%s:%s-x86_64'}", releasetest.Repository, spec.Version)
}

// operator returns the image of version 1.0.patch of a package.
func (s *site) operator(name string, patch int) releasetest.Image {
	return s.image(fmt.Sprint(name, patch))
}

// publishCatalog publishes a catalog in which each package has the versions from 1.0.0 to 1.0.last.
func (s *site) publishCatalog(last int, packages ...string) releasetest.Image {
	var b strings.Builder
	for _, name := range packages {
		var entries []string
		previous := ""
		for patch := range last + 1 {
			bundle := fmt.Sprintf("%s.v1.0.%d", name, patch)
			entries = append(entries, fmt.Sprintf(`{"name":%q,"replaces":%q}`, bundle, previous))
			previous = bundle
			fmt.Fprintf(&b, `{"schema":"olm.bundle","package":%q,"name":%q,"image":"%s/%[1]s/bundle@%[4]s",
				"properties":[{"type":"olm.package","value":{"packageName":%[1]q,"version":"1.0.%[5]d"}}]}`,
				name, bundle, operatorHost, s.operator(name, patch).Digest, patch)
		}
		fmt.Fprintf(&b, `{"schema":"olm.package","name":%q,"defaultChannel":"stable"}
			{"schema":"olm.channel","package":%[1]q,"name":"stable","entries":[%s]}`, name, strings.Join(entries, ","))
	}
	catalog := releasetest.NewImage(s.t, "amd64", map[string]string{olm.ConfigsLabel: "/configs"},
		map[string]string{"configs/all.json": b.String()})
	s.vendor.Add("v4.20", catalog)
	return catalog
}

// operators returns the part of a configuration with one entry for each text of fields.
func operators(entries ...string) string {
	start := "{catalog: '" + catalogName + "', "
	return "operators: [" + start + strings.Join(entries, "}, "+start) + "}]"
}
