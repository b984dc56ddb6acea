package edit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Config is what an [Editor] needs.
type Config struct {
	Meta     *meta.Store
	Log      *slog.Logger
	Registry http.Handler // serves /v2/
	Cache    Cache
	Names    names.Facts // only for messages, because the control API resolves the names; may be nil
	Auth     registry.Authorizer
	Audit    func(r *http.Request, e registry.Event)
	// Confirm returns nil when this node knows what the other nodes had agreed on before the call.
	Confirm func(ctx context.Context) error
	// Keep has the images that must not be deleted.
	Keep *keep.List
	// Now is the clock of the cluster.
	Now func() time.Time
	// ClockWrong returns an error while the age of a change cannot be told.
	ClockWrong func() error
	// Grace returns how long a deleted image can be restored.
	Grace func() time.Duration
	// Rules returns the rules for [Editor.Retain].
	Rules func() ([]resource.RetentionRule, error)
	// SuspendUnconfirmed, if not nil, is [objects.Objects.SuspendUnconfirmedPolicies].
	SuspendUnconfirmed func(context.Context) error
	// Retained, if not nil, gets the result of each run that has rules and may change images, unless read-only mode
	// has stopped it.
	Retained func(context.Context, error)
	// LargeJobs, if not nil, is told of each run or preview of retention.
	LargeJobs config.JobWatcher
	// Warned, if not nil, gets the warning of each run or preview of the stored rules, or "".
	Warned func(string)
	// Open opens the configurations of images, for their build dates.
	Open newest.Opener
	// PreviewRules is like Rules, for a dry run with a draft or a scope.
	PreviewRules func(ctx context.Context, q api.RetentionRequest) ([]resource.RetentionRule, error)
	// Locked reports whether a repository belongs to a former project. Only the rules of teams need it.
	Locked func(meta.RepoName) (bool, error)
	// WhoUnprotects, if not nil, returns who can change a tag rule, or "" if the sender of r can. team is the
	// namespace that owns the rule, or "".
	WhoUnprotects func(r *http.Request, rule meta.TagRule) (who, team string)
	// Stream creates an image stream in the Kubernetes cluster.
	Stream func(ctx context.Context, repo meta.RepoName, q api.StreamRequest) error
	// ListedInStandby, if not nil, returns what the stream of a repository lists, or nil outside a standby.
	ListedInStandby func(context.Context, meta.RepoName) (meta.InUse, error)
	// Overwriters, if not nil, warn the user of changes that will not last.
	Overwriters *Overwriters
	// ReadOnly reports whether nothing may be changed now.
	ReadOnly func() bool

	Imports Imports
	Move    MoveConfig
}

// Cache fetches from upstreams. Package cache implements it.
type Cache interface {
	// Asks reports whether a repository is a cache that is not offline.
	Asks(repo meta.RepoName) bool
	// Download returns when the metadata records the blob as stored.
	Download(ctx context.Context, repo meta.RepoName, d digest.Digest, use remote.Priority, progress io.Writer) error
}

// An Editor implements [api.EditOperator]. It is safe for concurrent use.
type Editor struct{ Config }

var _ api.EditOperator = (*Editor)(nil)

// New returns an Editor.
func New(cfg Config) *Editor { return &Editor{cfg} }

// allow returns who sends r if the registry lets this caller do all actions in repo.
func (e *Editor) allow(r *http.Request, repo meta.RepoName, actions ...registry.Action) (registry.Caller, error) {
	access := make([]registry.Access, len(actions))
	for i, a := range actions {
		access[i] = registry.Access{Repo: repo, Action: a}
	}
	caller, err := e.Auth.Authorize(&responseRecorder{}, r, access...)
	var limit *registry.LimitError
	switch {
	case errors.Is(err, registry.ErrUnauthorized), errors.Is(err, registry.ErrDenied):
		err = fmt.Errorf("%w: you need a role that may %s in %s", api.ErrForbidden, actions[len(actions)-1], repo)
	case errors.Is(err, registry.ErrUnsure):
		err = fmt.Errorf("%w: %w", api.ErrUnsure, err)
	case errors.As(err, &limit):
		err = &api.LimitError{RetryAfter: limit.RetryAfter, Reason: limit.Reason}
	}
	return caller, err
}

// sees reports whether the sender of r may know what repo holds.
func (e *Editor) sees(r *http.Request, repo meta.RepoName) bool {
	_, err := e.allow(r, repo, registry.Pull)
	return err == nil
}

// ready returns an error if images cannot be changed now. A dry run also works while the registry is read-only.
func (e *Editor) ready(ctx context.Context, dryRun bool) error {
	if !dryRun && e.ReadOnly() {
		return fmt.Errorf("%w: the registry is read-only until an administrator turns read-only mode off", api.ErrConflict)
	}
	return e.Confirm(ctx)
}

// record writes what was done to a manifest, and not by a request to the registry, into the audit log.
func (e *Editor) record(r *http.Request, action registry.Action, who registry.Caller, i api.ChangedImage, err error) {
	event := registry.Event{
		Action: action, Object: registry.ObjectManifest, Caller: who, Repo: i.Repository, Digest: i.Digest,
		Reference: i.Digest.String(), Status: http.StatusAccepted,
	}
	for _, t := range i.Tags {
		event.Tags = append(event.Tags, string(t))
	}
	if i.Digest == "" && len(i.Tags) > 0 {
		event.Reference = string(i.Tags[0])
	}
	switch {
	case errors.Is(err, api.ErrForbidden):
		event.Status = http.StatusForbidden
		event.Why = reason(err)
	case err != nil:
		event.Status = http.StatusInternalServerError
	}
	e.Audit(r, event)
}

