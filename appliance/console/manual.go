package console

import (
	"bytes"
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"slices"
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
	Search searchField
	Says   string // a summary of the list
	Error  string
	Topics []manual.Topic
	Hits   []manual.Hit
}

// A manualPage is a page of the manual.
//
// A browser does not send the anchor, so the server cannot redirect the links of earlier releases. Instead, the page
// has an element for each former anchor.
type manualPage struct {
	*manual.Page
	Successor string              // the present reference, if the address has a former name
	Renamed   map[string][]string // the former anchors of each section
	Moved     map[string]string   // the references for former anchors that lead to other pages
}

// openManualPage opens a page by its present or former name.
func openManualPage(name string) (manualPage, error) {
	present, _ := manual.Locate(name)
	page, err := manual.Open(present)
	if err != nil {
		return manualPage{}, err
	}
	aliases, anchors := manual.Aliases(name), page.Anchors()
	p := manualPage{Page: page, Successor: aliases[""], Renamed: map[string][]string{}, Moved: map[string]string{}}
	for _, former := range slices.Sorted(maps.Keys(aliases)) {
		if former == "" || slices.Contains(anchors, former) {
			continue
		}
		if target, anchor, _ := strings.Cut(aliases[former], "#"); target == page.Name {
			anchor = cmp.Or(anchor, anchors[0])
			p.Renamed[anchor] = append(p.Renamed[anchor], former)
		} else {
			p.Moved[former] = aliases[former]
		}
	}
	return p, nil
}

// Crumbs returns the breadcrumbs.
func (p manualPage) Crumbs() []breadcrumb {
	return []breadcrumb{{"Manual", manualRoot}, {p.Name, manualRoot + p.Name}}
}

// Body returns the text of a section.
func (p manualPage) Body(s manual.Section) (template.HTML, error) { return p.HTML(s, manualRoot) }

// manualSection serves the manual's index, pages and images.
func (pr *pageRequest) manualSection(name string) error {
	if query := strings.TrimSpace(pr.r.URL.Query().Get("q")); query != "" {
		return pr.manualSearch(query)
	}
	if name == "" {
		return pr.manualContents(http.StatusOK, "")
	}
	if image, err := manual.Image(name); err == nil {
		http.ServeContent(pr.w, pr.r, name, time.Time{}, bytes.NewReader(image))
		return nil
	}
	page, err := openManualPage(name)
	if err != nil {
		return pr.manualContents(http.StatusNotFound, "Page not found. These are all pages of the manual.")
	}
	return pr.show(http.StatusOK, "manualpage.html", page.Title(), manualKey, page)
}

func (pr *pageRequest) manualContents(status int, message string) error {
	topics, err := manual.Contents()
	if err != nil {
		return err
	}
	p := manualIndex{Search: searchField{"", manualHint}, Says: "All pages", Error: message, Topics: topics}
	return pr.show(status, "manual.html", "Manual", manualKey, p)
}

func (pr *pageRequest) manualSearch(query string) error {
	hits, err := manual.Search(query)
	if err != nil {
		return err
	}
	p := manualIndex{
		Search: searchField{query, manualHint}, Says: listed(len(hits), false, "section", "sections"), Hits: hits,
	}
	if len(hits) > hitsMax {
		p.Hits = hits[:hitsMax]
		p.Says = fmt.Sprintf("The best %d of %d sections.", hitsMax, len(hits))
	}
	return pr.show(http.StatusOK, "manual.html", "Manual", manualKey, p)
}
