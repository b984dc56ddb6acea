package console

import (
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A chart describes a Helm chart. Its README is shown as plain text, so that it can neither run nor load anything.
type chart struct {
	catalog.Chart

	Files      []document
	Incomplete bool // a part of the chart cannot be read
}

func (v *visit) chart(repo meta.RepoName, d digest.Digest) *chart {
	read, err := v.Catalog.Chart(v.r.Context(), v.viewer, repo, d)
	if err != nil { // the rest of the page is still useful
		v.Log.DebugContext(v.r.Context(), "cannot read chart", "repo", repo, "digest", d, "err", err)
	}
	c := &chart{Chart: read, Incomplete: err != nil}
	c.add("README", read.README)
	c.add("values.yaml", read.Values)
	return c
}

func (c *chart) add(name string, f catalog.ChartFile) {
	if f.Text != "" {
		text := strings.ToValidUTF8(strings.ReplaceAll(f.Text, "\r\n", "\n"), "")
		c.Files = append(c.Files, document{name, plain.Visible(text), f.Cut})
	}
}
