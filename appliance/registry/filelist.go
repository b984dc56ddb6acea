package registry

import (
	"bytes"
	"fmt"
	"html"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/plain"
)

// listPolicy is the Content-Security-Policy of a list. A plain sandbox would block the downloads that its links start.
const listPolicy = "sandbox allow-downloads; default-src 'none'"

// indexPage is the name of the file that stands for its directory.
const indexPage = "index.html"

// wantsPage reports whether the client of r asks for HTML, or reads directories only as HTML.
func wantsPage(r *http.Request) bool {
	return strings.Contains(strings.Join(r.Header["Accept"], ","), "text/html") ||
		slices.Contains([]string{"lftp", "poetry", "rclone"}, program(r))
}

// fromWget reports whether GNU Wget has sent r. The wget of BusyBox sends no version, and follows no links.
func fromWget(r *http.Request) bool { return program(r) == "wget" }

// program returns the name of the client in lower case, or "" if it sends no version.
func program(r *http.Request) string {
	if name, _, versioned := strings.Cut(r.UserAgent(), "/"); versioned {
		return strings.ToLower(name)
	}
	return ""
}

// getDirectory serves the index page of a directory, or its list.
func (h *front) getDirectory(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	w.Header().Set("Vary", "Accept, Referer, User-Agent")
	followsLink := fromWget(r) && r.Referer() != "" // a list would overwrite the index page that Wget has saved
	if (wantsPage(r) || followsLink) && !r.URL.Query().Has("list") {
		f, found, err := h.findFile(w, r, q, path.Join(q.at.Name, indexPage))
		switch {
		case err != nil:
			return err
		case found && strings.HasSuffix(r.URL.Path, "/"):
			return h.sendFile(w, r, q, f)
		case found: // the relative links of the page need the slash
			w.Header().Set("Location", strings.TrimSuffix(fileset.Path(q.at.Image(), f.Name), indexPage))
			Refuse(w, http.StatusFound, "the address of this directory ends with a slash")
			return nil
		}
	}
	wanted := wholeTree
	if wantsPage(r) {
		wanted = oneDirectory
	}
	files, err := h.search(w, r, q.repo, q.at.Name, wanted).in(q.found)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		return h.noFile(w, r, q)
	}
	h.auditFile(r, q, http.StatusOK)
	sendList(w, r, q.at, files)
	return nil
}

// sendList answers with the files below a directory: as a page, or as lines for sha256sum -c.
func sendList(w http.ResponseWriter, r *http.Request, dir fileset.Address, files fileset.Set) {
	var b bytes.Buffer
	head := w.Header()
	guardFile(head)
	head.Set("Content-Type", typeHTML)
	switch {
	case wantsPage(r):
		head.Set("Content-Security-Policy", listPolicy)
		listPage(&b, dir, files)
	case fromWget(r): // wget -r sends the same request as wget -O- | sha256sum -c
		listLinks(&b, dir, files) // first, because a name in the other lines can look like the start of an HTML comment
		listChecksums(&b, dir, files)
	default:
		head.Set("Content-Type", typeText)
		listChecksums(&b, dir, files)
	}
	head.Set("Cache-Control", "private, no-cache")
	head.Set("Content-Length", strconv.Itoa(b.Len()))
	_, _ = w.Write(b.Bytes()) // if this fails, the client has gone
}

func listChecksums(b *bytes.Buffer, dir fileset.Address, files fileset.Set) {
	for _, f := range files {
		name := f.In(dir.Name)
		if name == "-" { // sha256sum would read its standard input
			name = "./-"
		}
		fmt.Fprintf(b, "%s  %s\n", f.Digest.Encoded(), name)
	}
}

// listLinks writes a link to each file, in lines that are comments for sha256sum.
func listLinks(b *bytes.Buffer, dir fileset.Address, files fileset.Set) {
	for _, f := range files {
		fmt.Fprintf(b, "# <a href=\"%s\"></a>\n", html.EscapeString(fileset.Path(dir.Image(), f.Name)))
	}
}

// pageStart returns the beginning of a page, up to its heading. title must be escaped.
func pageStart(title string) string {
	return `<!doctype html><html lang=en><meta name=viewport content="width=device-width">` +
		`<meta name=color-scheme content="light dark"><title>` + title + "</title><main><h1>" + title + "</h1>\n"
}

// listPage writes a page with the files and the subdirectories of dir. Its links have whole paths, because the address
// of a directory need not end with a slash.
func listPage(b *bytes.Buffer, dir fileset.Address, files fileset.Set) {
	text := func(s string) string { return html.EscapeString(plain.Visible(s)) }
	row := func(name, to, size, sum string) {
		fmt.Fprintf(b, "<tr><td><a href=\"%s\">%s</a><td align=right>%s<td><code>%s</code>\n",
			html.EscapeString(fileset.Path(dir.Image(), to)), text(name), size, sum)
	}
	b.WriteString(pageStart(text(path.Join(dir.Image(), dir.Name) + "/")))
	b.WriteString("<table cellpadding=4><tr><th align=left>File<th align=right>Bytes<th align=left>Digest\n")
	if dir.Name != "" {
		parent, _ := path.Split(dir.Name)
		row("../", parent, "", "")
	}
	last := "" // the files of a subdirectory follow each other
	for _, f := range files {
		switch name, _, deeper := strings.Cut(f.In(dir.Name), "/"); {
		case !deeper:
			row(name, f.Name, strconv.FormatInt(f.Size, 10), f.Digest.String())
		case name != last:
			last = name
			row(name+"/", path.Join(dir.Name, name)+"/", "", "")
		}
	}
	b.WriteString("</table></main>\n")
}
