package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/dustin/go-humanize"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

const (
	diskRoot   = root + "disk/"
	largestMax = 8 // how many of the largest repositories are listed
	imageKinds = 3 // live, cached and deleted images; counted for the whole registry
)

// A diskPage shows the disk usage, and the ways to free space.
type diskPage struct {
	*diskUsage
	About   string
	Kinds   []diskKind
	Largest []api.Repository
	Facts   []statistic
	Steps   []statistic // the thresholds of disk usage, each with its effect
	Jobs    []jobState
	Time    time.Time
}

// A diskKind is one kind of content.
type diskKind struct {
	diskLine

	Room  string // how space of this kind is freed
	Frees int64  // the most bytes that can be freed; 0 if unknown
	Link  *breadcrumb
	Offer *formButton
}

// Alone reports whether this disk has all images.
func (p diskPage) Alone() bool { return len(p.Kinds) > imageKinds }

// Collect returns the button that collects garbage.
func (p diskPage) Collect() formButton {
	return formButton{diskRoot, "collect", "Collect garbage now", false}
}

// diskSection shows the disk.
func (pr *pageRequest) diskSection(rest string) error {
	if rest != "" {
		return meta.ErrNotFound
	}
	ctx := pr.r.Context()
	s, err := pr.Operator.Status(ctx)
	if err = cmp.Or(err, s.Incomplete()); err != nil {
		return err
	}
	members, err := pr.Operator.Members(ctx)
	if err != nil {
		return err
	}
	usage, err := pr.Catalog.DiskUsage(ctx, pr.viewer)
	if err != nil {
		return err
	}
	largest, err := pr.Catalog.Repositories(ctx, pr.viewer, api.RepositoriesQuery{
		Filter: api.Filter{Sort: api.BySize, Limit: largestMax},
	})
	if err != nil {
		return err
	}
	now := pr.Live.Now()
	p := diskPage{
		diskUsage: diskUsageOf(usage),
		About:     fmt.Sprintf("%s Uploads are rejected at %d%%.", disksText(usage, members), now.DiskHigh),
		Kinds:     kindsOf(usage, s.Pruning, now), Largest: largest.Items, Facts: collectionFacts(s, now),
		Steps: []statistic{
			{Name: fmt.Sprintf("From %d%%", now.DiskSoft), Text: "cached images are evicted"},
			{Name: fmt.Sprintf("From %d%%", now.DiskHigh), Text: "uploads are rejected"},
			{Name: fmt.Sprintf("From %d%%", now.DiskCritical), Text: "only deletes are accepted"},
		},
		Jobs: pr.Jobs.now(diskRoot), Time: time.Now(),
	}
	return pr.show(http.StatusOK, "disk.html", "Disk", "disk", p)
}

// disksText returns a sentence about the total usage of the disks of all reachable nodes.
func disksText(u api.DiskUsage, members []api.Member) string {
	total := u.Total
	free := u.Free
	nodes := 1
	if len(members) > 1 {
		total = 0
		free = 0
		nodes = 0
		for _, m := range members {
			if m.KnowsFree() {
				total = total + m.Capacity
				free = free + m.Free
				nodes = nodes + 1
			}
		}
	}
	if total == 0 || len(members) <= 1 && u.FreeUnknown {
		return "The disk usage is unknown."
	}
	text := humanPercent(percent(total-free, total)) + " of " + human.Size(total) + " in use"
	if nodes > 1 {
		text += " on " + many(nodes, "node", "nodes")
	}
	if others := len(members) - nodes; others > 0 {
		text += "; unknown on " + many(others, "other node", "other nodes")
	}
	return text + "."
}

// kindsOf returns the usage by kind of image. If this disk holds all images, the list also has its other contents.
func kindsOf(u api.DiskUsage, p api.PruningStatus, now config.Config) []diskKind {
	images := diskKind{
		diskLine: diskLine{"sk-own", "Images", u.Images.Live}, Room: "Delete unused images.",
		Link: &breadcrumb{"Largest first", imagesRoot + "?sort=size"},
	}
	if p.Retention != nil && p.Retention.Rules > 0 {
		images.Room = "The retention rules delete old tags."
		images.Link = nil
		images.Offer = &formButton{diskRoot, "retention", "Preview", false}
	}
	gone := diskKind{
		diskLine: diskLine{"sk-gone", "Deleted images", u.Images.Deleted}, Frees: u.Images.Deleted,
		Room: "They can be restored for " + formatDuration(now.Grace) + ".",
	}
	if gone.Bytes > 0 {
		gone.Offer = &formButton{diskRoot, "free", "Free now", false}
	}
	all := []diskKind{images, {
		diskLine: diskLine{"sk-cache", "Cached images", u.Images.Cached}, Frees: u.Images.Cached,
		Room: fmt.Sprintf("At %d%%, the least recently pulled images are evicted.", now.DiskSoft),
	}, gone}
	if !u.ImagesHere {
		return all
	}
	return append(all,
		diskKind{
			diskLine: diskLine{"sk-wait", "Uploads, metadata, log", u.Uploads + u.Quarantine + u.Metadata + u.Log + u.Reserve},
			Room:     "Of this, " + human.Size(u.Reserve) + " is a reserve for a full disk.",
		},
		diskKind{diskLine: diskLine{"sk-other", "Other files", u.Other}, Room: "They do not belong to this registry."},
	)
}

