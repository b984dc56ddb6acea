package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/declare"
	"skerry.dev/skerry/appliance/plain/human"
)

func mirrorCommand() *cli.Command {
	return &cli.Command{
		Name:  "mirror",
		Usage: "show and plan the transfer from upstream registries",
		Subcommands: []*cli.Command{
			{
				Name: "status", Usage: "list the upstreams and the bytes received this month", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: mirrorStatus,
			},
			{
				Name: "plan", Usage: "estimate the bytes, disk space and time that a mirror needs",
				ArgsUsage: "[FILE|IMAGE]...",
				Description: "Without arguments, plans the mirrors of the upstreams in this registry. FILE has other\n" +
					"Upstream objects, which you can apply later; - means standard input. IMAGE is for example\n" +
					"quay.io/team/app:v1. The command changes nothing. The exit code is 3 if an upstream is\n" +
					"unreachable or the disks are too small.\n" +
					"   skerry mirror plan upstreams.yaml && skerry apply -f upstreams.yaml",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag(),
					&cli.StringSliceFlag{
						Name: "platform", Usage: "count only `OS/ARCH`, for example linux/arm64 (repeatable; default: all)",
					},
				),
				Action: mirrorPlan,
			},
		},
	}
}

// asSender introduces [api.DeltaStatus.Note].
const asSender = "for a site or a downstream cache, "

func mirrorStatus(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	s, err := client.FullStatus(c.Context)
	if err != nil {
		return err
	}
	if s.Deltas != nil && s.Deltas.Note != "" {
		defer cmdutil.PrintNotes(c, []string{asSender + s.Deltas.Note})
	}
	return cmdutil.Show(c, s.Upstreams, func(w io.Writer) {
		cmdutil.Row(w, "NAME", "STATE", "RATE", "SPEED", "THIS MONTH", "SAVED", "FORECAST", "LIMIT", "NOTE")
		for _, u := range s.Upstreams {
			note := upstreamNote(u)
			if u.Untested && note == "" {
				note = "not tested; run skerry upstream test " + u.Name
			}
			cmdutil.Row(w, u.Name, u.State, rate(u.Rate), rate(u.Speed), human.Size(u.Used), human.Size(u.Saved),
				human.Size(u.Forecast), sizeOrDash(u.Monthly), note)
			for _, note := range furtherNotes(u) {
				cmdutil.Row(w, "", "", "", "", "", "", "", "", note)
			}
			for _, why := range u.Failing {
				cmdutil.Row(w, "", "", "", "", "", "", "", "", "not mirrored: "+strings.ReplaceAll(why, "\n", "; "))
			}
			for _, e := range u.FromHistory {
				cmdutil.Row(w, "", "", "", "", "", "", "", "", earlierNote(e))
			}
		}
		mirrorRows(w, s.Upstreams)
	})
}

// furtherNotes returns the notes about an upstream that do not depend on its state.
func furtherNotes(u api.UpstreamStatus) (notes []string) {
	if u.DeltaNote != "" {
		notes = append(notes, u.DeltaNote)
	}
	if u.Unconfirmed > 0 {
		notes = append(notes, fmt.Sprintf("repositories with images that are not confirmed as public yet: %d", u.Unconfirmed))
	}
	if u.Presumed > 0 {
		notes = append(notes, fmt.Sprintf("repositories that are presumed to be public until their check: %d", u.Presumed))
	}
	return notes
}

// mirrorRows adds a table of the mirrors, if there are any.
func mirrorRows(w io.Writer, all []api.UpstreamStatus) {
	if !slices.ContainsFunc(all, func(u api.UpstreamStatus) bool { return len(u.Mirrors) > 0 }) {
		return
	}

	cmdutil.Row(w)
	cmdutil.Row(w, "MIRROR", "TAGS", "LAST RUN", "NOTE")
	for _, u := range all {
		for _, m := range u.Mirrors {
			tags, lastRun := "-", "-"
			if m.Tags != nil {
				tags = strconv.Itoa(*m.Tags)
			}
			if m.LastRun != nil {
				lastRun = m.LastRun.Format("2006-01-02 15:04 MST")
			}
			cmdutil.Row(w, u.Name+"/"+m.Repository, tags, lastRun, mirrorNote(u, m))
		}
	}
}

