package console

import (
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A helmChart describes a Helm chart. Its README is shown as plain text, so that it can neither run nor load anything.
type helmChart struct {
	catalog.Chart

	Files      []imageDocument
	Incomplete bool // a part of the chart cannot be read
}

func (pr *pageRequest) chart(repo meta.RepoName, d digest.Digest) *helmChart {
	read, err := pr.Catalog.Chart(pr.r.Context(), pr.viewer, repo, d)
	if err != nil { // the rest of the page is still useful
		pr.Log.DebugContext(pr.r.Context(), "cannot read chart", "repo", repo, "digest", d, "err", err)
	}
	c := &helmChart{Chart: read, Incomplete: err != nil}
	c.add("README", read.README)
	c.add("values.yaml", read.Values)
	return c
}

func (c *helmChart) add(name string, f catalog.ChartFile) {
	if f.Text != "" {
		text := strings.ToValidUTF8(strings.ReplaceAll(f.Text, "\r\n", "\n"), "")
		c.Files = append(c.Files, imageDocument{name, plain.Visible(text), f.Cut})
	}
}
