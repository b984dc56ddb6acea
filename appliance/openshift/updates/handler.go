package updates

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/openshift/release"
)

// Prefix begins the path of each route. The vendor's service has the same paths.
const Prefix = "/api/upgrades_info/"

const (
	jsonType  = "application/json"
	graphType = "application/vnd.redhat.cincinnati.v1+json"

	// A snapshot is used for at least quietAge if the metadata do not change, because a blob can be lost without that.
	// Otherwise it is used for costShare times as long as it took to compute, but never longer than ageMax.
	quietAge, ageMax = 5 * time.Second, 10 * time.Second
	costShare        = 20
	// answersMax is how many answers a snapshot keeps. An answer for 256 releases may have 1 MB.
	answersMax = 16
)

// nameMax limits the names of channels and architectures. In a pattern, the limit would slow down each start.
const nameMax = 200

var (
	channelName      = lazy.Regexp(`^[0-9a-z.-]+$`)
	architectureName = lazy.Regexp(`^[0-9a-z]+$`)
	signaturePath    = lazy.Regexp(`^signatures/sha256=([0-9a-f]{64})/signature-([1-9])$`)
)

// A serviceError is an error in the form of the vendor's service.
type serviceError struct {
	status int
	Kind   string `json:"kind"`
	Value  string `json:"value"`
}

// Error implements error.
func (e *serviceError) Error() string { return e.Value }

func notFound(why string) error { return &serviceError{http.StatusNotFound, "not_found", why} }

// A snapshot is the View that answers requests for some seconds.
type snapshot struct {
	*View
	index   uint64 // of the metadata when it began
	began   time.Time
	cost    time.Duration
	answers map[graphKey][]byte
}

// A graphKey has all that a graph depends on.
type graphKey struct {
	release.Query
	host string // of this registry, as the client names it
}

// ServeHTTP answers the routes below [Prefix]. It needs no login, because the Cluster Version Operator has none.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	mediaType, body, err := s.route(w.Header(), r)
	if err == nil {
		w.Header().Set("Content-Type", mediaType)
		w.Header().Set("Skerry-Update-Service", "1") // skerry bundle create then takes the images from this host, too
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
		return
	}
	f := &serviceError{
		http.StatusServiceUnavailable, "unavailable",
		"the releases cannot be read: ask an administrator to run skerry status",
	}
	if !errors.As(err, &f) && r.Context().Err() == nil {
		s.cfg.Log.WarnContext(r.Context(), "cannot compute the update graph", "err", err)
	}
	w.Header().Set("Content-Type", jsonType)
	w.WriteHeader(f.status)
	_ = json.NewEncoder(w).Encode(f) // the client may be gone
}

// route returns the answer to a request. It sets the headers that belong to an error.
func (s *Service) route(h http.Header, r *http.Request) (mediaType string, body []byte, err error) {
	if wait := s.cfg.Admit(r); wait > 0 {
		h.Set("Retry-After", strconv.Itoa(wait))
		return "", nil, &serviceError{
			http.StatusTooManyRequests, "too_many_requests", "too many requests without credentials",
		}
	}
	ctx := r.Context()
	path := strings.TrimPrefix(r.URL.Path, Prefix)
	err = s.withSnapshot(ctx, func(now *snapshot) (err error) {
		switch words := signaturePath().FindStringSubmatch(path); {
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			h.Set("Allow", "GET, HEAD")
			err = &serviceError{http.StatusMethodNotAllowed, "invalid_method", "the update service knows only GET and HEAD"}
		case path == "graph", path == "v1/graph":
			mediaType, body, err = now.graph(ctx, r)
		case path == "graph-data":
			mediaType = "application/gzip"
			body = now.data.archive
		case words != nil:
			mediaType = "application/octet-stream"
			body, err = now.signature(ctx, digest.NewDigestFromEncoded(digest.SHA256, words[1]), int(words[2][0]-'0'))
		default:
			err = notFound("the update service has no such path: use " + Prefix + "graph")
		}
		return err
	})
	return mediaType, body, err
}

