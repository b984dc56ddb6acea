package olm_test

import (
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/olm"
)

func TestOnlyACatalogWithoutAProgramIsExtracted(t *testing.T) {
	for _, c := range []struct{ entrypoint, cmd, label, want string }{
		{"", "", "/catalog", "/catalog"},
		{"", "serve /configs", "", "/configs"},
		{"", "/bin/bash", "configs/", "/configs"},
		{"/bin/opm", "serve /configs", "/configs", ""},
		{"", "opm serve /configs", "/configs", ""},
		{"/bin/sh", "/start.sh", "/configs", ""},
	} {
		got := olm.ExtractDir(ocispec.ImageConfig{
			Entrypoint: strings.Fields(c.entrypoint), Cmd: strings.Fields(c.cmd),
			Labels: map[string]string{olm.ConfigsLabel: c.label},
		})
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
