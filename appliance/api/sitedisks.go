package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A SiteDisksOperator makes and takes the messages that travel on a disk between a centre and its sites.
type SiteDisksOperator interface {
	// SiteDisk returns what a disk for these sites must carry. Without sites, it returns only the key of the centre.
	SiteDisk(ctx context.Context, q SiteDiskRequest) (SiteDisk, error)
	// SiteReport takes a report that has come on a disk.
	SiteReport(ctx context.Context, report Signed) (SiteReported, error)
	// CentreDisk takes a state that has come on a disk, applies it as far as the images are here, and reports.
	CentreDisk(ctx context.Context, q CentreDiskRequest) (CentreDisk, error)
}

// Signed is the content of a file, and that of its signature file.
type Signed struct {
	Text      []byte `json:"text"`      // the bytes of the file
	Signature []byte `json:"signature"` // the bytes of the signature file
	// Latest is the signature by the current key of the centre, if an old disk has a Signature by an earlier key.
	Latest []byte `json:"latest,omitempty"`
	// Revisions accompany the report of a held site. They need no signature, because the report has their digests.
	Revisions [][]byte `json:"revisions,omitempty"`
}

// SiteDiskRequest names the sites to which a disk travels.
type SiteDiskRequest struct {
	Sites []string `json:"sites,omitempty"` // without sites, the result has only the centre's key
	All   bool     `json:"all,omitempty"`   // the disk must carry all images, whatever the sites have reported
}

// A SiteDisk is what a centre writes on a disk.
type SiteDisk struct {
	CentreKey string                   `json:"centreKey,omitempty"` // in PEM; absent if the registry never had a site
	States    map[string]Signed        `json:"states,omitempty"`    // the signed state for each site, by its name
	Revisions map[digest.Digest][]byte `json:"revisions,omitempty"` // the bytes of each revision, by digest
	Images    []DiskImage              `json:"images,omitempty"`    // the images that a site lacks
	Held      bool                     `json:"held,omitempty"`      // the centre was restored, and sends only withdrawals
	// CentreKeys has the SHA-256 of all present and earlier keys in hexadecimal. It is absent before the first rotation.
	CentreKeys []string `json:"centreKeys,omitempty"`
	// Without lists the layers of Images that the sites have already, in sorted order.
	Without []digest.Digest `json:"without,omitempty"`
	// Notes say why the disk may lack images that its writer expects.
	Notes []string `json:"notes,omitempty"`
	// Lacking names the images that rollouts select, but that are not completely at the centre.
	Lacking []string `json:"lacking,omitempty"`
}

// Owns reports whether a key in PEM is a present or an earlier key of the centre.
func (d SiteDisk) Owns(key string) bool {
	return key != "" && (key == d.CentreKey || slices.Contains(d.CentreKeys, digest.FromString(key).Encoded()))
}

// A DiskImage is an image that must travel on a disk.
type DiskImage struct {
	Repository meta.RepoName `json:"repository"` // the repository of the image
	Tag        meta.Tag      `json:"tag"`        // the tag of the image in the rollout
	Digest     digest.Digest `json:"digest"`     // of the image's manifest or index
	// Platforms selects entries of an index. No platforms mean all.
	Platforms []string `json:"platforms,omitempty"`
	// With lists further manifests that must travel, such as signatures.
	With []digest.Digest `json:"with,omitempty"`
	// Rollout names the rollout that needs the image. Only a site sets it.
	Rollout string `json:"rollout,omitempty"`
	// Attached replaces With if the centre has listed the attachments. Only a site sets it.
	Attached *Attachments `json:"attached,omitempty"`
}

// Attachments are the parts of an image at the centre that its digest does not determine.
type Attachments struct {
	Manifests []Attachment `json:"manifests,omitempty"` // the signatures, attestations and SBOMs
	// Optional lists the foreign layers, and the entries of unknown types, that the centre has.
	Optional []digest.Digest `json:"optional,omitempty"`
	// Absent lists manifests that belong to the image, but that the centre lacks.
	Absent []digest.Digest `json:"absent,omitempty"`
	// Truncated names the limit that the image exceeds, if any.
	Truncated string `json:"truncated,omitempty"`
}

// Empty reports whether a lists nothing. a may be nil.
func (a *Attachments) Empty() bool {
	return a == nil || len(a.Manifests)+len(a.Optional)+len(a.Absent) == 0 && a.Truncated == ""
}

