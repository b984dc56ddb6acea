package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An ImportOperator copies images from other registries.
type ImportOperator interface {
	// Import copies images with all their parts and artifacts, and calls progress while it runs. It skips content that the
	// registry has already. So a repeated import continues where an interrupted import has stopped.
	Import(ctx context.Context, q ImportRequest, actor string, progress func(ImportReport)) (ImportReport, error)
}

// ImportRequest asks for images of another registry.
type ImportRequest struct {
	// Source is an image, such as quay.io/team/app:v1, or a repository. For a repository, Filter selects the tags.
	// It can also be a pattern over the catalog, such as harbor.example/team/*. Then the default is all tags.
	Source string `json:"source"`
	// Filter selects the tags if Source is a repository or a pattern.
	Filter resource.TagFilter `json:"filter,omitzero"`
	// Repository is the target. If it is empty, the images go to the repository that a cache of the source would use.
	// For a pattern, it is the prefix that replaces the fixed part of the pattern; * is the empty prefix.
	Repository meta.RepoName `json:"repository,omitempty"`
	// Tag is the tag in the target. If it is empty, the tag of Source is used.
	Tag meta.Tag `json:"tag,omitempty"`
	// Platforms selects the platforms to import, such as linux/arm64. If it is empty, all platforms are imported.
	Platforms []string `json:"platforms,omitempty"`
	// Mode is PreserveOriginal or Legacy; "" means PreserveOriginal. With Legacy, the tag points at the image of one
	// platform instead of the index.
	Mode string `json:"mode,omitempty"`
	// With DryRun, nothing is stored. The report has the images, and the size of the download.
	DryRun bool `json:"dryRun,omitempty"`
	// Only, if not empty, limits the import to these images of an earlier report. If the source now has another image
	// for one of their tags, that tag is left out.
	Only []ImportedImage `json:"only,omitempty"`
	// With KeepTags, a tag that has another image stays as it is, unless an entry of Only names that image in "was".
	KeepTags bool `json:"keepTags,omitempty"`
}

// IsPattern reports whether q selects several repositories.
func (q ImportRequest) IsPattern() bool { return strings.Contains(q.Source, "*") }

// ImportReport is the progress or the result of an import. A progress report has only the latest 20 Images, the
// figures, NewLacking and Waiting. An import that fails also has a result, unless it has done nothing.
type ImportReport struct {
	Images     []ImportedImage `json:"images"`     // the images that were imported completely
	Bytes      int64           `json:"bytes"`      // the size of the blobs that were downloaded
	TotalBytes int64           `json:"totalBytes"` // the size of all blobs to download, as far as known
	// Lacking lists the images that have none of the selected platforms, and the patterns that match no tag. If several
	// tags are imported, it also lists the tags whose images the source cannot deliver.
	// It also names each part that an imported image lacks.
	Lacking []string `json:"lacking,omitempty"`
	// Notes names the foreign layers that the source lacks. Clients download them from their URLs.
	// It also says if a catalog was read without credentials, and warns about each pushed tag that the import moves.
	Notes []string `json:"notes,omitempty"`
	// Also lists other images that the source may mean. It is set only if the source names no registry.
	Also []string `json:"also,omitempty"`
	// Kept lists the images that were not imported because of [ImportRequest.KeepTags].
	Kept []ImportedImage `json:"kept,omitempty"`

	// Done is the number of finished images. Only a progress report has it.
	Done       int      `json:"done,omitempty"`
	NewLacking []string `json:"newLacking,omitempty"` // lines of Lacking that no earlier report has had
	Waiting    string   `json:"waiting,omitempty"`    // why the import pauses
}

// An ImportedImage is an image that was imported completely.
type ImportedImage struct {
	Repository meta.RepoName `json:"repository"`    // the repository in this registry
	Tag        meta.Tag      `json:"tag,omitempty"` // absent for an image without a tag
	Digest     digest.Digest `json:"digest"`        // of the image's manifest or index
	Was        digest.Digest `json:"was,omitempty"` // the other image that the tag had before, if any
}

const importPath = Prefix + "/import"

func (h *handler) importRoute() route {
	return h.forAdmins("POST "+importPath, "Import images from other registries",
		withProgress(h, func(p *ImportReport) event { return event{Import: p} },
			func(r *http.Request, actor string, q ImportRequest, progress func(ImportReport)) (ImportReport, error) {
				use := names.Write
				if strings.Contains(q.Source, "*") {
					use = names.List
				}
				if err := h.resolve(r, use, (*string)(&q.Repository)); err != nil {
					return ImportReport{}, err
				}

				report, err := h.Operator.Import(r.Context(), q, actor, progress)
				if n := len(report.Lacking); n > 0 {
					outcome.Of(r.Context()).Err = fmt.Errorf("%d of the images were not imported, first %s", n, report.Lacking[0])
				}
				if err != nil && (report.Bytes > 0 || len(report.Images)+len(report.Lacking)+len(report.Kept) > 0) {
					progress(report)
				}
				return report, err
			}))
}

// Import is [ImportOperator.Import]. Each report has all lines of Lacking so far, even after an error.
func (c *Client) Import(
	ctx context.Context, q ImportRequest, progress func(ImportReport),
) (last ImportReport, err error) {
	var lacking []string
	err = c.stream(ctx, importPath, q, func(e event) {
		if e.Import == nil {
			return
		}

		last = *e.Import
		lacking = append(lacking, last.NewLacking...)
		if len(last.Lacking) == 0 {
			last.Lacking = lacking
		}
		progress(last)
	})
	return last, err
}
