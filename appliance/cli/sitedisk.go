package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/carrier"
)

// diskSiteCommands returns the commands for sites without a line.
func diskSiteCommands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "write", Usage: "at the centre: write the images that sites lack to a disk", ArgsUsage: "DIR SITE...",
			Description: "The command first reads the reports in DIR. Then it replaces the images in DIR, so list all\n" +
				"sites of the disk in one command. After an interruption, run it again to continue.",
			Flags: cmdutil.ConnectFlags(&cli.BoolFlag{
				Name: "all", Usage: "also write the images and layers that the sites have by their last reports",
			}, cmdutil.OutputFlag()), Action: siteWrite,
		},
		{
			Name: "read", Usage: "read a disk: at a site its images, at the centre the reports", ArgsUsage: "DIR",
			Description: "A site also writes its report into DIR. After an interruption, run the command again to continue.",
			Flags: cmdutil.ConnectFlags(&cli.StringFlag{
				Name: "report", Usage: "for a full or read-only disk: the report is in `FILE` and FILE.sig, not in DIR",
			}, cmdutil.OutputFlag()), Action: siteRead,
		},
	}
}

// siteWriteResult is the result of site write.
type siteWriteResult struct {
	carrier.Written
	Sites   []string           `json:"sites"`
	Reports []api.SiteReported `json:"reports,omitempty"`
	Notes   []string           `json:"notes,omitempty"`
}

func siteWrite(c *cli.Context) error {
	if c.NArg() < 2 || c.Args().First() == "" {
		return cmdutil.Usagef("%s needs a directory and at least one site", c.Command.FullName())
	}
	d := carrier.Disk(c.Args().First())
	result := siteWriteResult{Sites: slices.Compact(slices.Sorted(slices.Values(c.Args().Tail())))}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	from, err := cmdutil.Registries(c)
	if err != nil {
		return err
	}
	var refused error // a bad report must not keep the images from the sites
	if result.Reports, refused = readReports(c, client, d); refused != nil {
		result.Notes = strings.Split(refused.Error(), "\n")
	}
	content, err := client.SiteDisk(c.Context, api.SiteDiskRequest{Sites: result.Sites, All: c.Bool("all")})
	if err != nil {
		return err
	}
	if _, err := os.Stat(string(d)); err != nil {
		result.Notes = append(result.Notes, "the directory "+string(d)+" is new; check that it is on the disk")
	}
	m := cmdutil.NewMeter(c, "write")
	if result.Written, err = d.Write(c.Context, bundle.Creator{From: from, Progress: m.Show}, content); err != nil {
		return m.Fail(err)
	}
	m.End()
	result.Notes = slices.Concat(result.Notes, content.Notes, result.Foreign)
	if content.Held {
		result.Notes = append(result.Notes, "the disk has only the withdrawals, because "+sites.HeldProblem)
	}
	others, _ := d.Sites() // they are only for a note
	if others = slices.DeleteFunc(others, func(s string) bool { return content.States[s].Text != nil }); len(others) > 0 {
		result.Notes = append(result.Notes, "the earlier images for "+strings.Join(others, ", ")+
			" are no longer on the disk; if it travels there too, list all sites in one command")
	}
	err = cmdutil.Show(c, result, func(w io.Writer) {
		for _, r := range result.Reports {
			cmdutil.Row(w, "Report", r.Name+": "+cmp.Or(ignored(r), fmt.Sprintf("%d of %d images", r.Ready, r.Images)))
		}
		cmdutil.Row(w, "Wrote", fmt.Sprintf("%s: %s, %s, for %s", d, cmdutil.Count(result.Images, "image"),
			human.Size(result.Bytes), strings.Join(result.Sites, ", ")))
		for _, note := range result.Notes {
			cmdutil.Row(w, "Note", note)
		}
	})
	return errors.Join(err, cmdutil.ReportLeftOut(c, result.Lacking))
}

func ignored(r api.SiteReported) string {
	if r.Ignored == "" {
		return ""
	}
	return "the report is ignored, because " + r.Ignored
}