// An Attachment is a signature, an attestation or an SBOM. It has an attachment tag, or it is a referrer of Subject.
type Attachment struct {
	Digest  digest.Digest `json:"digest"`            // of the attachment's manifest
	Tag     meta.Tag      `json:"tag,omitempty"`     // such as sha256-HEX.sig; absent for a referrer
	Subject digest.Digest `json:"subject,omitempty"` // the manifest that a referrer refers to
}

// SiteReported is the result of a report that has come on a disk.
type SiteReported struct {
	SiteStatus
	Ignored string `json:"ignored,omitempty"` // why the authentic report has changed nothing
}

// CentreDiskRequest has the files of a disk for this site. Without a state, the site only applies and reports.
type CentreDiskRequest struct {
	CentreKey string                   `json:"centreKey,omitempty"` // the centre's public key, in PEM
	State     *Signed                  `json:"state,omitempty"`     // the signed state for this site
	Revisions map[digest.Digest][]byte `json:"revisions,omitempty"` // the bytes of each revision, by digest
	Failure   string                   `json:"failure,omitempty"`   // why images of the disk were not loaded
	// Blobs has the sizes of blobs that are about to be loaded. If it has any, the site only checks its room for them.
	Blobs map[digest.Digest]int64 `json:"blobs,omitempty"`
}

// CentreDisk is the answer of a site to a disk.
type CentreDisk struct {
	Status  CentreStatus `json:"status"`            // the state of this site
	Refused string       `json:"refused,omitempty"` // why the state has changed nothing
	Missing []DiskImage  `json:"missing,omitempty"` // the images that may be loaded now
	Report  Signed       `json:"report"`            // the signed report to carry to the centre
	Full    string       `json:"full,omitempty"`    // why the blobs of the request do not fit
	// LeftOut has the images that the site itself denies, if they are its only problem.
	LeftOut []string `json:"leftOut,omitempty"`
}

// largeBodyMax limits a request with entire revisions and lists of attachments, in bytes.
const largeBodyMax = 64 << 20

func readLargeBody(r *http.Request) ([]byte, error) {
	body, err := plain.ReadAll(r.Body, "the body", largeBodyMax)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBadRequest, err)
	}
	return body, nil
}

// answerLarge is like answer, for a request with revisions.
func answerLarge[Q, A any](f func(context.Context, Q) (A, error)) operation {
	m := bodiesOf[Q, A](contentJSON)
	return operation{m, func(w http.ResponseWriter, r *http.Request, _ string) error {
		body, err := readLargeBody(r)
		if err != nil {
			return err
		}
		if err := rejectDryRun(body); err != nil {
			return err
		}
		var q Q
		if err := json.Unmarshal(body, &q); err != nil && len(body) > 0 {
			return fmt.Errorf("%w: %w", errBadRequest, err)
		}
		a, err := f(r.Context(), q)
		if err != nil {
			return err
		}
		nameObject(r.Context(), &a)
		return writeJSON(w, a)
	}}
}

func (h *handler) siteDiskRoutes() []route {
	return []route{
		h.forAdmins("POST "+Prefix+"/sitedisks", "Sign the states that a disk carries to sites",
			answer(func(r *http.Request, _ string, q SiteDiskRequest) (SiteDisk, error) {
				return h.Operator.SiteDisk(r.Context(), q)
			})),
		h.forAdmins("POST "+Prefix+"/sitereports", "Take the report of a site from a disk",
			answerLarge(func(ctx context.Context, q Signed) (SiteReported, error) {
				return h.Operator.SiteReport(ctx, q)
			})),
		h.forAdmins("POST "+Prefix+"/centredisks", "Take the state of this site from a disk, and sign its report",
			answerLarge(func(ctx context.Context, q CentreDiskRequest) (CentreDisk, error) {
				return h.Operator.CentreDisk(ctx, q)
			})),
	}
}

// SiteDisk is [SiteDisksOperator.SiteDisk].
func (c *Client) SiteDisk(ctx context.Context, q SiteDiskRequest) (SiteDisk, error) {
	return fetch[SiteDisk](ctx, c, http.MethodPost, Prefix+"/sitedisks", q)
}

// SiteReport is [SiteDisksOperator.SiteReport].
func (c *Client) SiteReport(ctx context.Context, report Signed) (SiteReported, error) {
	return fetch[SiteReported](ctx, c, http.MethodPost, Prefix+"/sitereports", report)
}

// CentreDisk is [SiteDisksOperator.CentreDisk].
func (c *Client) CentreDisk(ctx context.Context, q CentreDiskRequest) (CentreDisk, error) {
	return fetch[CentreDisk](ctx, c, http.MethodPost, Prefix+"/centredisks", q)
}
