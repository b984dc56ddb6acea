package bundlecmd

import (
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
)

func mirrorFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: "from",
		Usage: "fetch images only from `[SOURCE=]MIRROR`, and keep their names; each is HOST[/PATH], and / is this " +
			"registry (repeatable; default: the mirrors in registries.conf, then the source)",
	}
}

// mirroredRegistries is like [cmdutil.Registries], and adds the mirrors of [mirrorFlag].
func mirroredRegistries(c *cli.Context) (bundle.Registries, error) {
	r, err := cmdutil.Registries(c)
	if err != nil {
		return r, err
	}
	for _, text := range c.StringSlice("from") {
		source, location, hasSource := strings.Cut(text, "=")
		if !hasSource {
			source, location = "", text
		}
		if strings.HasPrefix(location, "/") {
			location = remote.ThisRegistry + location
		}
		m := bundle.Mirror{Source: strings.TrimRight(source, "/"), Location: strings.TrimRight(location, "/")}
		if !isPlace(m.Location) || hasSource && !isPlace(m.Source) {
			return r, cmdutil.Usagef("--from %q: expected HOST[/PATH] without a scheme or a tag, for example r.example:5000 or "+
				"quay.io=r.example/quay", text)
		}
		m.Exclusive = true
		r.Mirrors.Add(m)
	}
	return r, nil
}

// isPlace reports whether text has the form HOST[/PATH].
func isPlace(text string) bool {
	host, _, _ := strings.Cut(text, "/")
	return naming.IsHost(host) && !strings.Contains(text, "*") && naming.CheckScope(text) == nil
}