// withSnapshot calls f with a recent snapshot, unless the service is off. One request computes at a time, so that
// clients without a login can use only one processor.
func (s *Service) withSnapshot(ctx context.Context, f func(*snapshot) error) error {
	arrived := time.Now()
	index, _ := s.cfg.Meta.Position()
	object, err := s.object()
	if err != nil {
		return err
	}
	if object.Version == 0 {
		return notFound("the update service is off: an administrator must apply an UpdateGraph")
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := time.Now()
	if s.shown == nil || s.shown.version != object.Version || !s.shown.isFreshFor(arrived, index) {
		index, _ = s.cfg.Meta.Position()
		v, err := s.View(ctx)
		if err != nil {
			return err
		}
		s.shown = &snapshot{View: v, index: index, began: began, answers: map[graphKey][]byte{}}
	}
	defer func() { s.shown.cost += time.Since(began) }()
	if len(s.shown.Lacks) > 0 {
		return notFound("the update service is off, because its " + s.shown.Lacks[0].Kind + " cannot be used: " +
			"ask an administrator to run skerry status")
	}
	return f(s.shown)
}

// isFreshFor reports whether the snapshot is recent enough for a request that saw an index of the metadata.
func (s *snapshot) isFreshFor(arrived time.Time, index uint64) bool {
	limit := min(costShare*s.cost, ageMax)
	if index <= s.index {
		limit = max(limit, quietAge)
	}
	return arrived.Sub(s.began) < limit
}

func (s *snapshot) graph(ctx context.Context, r *http.Request) (mediaType string, body []byte, err error) {
	if mediaType = accepted(r); mediaType == "" {
		return "", nil, &serviceError{http.StatusNotAcceptable, "invalid_content_type", "invalid Content-Type requested"}
	}
	q, err := parseQuestion(r)
	if body = s.answers[q]; body != nil || err != nil {
		return mediaType, body, err
	}
	nodes, err := s.nodes(ctx, q)
	if err != nil {
		return "", nil, err
	}
	if body, err = json.Marshal(s.Data.Answer(q.Query, nodes)); err != nil {
		return "", nil, err
	}
	if len(s.answers) == answersMax {
		clear(s.answers)
	}
	s.answers[q] = body
	return mediaType, body, nil
}

// nodes returns the signed releases that an answer may name.
func (v *View) nodes(ctx context.Context, q graphKey) (all []release.Node, err error) {
	signed, err := v.list(ctx)
	for _, r := range signed {
		if r.Architecture != q.Architecture || r.Version != q.Version && !v.Data.Has(q.Channel, q.Architecture, r.Version) {
			continue
		}
		report, err := v.Check(ctx, r)
		if err != nil {
			return nil, err
		}
		image := r.Image
		if naming.Origin(string(r.Repository)) == "" {
			image = q.host + "/" + image
		}
		all = append(all, r.node(image, len(report.Lacks) == 0))
	}
	return all, err
}

// accepted returns the media type for the answer, or "" if the client accepts none.
func accepted(r *http.Request) string {
	header := strings.Join(r.Header.Values("Accept"), ",")
	for one := range strings.SplitSeq(cmp.Or(header, jsonType), ",") {
		name, _, _ := strings.Cut(one, ";")
		switch strings.ToLower(strings.TrimSpace(name)) {
		case jsonType, "application/*", "*/*":
			return jsonType
		case graphType:
			return graphType
		}
	}
	return ""
}

// parseQuestion reads the parameters of a request. It ignores a version that is none.
func parseQuestion(r *http.Request) (graphKey, error) {
	values := r.URL.Query()
	q := graphKey{release.Query{Channel: values.Get("channel"), Architecture: "amd64"}, r.Host}
	if values.Has("arch") {
		q.Architecture = values.Get("arch")
	}
	// A + that the client has not escaped arrives as a space.
	if v, _, _ := strings.Cut(strings.ReplaceAll(values.Get("version"), " ", "+"), "+"); release.CheckVersion(v) == nil {
		q.Version = v
	}
	invalid := func(name, value, example string) error {
		return &serviceError{http.StatusBadRequest, "invalid_params", fmt.Sprintf(
			"invalid client parameters: %s %.100q: expected a name such as %s", name, value, example)}
	}
	switch {
	case !values.Has("channel"):
		return q, &serviceError{http.StatusBadRequest, "missing_params", "mandatory client parameters missing: channel"}
	case len(q.Channel) > nameMax || !channelName().MatchString(q.Channel):
		return q, invalid("channel", q.Channel, "stable-4.20")
	case len(q.Architecture) > nameMax || !architectureName().MatchString(q.Architecture):
		return q, invalid("arch", q.Architecture, "amd64")
	}
	return q, nil
}

// signature returns a valid signature of a release. The first has the number 1.
func (v *View) signature(ctx context.Context, d digest.Digest, n int) ([]byte, error) {
	signed, err := v.list(ctx)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(signed, func(r *Release) bool { return r.Digest == d })
	if at < 0 || n > len(signed[at].signatures) {
		return nil, notFound("there is no such signature")
	}
	return signed[at].signatures[n-1], nil
}
