package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// An importPage is the form that imports images from another registry.
type importPage struct {
	formError

	Crumbs                        []breadcrumb
	Source, Into, Tags, Platforms string // as they were typed
}

func importPageOf(form url.Values) importPage {
	return importPage{
		Source: strings.TrimSpace(form.Get("source")), Into: strings.TrimSpace(form.Get("into")), Tags: form.Get("tags"),
		Platforms: form.Get("platforms"),
	}
}

// Fields returns the fields of the form.
func (p importPage) Fields() []textField {
	return []textField{
		{"source", "Image", p.Source, "For example quay.io/team/app:v1", true},
		{"tags", "Tags", p.Tags, "To import several, omit the tag above and enter patterns here, for example v1.*", false},
		{"platforms", "Platforms", p.Platforms, "For example linux/amd64, linux/arm64. If empty, all are imported.", false},
		{"into", "Target repository", p.Into, "For example team/app. If empty, the image keeps its name.", false},
	}
}

func (pr *pageRequest) importForm(p importPage) error {
	p.Crumbs = []breadcrumb{{"Upstreams", upstreamsRoot}, {"Import an image", upstreamsRoot + "import"}}
	return pr.show(p.status(), "import.html", "Import an image", "upstreams", p)
}

// importImages starts an import, or a job that estimates its size.
func (pr *pageRequest) importImages() error {
	form := pr.r.PostForm
	p := importPageOf(form)
	q := api.ImportRequest{Source: p.Source, Platforms: words(p.Platforms)}
	q.Filter.Tags = words(p.Tags)
	repo, tag, _ := strings.Cut(p.Into, ":")
	q.Repository = meta.RepoName(repo)
	q.Tag = meta.Tag(tag)
	at := breadcrumb{"Upstreams", upstreamsRoot}
	var err error
	if form.Get("do") == "plan" {
		err = pr.startJob("What "+p.Source+" needs", at, estimateJob(q))
	} else {
		err = pr.startJob("Import "+p.Source, at, importJob(q))
	}
	if m, is := reasonOf(err); is {
		p.formError = m
		return pr.importForm(p)
	}
	return err
}

// words splits a list that the user has typed, at commas and spaces.
func words(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ' ' })
}

// plan returns a job that estimates the downloads from upstreams.
func plan(q api.MirrorPlanRequest) func(context.Context, *api.Client, func(jobReport)) (jobReport, error) {
	return func(ctx context.Context, c *api.Client, tell func(jobReport)) (jobReport, error) {
		progress := func(p api.MirrorPlan) {
			tell(jobReport{Text: estimateText(p.Images, p.Bytes), cancellable: true})
		}
		progress(api.MirrorPlan{})
		p, err := c.PlanMirror(ctx, q, progress)
		return planReport(p), err
	}
}

func estimateText(images int, bytes int64) string {
	return human.Size(bytes) + " to download, of " + human.Count(images, "image", "images") + ". Nothing was fetched."
}

func planReport(p api.MirrorPlan) (out jobReport) {
	if len(p.Upstreams) == 0 {
		out.Text = "No upstream has a mirror."
		return out
	}
	size := human.Size(p.Bytes)
	out.Text = estimateText(p.Images, p.Bytes)
	out.Shortfall = shortfall(p.Images, p.Total(size) != size)
	if total := p.Total(size); total != size {
		out.Text = "The download size is " + total + ", because some images could not be read. Nothing was fetched."
	}
	if p.Disk != nil && p.DiskFree != nil {
		text := p.Total(human.Size(*p.Disk)) + " with all replicas, of " + human.Size(*p.DiskFree) + " usable"
		if *p.Disk > *p.DiskFree {
			text += ": not enough"
		}
		out.Facts = append(out.Facts, statistic{Name: "On the disks", Text: text})
	}
	out.Facts = append(out.Facts, statistic{Name: "Duration", Text: p.Total(formatEstimate(p.Seconds))})
	out.Columns = []string{"Registry", "Images", "To download", "Duration", "Limited by", "Not included"}
	for _, u := range p.Upstreams {
		cells := []string{humanize.Comma(int64(u.Images)), human.Size(u.Bytes), formatEstimate(u.Seconds)}
		if u.Unknown() {
			cells = []string{api.Unmeasured, api.Unmeasured, api.Unmeasured}
		}
		out.add(reportRow{
			Name: u.Registry, Cells: append(cells, cmp.Or(u.BoundBy, "no limit"), strings.Join(u.Errors, "; ")),
		})
	}
	return out
}

// formatEstimate formats an estimated duration in at most two units.
func formatEstimate(seconds *int64) string {
	if seconds == nil {
		return "unknown"
	}
	d := time.Duration(*seconds) * time.Second
	const day = 24 * time.Hour
	switch {
	case d > 365*day:
		return "more than a year"
	case d >= day:
		return fmt.Sprintf("%d d %d h", d/day, d%day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	}
	return human.Duration(d.Round(time.Second))
}
