package cli

import (
	"cmp"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// showDigest lists the images that have a digest, in all repositories.
func showDigest(c *cli.Context, client *api.Client, digest string) error {
	found, err := client.Locate(c.Context, digest)
	if err != nil {
		return err
	}
	cmdutil.PrintWarnings(c, found.Warnings)
	if found.SitesError != "" {
		cmdutil.PrintWarnings(c, []string{sitesUnknown + found.SitesError})
	}

	err = cmdutil.Show(c, found, func(w io.Writer) {
		cmdutil.Row(w, "Digest", found.Digest)
		if len(found.Images) > 0 {
			cmdutil.Row(w)
			cmdutil.Row(w, "IMAGE", "DIGEST", "USE")
		}
		for _, i := range found.Images {
			name := affectedName(c, i, found.Digest, "contains it")
			cmdutil.Row(w, name, shortDigest(c, i.Digest), cmp.Or(i.Use.Text(time.Now()), "not known"))
		}
		siteCopyRows(c, w, found.Sites)
	})
	if err == nil && found.SitesError != "" {
		return cmdutil.ErrFound
	}
	return err
}