// readReports gives the centre the reports on a disk, or the one of --report. It goes on after an error.
func readReports(c *cli.Context, client *api.Client, d carrier.Disk) (all []api.SiteReported, errs error) {
	var files []string
	if file := c.String("report"); file != "" {
		files = append(files, file)
	} else {
		files, errs = d.Reporters()
		for n, site := range files {
			files[n] = d.Report(site)
		}
	}
	for _, file := range files {
		var r api.SiteReported
		signed, err := carrier.ReadSigned(file)
		if err == nil {
			r, err = client.SiteReport(c.Context, signed)
		}
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s is rejected: %w", file, err))
			continue
		}
		all = append(all, r)
	}
	return all, errs
}

func siteRead(c *cli.Context) error {
	if file := c.String("report"); file != "" {
		if info, err := os.Stat(file); err == nil && info.IsDir() || strings.HasSuffix(filepath.ToSlash(file), "/") {
			return cmdutil.Usagef("--report %q is a directory: expected a file, for example %s",
				file, filepath.Join(file, "report.json"))
		}
		if c.NArg() == 0 {
			return readReportFile(c)
		}
	}
	args, err := cmdutil.WantArgs(c, "DIR")
	if err != nil {
		return err
	}
	if _, err := os.ReadDir(args[0]); err != nil {
		return fmt.Errorf("%w; check that the disk is mounted", err)
	}
	d := carrier.Disk(args[0])
	key, err := d.Key()
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	own, err := client.SiteDisk(c.Context, api.SiteDiskRequest{})
	if err != nil {
		return err
	}
	if own.Owns(key) { // a registry can be a centre and a site
		return readAtCentre(c, client, d)
	}
	s, err := client.Centre(c.Context)
	switch {
	case err == nil:
		return readAtSite(c, client, d, s.Name)
	case !cmdutil.IsNotFound(err):
		return err
	case own.CentreKey == "":
		return errors.New("this registry is not a site and has no sites; run skerry site join --disk TOKEN first")
	}
	return readAtCentre(c, client, d)
}

