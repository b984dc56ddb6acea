package cli

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/scan"
)

// addSearch adds --search to a query.
func addSearch(c *cli.Context, q *api.ScanQuery) error {
	q.Search = strings.TrimSpace(c.String("search"))
	switch {
	case !c.IsSet("search"):
	case len(q.Search) < api.ScanSearchMin || strings.ContainsAny(q.Search, "*?,"):
		return cmdutil.Usagef("--search %q: expected at least %d characters of one name, without a pattern",
			q.Search, api.ScanSearchMin)
	case q.ID+q.Package != "" || c.IsSet("fail-on"):
		return cmdutil.Usagef("--search cannot be used with --id, --package or --fail-on")
	}
	return nil
}

// understood returns a query that has the text of --search as what the registry took it for.
func understood(q api.ScanQuery, r api.ScanReport) api.ScanQuery {
	switch r.Searched {
	case api.SearchedID:
		q.ID = q.Search
	case api.SearchedPackage:
		q.Package = q.Search
	}
	return q
}

// withSearchHint names --search if an image was not found, and its name may be that of a package.
func withSearchHint(err error, q api.ScanQuery) error {
	failure, _ := errors.AsType[*api.Failure](err)
	name := string(q.Repository)
	if failure == nil || failure.Code != http.StatusNotFound || name == "" || strings.Contains(name, "/") {
		return err
	}
	return fmt.Errorf("%w; to search for a package, run %s", err, plain.Command("skerry", "scan", "--search", name))
}

// similarRow points to packages that --package has left out, such as log4j-core in a search for log4j.
func similarRow(c *cli.Context, w io.Writer, client *api.Client, q api.ScanQuery) {
	if q.Package == "" || q.ID+q.Search != "" {
		return
	}
	search := api.ScanQuery{Repository: q.Repository, Reference: q.Reference, Search: q.Package}
	wider, err := client.Scan(c.Context, search)
	if err != nil || wider.Searched != api.SearchedPackage { // the result above is complete without this hint
		return
	}
	other := func(f *api.ScanFinding) bool { return !scan.Named(f.Package, f.Source, q.Package) }
	for _, i := range wider.Items {
		if at := slices.IndexFunc(i.Matches, other); at >= 0 {
			cmdutil.Row(w, "Similar", fmt.Sprintf("images also have packages such as %s; run %s", i.Matches[at].Package,
				plain.Command("skerry", "scan", "--search", q.Package)))
			return
		}
	}
}