// mirrorNote returns the note of an entry. A failure belongs to the repository, which can have several entries.
func mirrorNote(u api.UpstreamStatus, m api.MirrorStatus) string {
	failing := slices.ContainsFunc(u.Failing, func(why string) bool { return strings.HasPrefix(why, m.Repository+": ") })
	if m.Note == "" && failing {
		return "the repository is not up to date; see above"
	}
	return m.Note
}

func earlierNote(e api.EarlierImage) string {
	return fmt.Sprintf("served from its history: %s:%s as %s, last at %s",
		e.Repository, e.Tag, human.Digest(e.Digest), e.Served.Format("2006-01-02 15:04 MST"))
}

// upstreamNote returns the text of the column NOTE: the reason for the state of an upstream, or else a note about its
// link.
func upstreamNote(u api.UpstreamStatus) string {
	if u.Reason != "" {
		return u.Reason
	}
	return lineNote(u.LineStatus, "mirrors")
}

// lineNote returns a note about a link: when its transfers resume, or that its monthly budget will run out. what names
// the transfers, for example "mirrors".
func lineNote(l api.LineStatus, what string) string {
	switch {
	case l.Opens != nil:
		return what + " resume at " + l.Opens.Format("2006-01-02 15:04 MST")
	case l.Monthly > 0 && l.Forecast > l.Monthly:
		return "spent before the month ends, at the current rate"
	}
	return ""
}

// deltaRow adds the deltas of this node to the status.
func deltaRow(w io.Writer, d *api.DeltaStatus) {
	if d != nil && d.Note != "" {
		cmdutil.Row(w, "Deltas", asSender+d.Note)
	}
	if d != nil && d.Made > 0 {
		cmdutil.Row(w, "Deltas", fmt.Sprintf("%s made since the start, sent %s; %s on this disk",
			humanize.Comma(d.Made), english.Plural(int(d.Sent), "time", ""), human.Size(d.Bytes)))
	}
}

// zoneRows adds the traffic of this month to the status, for each zone with a limited link.
func zoneRows(w io.Writer, all []api.LineStatus) {
	for _, z := range all {
		month := human.Size(z.Used) + " this month"
		if z.Monthly > 0 {
			month += " of " + human.Size(z.Monthly)
		}
		cmdutil.Row(w, "Into zone", z.Name, z.State, month, lineNote(z, "copies"))
	}
}

// upstreamRows adds the upstreams that have a problem, or soon will have one, to the status.
func upstreamRows(w io.Writer, all []api.UpstreamStatus) {
	for _, u := range all {
		finding := u.State == api.LineFailing || u.State == api.LineRefused // these states are among the findings
		if note := upstreamNote(u); note != "" && !finding {
			cmdutil.Row(w, "Upstream", u.Name, u.State, note)
		}
		for _, note := range furtherNotes(u) {
			cmdutil.Row(w, "Upstream", u.Name, u.State, note)
		}
		if n := slices.IndexFunc(u.Mirrors, selectsNothing); n >= 0 {
			cmdutil.Row(w, "Upstream", u.Name, u.State,
				"a mirror entry for "+u.Mirrors[n].Repository+" selects no tag; see skerry mirror status")
		}
	}
}

func selectsNothing(m api.MirrorStatus) bool { return m.Tags != nil && *m.Tags == 0 }

