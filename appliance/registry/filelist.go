package registry

import (
	"bufio"
	"fmt"
	"html"
	"io"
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
	return strings.Contains(strings.Join(r.Header["Accept"], ","), "text/html") || program(r) == "poetry" || copiesTrees(r)
}

// copiesTrees reports whether the client of r takes the links of a page for all files of the directory. An index page
// would hide files from it, and also the page itself.
func copiesTrees(r *http.Request) bool {
	return slices.Contains([]string{"lftp", "rclone"}, program(r))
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
func (h *frontHandler) getDirectory(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	if err := h.checkWhole(q); err != nil {
		return err
	}
	w.Header().Set("Vary", "Accept, Referer, User-Agent")
	followsLink := fromWget(r) && r.Referer() != "" // a list would overwrite the index page that Wget has saved
	if (wantsPage(r) || followsLink) && !copiesTrees(r) && !r.URL.Query().Has("list") {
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
	return h.sendList(w, r, q)
}

// sendList answers with the files below a directory: as a page, or as lines for sha256sum -c. A list can have many
// megabytes, so it is not kept in memory. It is made once for its length, and once for the client.
func (h *frontHandler) sendList(w http.ResponseWriter, r *http.Request, q *fileRequest) error {
	l := &listWriter{q: q, search: h.search(w, r, q, q.at.Name, wholeTree)}
	write, kind, policy := l.checksums, typeText, filePolicy
	if wantsPage(r) {
		l.search.scope = oneDirectory
		write, kind, policy = l.page, typeHTML, listPolicy
	} else if fromWget(r) {
		write, kind = l.linksAndChecksums, typeHTML
	}
	var size byteCount
	if err := write(&size); err != nil {
		return err
	}
	if !l.found {
		return h.fileNotFound(w, r, q)
	}
	h.auditFile(r, q, http.StatusOK)
	head := w.Header()
	guardFile(head)
	head.Set("Content-Type", kind)
	head.Set("Content-Security-Policy", policy)
	head.Set("Cache-Control", "private, no-cache")
	if !h.isPublic(q.repo) { // the history of a browser ignores no-cache, even after a sign-out
		head.Set("Cache-Control", "no-store")
	}
	head.Set("Content-Length", strconv.Itoa(int(size)))
	if r.Method != http.MethodHead {
		out := bufio.NewWriterSize(w, 32<<10)
		_ = write(out) // after a failure, the client sees that the body is too short
		_ = out.Flush()
	}
	return nil
}

// A byteCount counts the bytes that are written to it.
type byteCount int

// Write implements [io.Writer].
func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}

// A listWriter writes the files of a directory.
type listWriter struct {
	q      *fileRequest
	search fileSearch
	found  bool // a file was written
}

// lines writes the result of line for each file.
func (l *listWriter) lines(w io.Writer, line func(fileset.File) string) error {
	return l.search.each(l.q.found, func(f fileset.File) error {
		l.found = true
		_, err := io.WriteString(w, line(f))
		return err
	})
}

func (l *listWriter) checksums(w io.Writer) error {
	return l.lines(w, func(f fileset.File) string {
		name := f.In(l.q.at.Name)
		if name == "-" { // sha256sum would read its standard input
			name = "./-"
		}
		return f.Digest.Encoded() + "  " + name + "\n"
	})
}

// linksAndChecksums is for wget -r and for wget -O- | sha256sum -c, which send the same request. The links are comments
// for sha256sum. They come first, because a name in the other lines can look like the start of an HTML comment.
func (l *listWriter) linksAndChecksums(w io.Writer) error {
	if err := l.lines(w, func(f fileset.File) string { return "# " + l.link(f.Name, "") + "\n" }); err != nil {
		return err
	}
	return l.checksums(w)
}

// link returns a link with a whole path, because the address of a directory need not end with a slash.
func (l *listWriter) link(to, text string) string {
	return `<a href="` + html.EscapeString(fileset.Path(l.q.at.Image(), to)) + `">` + htmlText(text) + "</a>"
}

// page writes a page with the files and the subdirectories.
func (l *listWriter) page(w io.Writer) error {
	dir := l.q.at.Name
	row := func(name, to, size, sum string) string {
		return fmt.Sprintf("<tr><td>%s<td align=right>%s<td><code>%s</code>\n", l.link(to, name), size, sum)
	}
	start := pageStart(htmlText(path.Join(l.q.at.Image(), dir)+"/")) +
		"<table cellpadding=4><tr><th align=left>File<th align=right>Bytes<th align=left>Digest\n"
	if dir != "" {
		parent, _ := path.Split(dir)
		start += row("../", parent, "", "")
	}
	if _, err := io.WriteString(w, start); err != nil {
		return err
	}
	last := "" // the files of a subdirectory follow each other
	err := l.lines(w, func(f fileset.File) string {
		switch name, _, deeper := strings.Cut(f.In(dir), "/"); {
		case !deeper:
			return row(name, f.Name, strconv.FormatInt(f.Size, 10), f.Digest.String())
		case name != last:
			last = name
			return row(name+"/", path.Join(dir, name)+"/", "", "")
		}
		return ""
	})
	if err == nil {
		_, err = io.WriteString(w, "</table></main>\n")
	}
	return err
}

func htmlText(s string) string { return html.EscapeString(plain.Visible(s)) }

// pageStart returns the beginning of a page, up to its heading. title must be escaped.
func pageStart(title string) string {
	return `<!doctype html><html lang=en><meta name=viewport content="width=device-width">` +
		`<meta name=color-scheme content="light dark"><title>` + title + "</title><main><h1>" + title + "</h1>\n"
}
