package console

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lazy"
)

const (
	formatCSV  = "csv"
	formatJSON = "json"
)

// downloadActivities answers with the activities that match a filter, as a file.
func (pr *pageRequest) downloadActivities(q api.ActivityQuery, format string) error {
	page, err := pr.Activities(pr.r, q)
	if err != nil {
		return err
	}
	all := make([]api.Activity, len(page.Items))
	for i, item := range page.Items {
		all[i] = item.Activity
	}
	name := "activity." + format
	if page.Incomplete != "" { // neither format has a place for a warning
		name = "activity-incomplete." + format
	}
	head := pr.w.Header()
	switch format {
	case formatCSV:
		head.Set("Content-Type", "text/csv; charset=utf-8")
	case formatJSON:
		head.Set("Content-Type", "application/json")
	default:
		return api.ErrInvalid
	}
	head.Set("Content-Disposition", `attachment; filename="`+name+`"`)
	if format == formatCSV {
		_ = csv.NewWriter(pr.w).WriteAll(records(all)) // fails only if the browser has disconnected
		return nil
	}
	_ = json.NewEncoder(pr.w).Encode(all) // fails only if the browser has disconnected
	return nil
}

// records returns activities as the lines of a CSV file.
func records(all []api.Activity) [][]string {
	lines := [][]string{{"time", "who", "from", "act", "repository", "reference", "result", "why"}}
	for _, a := range all {
		line := []string{
			a.Time.Format(time.RFC3339), a.Who, a.From, a.Act, string(a.Repository), cmp.Or(a.Reference, a.Object),
			a.Result, a.Why,
		}
		for i, cell := range line {
			line[i] = asText(cell)
		}
		lines = append(lines, line)
	}
	return lines
}

// asText escapes a cell so that a spreadsheet does not run it as a formula. Cells are untrusted, because a login
// attempt can have any name. Some spreadsheets split at semicolons or tabs, and then ignore the quotes around a cell.
func asText(cell string) string { return formulaStart().ReplaceAllString(cell, "$1'$2") }

var formulaStart = lazy.Regexp(`(^|[;\t\r\n])([ "]*[-=+@])`)