func mirrorPlan(c *cli.Context) error {
	q := api.MirrorPlanRequest{Platforms: c.StringSlice("platform")}
	for _, arg := range c.Args().Slice() {
		if !isObjectFile(arg) {
			q.Images = append(q.Images, arg)
			continue
		}
		docs, err := objectReader(c).Read(arg)
		if err != nil {
			return err
		}
		for _, doc := range docs {
			q.Upstreams = append(q.Upstreams, string(doc.Text))
		}
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	var b *progressbar.ProgressBar
	p, err := client.PlanMirror(c.Context, q, func(p api.MirrorPlan) {
		if b == nil {
			b = cmdutil.NewBar(c.App.ErrWriter, "to come", -1)
		}
		_ = b.Set64(p.Bytes)
	})
	if b != nil {
		_ = b.Finish()
	}
	if err != nil {
		return err
	}
	if err := cmdutil.Show(c, p, func(w io.Writer) { planRows(w, p) }); err != nil {
		return err
	}
	unasked := slices.ContainsFunc(p.Upstreams, func(u api.UpstreamPlan) bool { return len(u.Errors) > 0 })
	if unasked || tooSmall(p) {
		return cmdutil.ErrFound
	}
	return nil
}

// isObjectFile reports whether an argument names a file with objects, and not an image.
func isObjectFile(arg string) bool {
	if arg == "-" || declare.HasObjects(arg) {
		return true
	}
	info, err := os.Stat(arg)
	return err == nil && info.Mode().IsRegular()
}

func tooSmall(p api.MirrorPlan) bool { return p.Disk != nil && *p.Disk > *p.DiskFree }

func planRows(w io.Writer, p api.MirrorPlan) {
	if len(p.Upstreams) == 0 {
		cmdutil.Row(w, "Nothing is mirrored: name images, or a file with Upstream objects that have spec.mirror.")
		return
	}
	cmdutil.Row(w, "REGISTRY", "IMAGES", "DOWNLOAD", "NEW ON DISK", "RATE", "LEFT THIS MONTH", "TIME", "LIMITED BY")
	for _, u := range p.Upstreams {
		left, bound := "-", cmp.Or(u.BoundBy, "-")
		if u.Left != nil {
			left = human.Size(*u.Left)
		}
		if u.Unknown() {
			cmdutil.Row(w, u.Registry, "-", "-", "-", rate(u.Rate), left, "-", bound)
			continue
		}
		cmdutil.Row(w, u.Registry, u.Images, human.Size(u.Bytes), human.Size(u.NewBytes), rate(u.Rate), left,
			formatDuration(u.Seconds), bound)
	}
	fresh := int64(0)
	for _, u := range p.Upstreams {
		fresh += u.NewBytes
	}
	if len(p.Upstreams) > 1 {
		cmdutil.Row(w, "total", p.Total(strconv.Itoa(p.Images)), p.Total(human.Size(p.Bytes)), p.Total(human.Size(fresh)),
			"", "", p.Total(cmdutil.Measured(p.Seconds != nil, formatDuration(p.Seconds))))
	}
	cmdutil.Row(w)
	if p.Disk != nil {
		text := fmt.Sprintf("Disks: %s with all replicas, of %s usable",
			p.Total(human.Size(*p.Disk)), human.Size(*p.DiskFree))
		if tooSmall(p) {
			text += ": not enough"
		}
		cmdutil.Row(w, text)
	}
	if p.Seconds == nil {
		cmdutil.Row(w, "Time: unknown until spec.link.bytesPerSecond is set or a download has been measured")
	}
	for _, u := range p.Upstreams {
		for _, e := range u.Errors {
			cmdutil.Row(w, "Not included: "+strings.ReplaceAll(e, "\n", "; "))
		}
	}
}

// sizeOrDash formats a size. It returns "-" for 0, which means unknown or unlimited.
func sizeOrDash(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return human.Size(bytes)
}

func rate(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return human.Size(bytes) + "/s"
}

// formatDuration formats a duration with its two largest units. It returns "unknown" for nil.
func formatDuration(seconds *int64) string {
	if seconds == nil {
		return "unknown"
	}
	d := time.Duration(*seconds) * time.Second
	days := int(d.Hours()) / 24
	hours := int(d.Hours()) % 24
	minutes := int(d.Minutes()) % 60
	switch {
	case days > 365:
		return "over a year"
	case days > 0:
		return fmt.Sprintf("%dd%dh", days, hours)
	case hours > 0:
		return fmt.Sprintf("%dh%dm", hours, minutes)
	}
	return d.String()
}
