package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed static
var static embed.FS

const filesRoot = root + "-/"

// A staticFiles serves the embedded files. Their path contains a hash of all files, so that browsers can cache them
// forever.
type staticFiles struct {
	path   string            // with a slash at the end
	packed map[string][]byte // the gzipped files by name; fonts are left out
}

// readStaticFiles compresses the files, which takes some milliseconds.
func readStaticFiles() *staticFiles {
	f := &staticFiles{packed: map[string][]byte{}}
	hash := sha256.New()
	all, _ := fs.Glob(static, "static/*") // fails only for a bad pattern
	for _, name := range all {
		b, _ := static.ReadFile(name) // cannot fail for an embedded file
		hash.Write(b)
		if path.Ext(name) == ".woff2" { // compressed already
			continue
		}
		var packed bytes.Buffer
		zip, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
		_, _ = zip.Write(b)                                          // writing to a buffer cannot fail
		_ = zip.Close()
		f.packed[path.Base(name)] = packed.Bytes()
	}
	f.path = filesRoot + hex.EncodeToString(hash.Sum(nil)[:6]) + "/"
	return f
}

func (f *staticFiles) serve(w http.ResponseWriter, r *http.Request) {
	dir, name := path.Split(r.URL.Path)
	b, err := static.ReadFile("static/" + name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	head := w.Header()
	head.Set("Content-Type", contentType(name))
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Vary", "Accept-Encoding")
	head.Set("Cache-Control", "no-cache") // the path may come from a node that runs another version
	if dir == f.path {
		head.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	if packed, is := f.packed[name]; is && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		head.Set("Content-Encoding", "gzip")
		b = packed
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b))
}

func contentType(name string) string {
	switch path.Ext(name) {
	case ".woff2":
		return "font/woff2"
	case ".txt":
		return "text/plain; charset=utf-8"
	}
	return mime.TypeByExtension(path.Ext(name))
}