// answerMax bounds the body of an answer that is kept: a manifest has at most 4 MiB.
const answerMax = 4 << 20

// A responseRecorder is what the registry answers. It keeps the beginning of the body.
type responseRecorder struct {
	status int
	head   http.Header
	body   bytes.Buffer
}

// Header implements [http.ResponseWriter].
func (r *responseRecorder) Header() http.Header {
	if r.head == nil {
		r.head = http.Header{}
	}
	return r.head
}

// WriteHeader implements [http.ResponseWriter].
func (r *responseRecorder) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
}

// Write implements [http.ResponseWriter].
func (r *responseRecorder) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	if room := answerMax - r.body.Len(); room > 0 {
		r.body.Write(p[:min(room, len(p))])
	}
	return len(p), nil
}

// A registryRequest is a request to the registry.
type registryRequest struct {
	method, path string // path is below /v2/
	query        url.Values
	kind         string // Content-Type of body
	body         []byte
	was          *digest.Digest // if not nil, the condition; see [remote.SetCondition]
}

// ask sends a request to the registry as the caller of r. It returns an error for every status that is not 2xx. It
// repeats a push after an election, as other clients do.
func (e *Editor) ask(r *http.Request, q registryRequest) (*responseRecorder, error) {
	pushes := q.method == http.MethodPut || q.method == http.MethodPost
	for retry := new(remote.Retry); ; {
		a, err := e.askOnce(r, q)
		if !pushes || !remote.OfElection(a.status, a.head) || !retry.AfterElection(r.Context()) {
			return a, err
		}
	}
}

func (e *Editor) askOnce(r *http.Request, q registryRequest) (*responseRecorder, error) {
	own := r.Clone(r.Context())
	own.Method = q.method
	own.URL = &url.URL{Path: "/v2/" + q.path, RawQuery: q.query.Encode()}
	own.RequestURI = own.URL.RequestURI()
	own.Body = io.NopCloser(bytes.NewReader(q.body))
	own.ContentLength = int64(len(q.body))
	own.TransferEncoding = nil
	for _, name := range []string{
		"Accept", "Accept-Encoding", "Content-Type", "Content-Length", "Range", "If-Match", "If-None-Match", "Prefer",
	} {
		own.Header.Del(name)
	}
	if q.kind != "" {
		own.Header.Set("Content-Type", q.kind)
	}
	if q.was != nil {
		remote.SetCondition(own.Header, *q.was)
	}
	a := new(responseRecorder)
	e.Registry.ServeHTTP(a, own)
	if err := r.Context().Err(); err != nil {
		return a, err
	}
	if a.status == 0 || a.status/100 == 2 {
		return a, nil
	}
	return a, a.err()
}

// err returns what the registry says, as an error of the control API.
func (r *responseRecorder) err() error {
	var said struct{ Errors []struct{ Message string } }
	text := http.StatusText(r.status)
	if json.Unmarshal(r.body.Bytes(), &said) == nil && len(said.Errors) > 0 {
		text = said.Errors[0].Message
	}
	if r.head.Get(admission.Header) == string(admission.Waiting) {
		return waitingError(text)
	}
	kind := meta.ErrUnavailable
	switch r.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		kind = api.ErrForbidden
	case http.StatusNotFound:
		kind = meta.ErrNotFound
	case http.StatusBadRequest:
		kind = api.ErrInvalid
	case http.StatusInsufficientStorage:
		kind = meta.ErrFull
	case http.StatusConflict, http.StatusMethodNotAllowed, http.StatusPreconditionFailed:
		kind = api.ErrConflict
	}
	return fmt.Errorf("%w: %s", kind, text)
}

// A waitingError is [meta.ErrUnavailable] for an image that waits for its scan. Its text does not blame the metadata.
type waitingError string

// Error implements error.
func (e waitingError) Error() string { return string(e) }

// Unwrap returns the kind of the error.
func (waitingError) Unwrap() error { return meta.ErrUnavailable }

// manifest returns a manifest of a repository as the registry serves it, also from an upstream.
func (e *Editor) manifest(r *http.Request, repo meta.RepoName, reference string) (m meta.Manifest, err error) {
	a, err := e.ask(r, registryRequest{method: http.MethodGet, path: string(repo) + "/manifests/" + reference})
	if err != nil {
		return m, err
	}
	d, err := digest.Parse(a.head.Get("Docker-Content-Digest"))
	return meta.Manifest{Digest: d, MediaType: a.head.Get("Content-Type"), Payload: a.body.Bytes()}, err
}

// reason returns the text of an error without its kind, for a report.
func reason(err error) string {
	text := err.Error()
	for _, kind := range []error{api.ErrForbidden, api.ErrConflict, api.ErrInvalid, meta.ErrNotFound} {
		text = strings.TrimPrefix(text, kind.Error()+": ")
	}
	return text
}