// readReportFile gives a centre the report of --report, for which it needs no disk.
func readReportFile(c *cli.Context) error {
	if _, err := os.Stat(c.String("report")); err != nil {
		return cmdutil.Usagef("%v; at a site, also specify the directory of the disk", err)
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	return readAtCentre(c, client, "")
}

func readAtCentre(c *cli.Context, client *api.Client, d carrier.Disk) error {
	all, refused := readReports(c, client, d)
	if len(all) == 0 {
		return cmp.Or(refused, d.Present(), fmt.Errorf("%s has no report; run skerry site read at a site first", d))
	}
	var rows []api.SiteStatus
	for _, r := range all {
		rows = append(rows, r.SiteStatus)
		if r.Ignored != "" {
			refused = errors.Join(refused, fmt.Errorf("%s: %s", r.Name, ignored(r)))
		}
	}
	return errors.Join(cmdutil.Show(c, all, func(w io.Writer) { siteTable(w, rows, false) }), refused)
}

// siteReadResult is the result of site read at a site.
type siteReadResult struct {
	api.CentreStatus
	LoadedBytes int64  `json:"loadedBytes"`
	Report      string `json:"report,omitempty"` // the file
}

// readAtSite takes the state and loads the images. It writes the report even if that fails, but only to
// a disk that is there.
func readAtSite(c *cli.Context, client *api.Client, d carrier.Disk, site string) error {
	q, failed := d.State(site)
	if failed != nil {
		q = api.CentreDiskRequest{}
	}
	got, err := client.CentreDisk(c.Context, q)
	if err != nil {
		return err
	}
	if got.Refused != "" {
		failed = fmt.Errorf("%s is rejected: %s", d, got.Refused)
	}
	var loaded bundle.LoadReport
	if failed == nil {
		m := cmdutil.NewMeter(c, "load")
		room := func(ctx context.Context, sizes map[digest.Digest]int64) (string, error) {
			answer, err := client.CentreDisk(ctx, api.CentreDiskRequest{Blobs: sizes})
			return answer.Full, err
		}
		to := cmdutil.BundleTarget(client)
		to.Waits = m.ShowWait
		loaded, failed = d.Load(c.Context, bundle.Loader{To: to, Progress: m.Show}, room, got.Missing)
		m.End()
		q = (api.CentreDiskRequest{})
		if failed != nil {
			q.Failure = failed.Error()
		}
		if got, err = client.CentreDisk(c.Context, q); err != nil {
			return cmp.Or(failed, err)
		}
	}
	result := siteReadResult{got.Status, loaded.Bytes, cmp.Or(c.String("report"), d.Report(site))}
	if gone := d.Present(); gone != nil && c.String("report") == "" {
		return cmp.Or(failed, gone)
	}
	if err := carrier.WriteSigned(result.Report, got.Report); err != nil {
		result.Report = ""
		failed = errors.Join(failed,
			fmt.Errorf("write the report: %w; for a full or read-only disk, add --report FILE on another disk", err))
	}
	if failed == nil {
		failed = reportIncompleteSite(c, got)
	}
	return errors.Join(cmdutil.Show(c, result, func(w io.Writer) {
		siteDetails(w, result.CentreStatus)
		cmdutil.Row(w, "Loaded:", human.Size(result.LoadedBytes))
		switch {
		case result.Report == "":
		case c.String("report") != "" && len(got.Report.Revisions) > 0:
			cmdutil.Row(w, "Report:", fmt.Sprintf("%s, %[1]s.sig and %[1]s%s; take them to the centre, and run "+
				"skerry site read --report FILE there", result.Report, carrier.RevisionsSuffix))
		case c.String("report") != "":
			cmdutil.Row(w, "Report:", fmt.Sprintf("%s and %[1]s.sig; take both to the centre, and run "+
				"skerry site read --report FILE there", result.Report))
		default:
			cmdutil.Row(w, "Report:", result.Report+"; take it to the centre, and run skerry site read there")
		}
	}), failed)
}

// reportIncompleteSite returns an error if a site lacks images after it has read a disk.
func reportIncompleteSite(c *cli.Context, got api.CentreDisk) error {
	if got.Status.State == api.StateFailed && len(got.LeftOut) == 0 {
		return errors.New(got.Status.Problem)
	}
	if len(got.Missing) > 0 {
		first := got.Missing[0]
		return fmt.Errorf("the disk lacks %s that this site needs, such as %s:%s; take the report to the centre, "+
			"and write another disk", cmdutil.Count(len(got.Missing), "image"), first.Repository, first.Tag)
	}
	return cmdutil.ReportLeftOut(c, got.LeftOut)
}

func siteJoinByDisk(c *cli.Context) error {
	names := []string{"TOKEN"}
	if c.NArg() == 2 {
		names = []string{"URL", "TOKEN"}
	}
	args, err := cmdutil.WantArgs(c, names...)
	if err != nil {
		return err
	}
	q := api.CentreChange{Action: api.CentreJoin, Disk: true, Token: args[len(args)-1]}
	if len(args) == 2 {
		q.URL = args[0]
	}
	if q.Token == "-" {
		if q.Token, err = readSecret(c.App.Reader); err != nil {
			return err
		}
	}
	err = changeCentre(c, q, func(s api.CentreStatus) string {
		return "This registry is the site " + s.Name + " now. When a disk arrives, run: skerry site read DIR"
	})
	if err == nil && q.URL == "" && hasImagePolicy(c) {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "The image policy knows the images of disks as localhost/REPOSITORY. "+
			"If its rules name the centre, run: skerry site join --disk URL TOKEN")
	}
	return err
}

// hasImagePolicy reports whether the registry is known to have an image policy.
func hasImagePolicy(c *cli.Context) bool {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return false
	}
	s, err := client.Status(c.Context)
	return err == nil && s.Policy != nil
}
