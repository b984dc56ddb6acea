package console

import (
	"bytes"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/manual"
)

const (
	manualKey  = "manual"
	manualRoot = root + manualKey + "/"
	manualHint = "Search the manual"
	// hitsMax limits the search results on the page.
	hitsMax = 50
)

// A manualIndex is the table of contents, or the result of a search.
type manualIndex struct {
	Search search
	Says   string // a summary of the list
	Error  string
	Topics []manual.Topic
	Hits   []manual.Hit
}

// A manualPage is a page of the manual.
type manualPage struct {
	*manual.Page
}

// Crumbs returns the breadcrumbs.
func (p manualPage) Crumbs() []crumb {
	return []crumb{{"Manual", manualRoot}, {p.Name, manualRoot + p.Name}}
}

// Body returns the text of a section.
func (p manualPage) Body(s manual.Section) (template.HTML, error) { return p.HTML(s, manualRoot) }

// manualSection serves the manual's index, pages and images.
func (v *visit) manualSection(name string) error {
	if query := strings.TrimSpace(v.r.URL.Query().Get("q")); query != "" {
		return v.manualSearch(query)
	}
	if name == "" {
		return v.manualContents(http.StatusOK, "")
	}
	if image, err := manual.Image(name); err == nil {
		http.ServeContent(v.w, v.r, name, time.Time{}, bytes.NewReader(image))
		return nil
	}
	page, err := manual.Open(name)
	if err != nil {
		return v.manualContents(http.StatusNotFound, "Page not found. These are all pages of the manual.")
	}
	return v.show(http.StatusOK, "manualpage.html", page.Title(), manualKey, manualPage{page})
}

func (v *visit) manualContents(status int, message string) error {
	topics, err := manual.Contents()
	if err != nil {
		return err
	}
	p := manualIndex{Search: search{"", manualHint}, Says: "All pages", Error: message, Topics: topics}
	return v.show(status, "manual.html", "Manual", manualKey, p)
}

func (v *visit) manualSearch(query string) error {
	hits, err := manual.Search(query)
	if err != nil {
		return err
	}
	p := manualIndex{Search: search{query, manualHint}, Says: listed(len(hits), false, "section", "sections"), Hits: hits}
	if len(hits) > hitsMax {
		p.Hits = hits[:hitsMax]
		p.Says = fmt.Sprintf("The best %d of %d sections. Add a word to narrow the search.", hitsMax, len(hits))
	}
	return v.show(http.StatusOK, "manual.html", "Manual", manualKey, p)
}
