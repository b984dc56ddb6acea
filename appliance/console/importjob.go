package console

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// An importOffer is the import that the result of a job offers. Its request lists the images of that result, so a tag
// that has moved since then, here or at the source, is left out (ADR 280).
type importOffer struct {
	request  api.ImportRequest
	button   string
	replaces bool
}

// importOffered starts the import that a job offers.
func (pr *pageRequest) importOffered(s jobState) error {
	if s.offer == nil {
		return errForm
	}

	err := pr.startJob("Import "+s.offer.request.Source, s.Back, importJob(s.offer.request))
	if m, is := reasonOf(err); is {
		return pr.redirectWithResult(s.Path, formResult{Sign: "warn", Title: "The import failed.", Lines: []string{m.Error}})
	}
	return err
}

// importJob returns a job that imports images. It replaces only the tags that q.Only names with their present images.
// Its result asks about the other tags that have another image.
func importJob(q api.ImportRequest) func(context.Context, *api.Client, func(jobReport)) (jobReport, error) {
	q.KeepTags = true
	return func(ctx context.Context, c *api.Client, tell func(jobReport)) (jobReport, error) {
		r, err := runImport(ctx, c, q, tell)
		out := importReport(r, false)
		if len(r.Kept) == 0 {
			return out, err
		}

		answer := q
		answer.Only = r.Kept
		out.offer = &importOffer{answer, "Replace " + human.Count(len(r.Kept), "tag", "tags"), true}
		out.Shortfall = "Needs an answer"
		out.Warnings = []string{"The tags below that have another image are unchanged. " +
			"If you replace them, clients that pull these tags get the images of the source."}
		return out, err
	}
}

// estimateJob returns a job that estimates an import, and offers to import the images that it has found.
func estimateJob(q api.ImportRequest) func(context.Context, *api.Client, func(jobReport)) (jobReport, error) {
	return func(ctx context.Context, c *api.Client, tell func(jobReport)) (jobReport, error) {
		dryRun, offered := q, q
		dryRun.DryRun = true
		r, err := runImport(ctx, c, dryRun, tell)
		out := importReport(r, true)
		if err != nil || len(r.Images) == 0 {
			return out, err
		}

		for _, i := range r.Images {
			i.Was = "" // this button replaces no tag
			offered.Only = append(offered.Only, i)
		}
		out.offer = &importOffer{request: offered, button: "Import"}
		if q.IsPattern() || len(q.Filter.Tags) > 0 { // a plan takes only single images
			return out, nil
		}

		one := api.MirrorPlanRequest{Images: []string{q.Source}, Platforms: q.Platforms}
		p, err := c.PlanMirror(ctx, one, func(api.MirrorPlan) {})
		out.Facts = planReport(p).Facts
		if len(p.Upstreams) == 1 && p.Upstreams[0].BoundBy != "" {
			out.Facts = append(out.Facts, statistic{Name: "Limited by", Text: p.Upstreams[0].BoundBy})
		}
		return out, err
	}
}

// runImport runs an import that the user can cancel, and shows its progress.
func runImport(
	ctx context.Context, c *api.Client, q api.ImportRequest, tell func(jobReport),
) (api.ImportReport, error) {
	progress := func(p api.ImportReport) { tell(importReport(p, q.DryRun)) }
	progress(api.ImportReport{})
	return c.Import(ctx, q, progress)
}

// importReport returns the progress or the result of an import. Questions and failures come first. rowsKept does not
// limit them, nor the images that a button imports.
func importReport(r api.ImportReport, dryRun bool) jobReport {
	images := max(r.Done, len(r.Images))
	out := jobReport{
		Text: estimateText(images, r.TotalBytes), Columns: []string{"Image", "Result"},
		Shortfall: shortfall(images, len(r.Lacking) > 0), cancellable: true,
	}
	if !dryRun {
		out.Text = fmt.Sprintf("%s and %s of %s imported.",
			human.Count(images, "image", "images"), human.Size(r.Bytes), human.Size(r.TotalBytes))
		out.Bar = new(newBar("sk-thin", out.Text, r.TotalBytes, barValue{"sk-own", r.Bytes}))
	}
	if r.Waiting != "" {
		out.Facts = []statistic{{Name: "Waiting", Text: withoutCommand(r.Waiting)}}
	}

	for _, i := range r.Kept {
		both := fmt.Sprintf("has another image: %.19s here, %.19s at the source", i.Was, i.Digest)
		out.Rows = append(out.Rows, importedRow(i, both))
	}
	for _, why := range r.Lacking {
		out.Rows = append(out.Rows, reportRow{Name: withoutCommand(why), Cells: []string{"left out"}})
	}
	for _, note := range r.Notes {
		out.add(reportRow{Name: withoutCommand(note), Cells: []string{"note"}})
	}
	for _, name := range r.Also {
		out.add(reportRow{Name: name, Cells: []string{"has the same name, and was not imported"}})
	}
	for _, i := range r.Images {
		switch {
		case !dryRun:
			out.add(importedRow(i, "is here"))
		case i.Was != "":
			out.Rows = append(out.Rows, importedRow(i, "has another image here; the import asks before it replaces the tag"))
		default:
			out.Rows = append(out.Rows, reportRow{Name: importedName(i), Cells: []string{"would be imported"}})
		}
	}
	return out
}

// shortfall returns [jobReport.Shortfall] for an import or an estimate.
func shortfall(images int, leftOut bool) string {
	switch {
	case images == 0:
		return "No images"
	case leftOut:
		return "Incomplete"
	}
	return ""
}

func importedRow(i api.ImportedImage, result string) reportRow {
	return reportRow{imagesRoot + importedName(i), importedName(i), []string{result}}
}

func importedName(i api.ImportedImage) string {
	if i.Tag == "" {
		return string(i.Repository) + "@" + i.Digest.String()
	}
	return string(i.Repository) + ":" + string(i.Tag)
}