func collectionFacts(s api.Status, now config.Config) (all []statistic) {
	all = append(all, statistic{Name: "Garbage collection", Text: "every " + formatDuration(now.CollectEvery)})
	p := s.Pruning
	switch {
	case p.Error != "":
		all = append(all, statistic{Name: "Image pruner", Text: p.Error})
	case p.Active && p.Next != nil:
		all = append(all, statistic{"Image pruner", "deletes " + many(p.Manifests, "image", "images") + " at", *p.Next})
	}
	if r := p.Retention; r != nil && r.Error != "" {
		all = append(all, statistic{Name: "Retention rules", Text: r.Error})
	} else if r != nil && !r.Next.IsZero() {
		all = append(all, statistic{"Retention rules", "run at", r.Next})
	}
	if e := s.Disk.Evicted; e != nil && e.Bytes > 0 {
		all = append(all, statistic{"Evicted from caches", human.Size(e.Bytes) + ", last at", e.Last})
	}
	return all
}

// postDisk starts a job that frees space, or a dry run of that job.
func (pr *pageRequest) postDisk(string) error {
	at := breadcrumb{"Disk", diskRoot}
	switch pr.r.PostForm.Get("do") {
	case "collect":
		return pr.startJob("Garbage collection", at,
			func(ctx context.Context, c *api.Client, _ func(jobReport)) (jobReport, error) {
				r, err := c.Collect(ctx, api.CollectRequest{})
				return freedReport(r), err
			})
	case "free":
		return pr.startJob("What can be freed now", at,
			func(ctx context.Context, c *api.Client, _ func(jobReport)) (jobReport, error) {
				r, err := c.Collect(ctx, api.CollectRequest{Now: true, DryRun: true})
				return freedReport(r), err
			})
	case "free-now":
		return pr.startJob("Free deleted images", at,
			func(ctx context.Context, c *api.Client, _ func(jobReport)) (jobReport, error) {
				r, err := c.Collect(ctx, api.CollectRequest{Now: true})
				return freedReport(r), err
			})
	case "retention":
		return pr.startJob("What the retention rules delete", at, retain(true))
	case "retention-now":
		return pr.startJob("Retention", at, retain(false))
	}
	return errForm
}

// freedReport returns the report of a garbage collection, with the figures that skerry gc prints.
func freedReport(r api.CollectReport) (out jobReport) {
	bytes := r.Bytes + r.UploadBytes
	out.Text = "Freed " + human.Size(bytes) + "."
	lost := "Permanently deleted"
	if r.DryRun {
		out.Text = "This would free " + human.Size(bytes) + "."
		lost = "Would be permanently deleted"
		if bytes > 0 {
			out.Next = &formButton{diskRoot, "free-now", "Free " + human.Size(bytes) + " now", true}
		}
	}
	add := func(shown bool, name, text string) {
		if shown {
			out.Facts = append(out.Facts, statistic{Name: name, Text: text})
		}
	}
	add(r.Now || r.Manifests > 0, lost, many(r.Manifests, "deleted image or platform", "deleted images and platforms"))
	add(r.Uploads > 0, "Interrupted uploads", humanize.Comma(int64(r.Uploads)))
	add(r.Waiting > 0, "Kept for now", many(r.Waiting, "layer", "layers")+", "+human.Size(r.WaitingBytes))
	add(r.InUse > 0, "Deleted, but in use", many(r.InUse, "image", "images"))
	add(r.Unsure != "", "Deleted images are kept", r.Unsure)
	add(r.BackupRuns, "A backup is running", "This node frees its space when the backup ends.")
	for _, name := range r.Away {
		add(true, "Unreachable", name+" frees its space when it is reachable again.")
	}
	return out
}

// retain returns a job that applies the rules of the RetentionPolicy objects.
func retain(dryRun bool) func(context.Context, *api.Client, func(jobReport)) (jobReport, error) {
	return func(ctx context.Context, c *api.Client, _ func(jobReport)) (out jobReport, err error) {
		r, err := c.Retain(ctx, api.RetentionRequest{DryRun: dryRun})
		if err != nil {
			return out, err
		}
		out = decisionsOf(r)
		tags := many(r.Deleted, "tag", "tags")
		switch {
		case r.Deleted == 0:
			out.Text = "The rules delete no tag now."
		case dryRun:
			out.Text = "The rules delete " + tags + ". This frees " + human.Size(r.FreedBytes) + "."
			out.Next = &formButton{diskRoot, "retention-now", "Delete " + tags + " now", true}
		default:
			out.Text = "Deleted " + tags + ". The first garbage collection after the grace period frees " +
				human.Size(r.FreedBytes) + "."
			out.Facts = []statistic{{"Can be restored", "until", r.Until}}
		}
		out.Text = withAdvice(out.Text, r)
		return out, nil
	}
}
