package imageset

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

// chartAccept is the header Accept of helm pull. GitHub's API sends a description of the file for other types.
const chartAccept = "application/gzip,application/octet-stream"

// download returns the archive of a chart, and its provenance file or nil.
func (x *chartIndex) download(
	ctx context.Context, s *Set, at *url.URL, e chartEntry,
) (archive, provenance []byte, err error) {
	if at.Scheme == "oci" { // as in Bitnami's index
		image := at.Host + at.Path
		if !strings.ContainsAny(path.Base(at.Path), ":@") {
			image += ":" + chartTag(e.Version)
		}
		pulled, err := pullChart(ctx, x.from, image)
		if err != nil || pulled.provenance == nil {
			return pulled.archive, nil, err
		}
		provenance, err = x.from.From.Blob(ctx, image, *pulled.provenance)
		return pulled.archive, provenance, err
	}
	sum := strings.TrimPrefix(strings.ToLower(e.Digest), "sha256:")
	q := request{at: at, accept: chartAccept, limit: chart.ArchiveBytesMax, verbatim: true, verified: sum != ""}
	if !x.from.allows(q, x.at, at) {
		return nil, nil, fmt.Errorf("%s uses plain HTTP, and the index has no digest for it: allow that with "+
			"--insecure %s, or check the file and name it in mirror.helm.local", redactURL(at), at.Host)
	}
	if archive, err = x.get(ctx, q); err != nil {
		return nil, nil, err
	}
	if archive = packedOnce(archive); sum != "" && sum != digest.FromBytes(archive).Encoded() {
		return nil, nil, fmt.Errorf("%s does not match its digest in index.yaml: try again, or check the file and name "+
			"it in mirror.helm.local", redactURL(at))
	}
	if provenance, err = x.provenance(ctx, at); err != nil {
		s.note("the provenance file of %s, if it has one: %v", redactURL(at), err)
	}
	return archive, provenance, ctx.Err()
}

// packedOnce undoes the second compression of a server that compresses every response.
func packedOnce(archive []byte) []byte {
	outer, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return archive
	}
	in := bufio.NewReader(outer)
	if head, _ := in.Peek(2); string(head) != "\x1f\x8b" { // an error leaves head shorter
		return archive
	}
	inner, err := plain.ReadAll(in, "the archive", chart.ArchiveBytesMax)
	if err != nil {
		return archive
	}
	return inner
}

// provenance returns the provenance file of an archive, or nil if there is none. An error means that this is unknown.
func (x *chartIndex) provenance(ctx context.Context, archive *url.URL) ([]byte, error) {
	beside := *archive
	beside.Path, beside.RawPath = archive.Path+".prov", archive.EscapedPath()+".prov"
	places := []*url.URL{&beside}
	if archive.RawQuery != "" && archive.RawQuery != x.at.RawQuery { // the query names the file; Helm asks only here
		inQuery := *archive
		inQuery.RawQuery += ".prov"
		places = append(places, &inQuery)
	}
	brief := *x
	brief.from.Patience = min(x.from.Patience, remote.ShortFailure)
	var unknown error
	for _, at := range places {
		// The signature in the file protects it on plain HTTP.
		text, err := brief.get(ctx, request{at: at, accept: chartAccept, limit: provenanceBytesMax, verified: true})
		if bytes.HasPrefix(text, []byte("-----BEGIN PGP")) { // some servers have a page for each path
			return text, nil
		}
		if failed := new(downloadError); !errors.As(err, &failed) || !failed.meansAbsent() {
			unknown = cmp.Or(unknown, err)
		}
	}
	return nil, unknown
}

// get downloads a file. Its errors do not have the response, which may repeat the credentials.
func (x *chartIndex) get(ctx context.Context, q request) ([]byte, error) {
	q.home = x.at
	text, _, err := x.from.get(ctx, q)
	if answer := new(statusError); errors.As(err, &answer) {
		return nil, &downloadError{redactURL(q.at), answer.status, x.at}
	}
	if err != nil {
		cause := remote.Hide(err.Error(), q.at.RawQuery, x.at.RawQuery)
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("download %s: %s", redactURL(q.at), cause))
	}
	return text, nil
}

// A downloadError is a response of a chart repository with another status than 200.
type downloadError struct {
	at     *url.URL
	status int
	home   *url.URL // the repository, with its credentials
}

// Error implements error.
func (e *downloadError) Error() string {
	remedy := "check url, or try again later"
	switch {
	case e.status != http.StatusUnauthorized && e.status != http.StatusForbidden:
	case e.home.User == nil:
		remedy = "give credentials in url of mirror.helm.repositories, as https://USER:PASSWORD@HOST/PATH"
	default:
		remedy = "check the credentials in url; only " + e.home.Host + " gets them, so for another server run helm pull, " +
			"and name the file in mirror.helm.local"
	}
	return fmt.Sprintf("%s returned %d %s: %s", e.at, e.status, http.StatusText(e.status), remedy)
}

// meansAbsent reports whether the server has no such file. Object stores return 403 for that.
func (e *downloadError) meansAbsent() bool {
	return e.status != http.StatusUnauthorized && remote.Rejected(&remote.Error{Status: e.status})
}
