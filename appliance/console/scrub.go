package console

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
)

// scrub compares every blob of this node with its digest.
func scrub(ctx context.Context, c *api.Client, tell func(jobReport)) (jobReport, error) {
	r, err := c.Scrub(ctx, api.ScrubRequest{}, func(p api.ScrubReport) { tell(scrubReport(p)) })
	return scrubReport(r), err
}

func scrubReport(r api.ScrubReport) (out jobReport) {
	out.Text = fmt.Sprintf("Read %s of %s.", human.Size(r.Bytes), human.Size(r.TotalBytes))
	done := newBar("sk-thin", out.Text, r.TotalBytes, barValue{"sk-own", r.Bytes})
	out.Bar = &done
	out.Facts = []statistic{
		countStatistic("Corrupt", len(r.Damaged)+len(r.Unreadable)+len(r.CorruptManifests)),
		countStatistic("Missing", len(r.Missing)),
	}
	out.Columns = []string{"Digest", "Problem"}
	for _, d := range r.Damaged {
		out.add(reportRow{Name: d.String(), Cells: []string{"damaged"}})
	}
	for _, d := range r.Missing {
		out.add(reportRow{Name: d.String(), Cells: []string{"missing"}})
	}
	for _, d := range r.Unreadable {
		out.add(reportRow{Name: d.String(), Cells: []string{"unreadable"}})
	}
	for _, l := range r.Lacking {
		out.add(reportRow{Name: l.Image, Cells: []string{"affected image"}})
	}
	for _, name := range r.CorruptManifests {
		out.add(reportRow{Name: name, Cells: []string{"corrupt manifest"}})
	}
	if len(out.Rows) > 0 {
		out.Shortfall = "Damage found"
	}
	return out
}
