package agent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/outbound"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/tls"
)

// The time limits of requests. A revision has up to a megabyte, which takes minutes on a thin line.
const (
	askMax      = time.Minute
	revisionMax = 20 * time.Minute
)

// A client asks a centre.
type client struct {
	http    *http.Client
	login   Login
	trusted string // the CA certificates of http
}

// connect returns a client for a login. It returns before if that fits. before may be nil.
func (a *Agent) connect(l *Login, before *client) (*client, error) {
	if a.Transport != nil {
		return newClient(a.Transport, *l), nil
	}
	trusted, err := a.Trusted(l.Host())
	if err != nil {
		return nil, err
	}
	trusted = append(trusted, l.CA...)
	if before != nil && before.login == *l && before.trusted == string(trusted) {
		return before, nil
	}
	t, err := tls.ForeignTransport(trusted, false)
	if err != nil {
		return nil, err
	}
	tls.ResumeSessions(t)
	c := newClient(tls.CheckDates(t, a.Clock).Wrap(t), *l)
	c.trusted = string(trusted)
	return c, nil
}

func newClient(t http.RoundTripper, l Login) *client {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client{http: &http.Client{Transport: t, CheckRedirect: stay}, login: l}
}

// do sends a request, with body as JSON unless it is nil, and returns the answer. If the centre refuses the request,
// the error wraps an [*api.Failure]. If the site refuses the certificate of the centre, it wraps [tls.ErrCertificate].
// limit is how long the request may make no progress.
//
// A site sends several requests in a row. So do repeats one that a proxy's limit has rejected, or the series would fail
// at the same place each time.
func (c *client) do(ctx context.Context, path string, body any, limit time.Duration) ([]byte, error) {
	for retry := new(remote.Retry); ; {
		answer, err := c.doOnce(ctx, path, body, limit)
		limited, is := errors.AsType[proxyLimitError](err)
		if !is || !retry.Within(ctx, &remote.Error{Status: limited.Code}, remote.ShortFailure) {
			return answer, err
		}
	}
}

// A proxyLimitError is a 429 or a 503 that is not from the centre itself.
type proxyLimitError struct{ *api.Failure }

// Unwrap returns the failure.
func (e proxyLimitError) Unwrap() error { return e.Failure }

func (c *client) doOnce(ctx context.Context, path string, body any, limit time.Duration) (answer []byte, err error) {
	ctx, stall := wait.WithStallLimit(ctx, limit)
	defer stall.Stop()
	method, doc := http.MethodGet, []byte(nil)
	if body != nil {
		if doc, err = json.Marshal(body); err != nil {
			return nil, err
		}
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, c.login.URL+path, bytes.NewReader(doc))
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Body = io.NopCloser(stall.Reader(req.Body))
	}
	if _, joins := body.(sites.Join); !joins && c.login.Secret != "" {
		req.Header.Set("Authorization", "Bearer "+c.login.Secret)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.http.Do(req)
	if err != nil {
		const remedy = "add that CA to additionalTrustedCA at the site"
		if err := tls.Explain(err, c.login.Host(), remedy); errors.Is(err, tls.ErrCertificate) {
			return nil, fmt.Errorf("the %w", err)
		}
		return nil, fmt.Errorf("the centre does not respond: %w", outbound.ExplainProxy(req.URL, err))
	}
	defer resp.Body.Close()
	answer, err = plain.ReadAll(stall.Reader(resp.Body), "the response of the centre", sites.RecordBytesMax)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return answer, nil
	}
	return nil, fmt.Errorf("the centre %s refuses: %w", c.login.URL, refusalIn(resp, answer))
}

// refusalIn returns an error that wraps the [*api.Failure] of a response.
func refusalIn(resp *http.Response, body []byte) error {
	f := new(api.Failure)
	_ = json.Unmarshal(body, f) // a proxy may answer in another format
	byProxy := f.Message == ""
	f.Code = resp.StatusCode
	f.Message = fmt.Sprintf("%.500s", cmp.Or(f.Message, resp.Status))
	if busy := f.Code == http.StatusTooManyRequests || f.Code == http.StatusServiceUnavailable; busy && byProxy {
		return proxyLimitError{f}
	}
	return f
}

// sync sends the report of a pass, and takes the answer. It returns the interval of the syncs.
func (a *Agent) sync(ctx context.Context, p *reconcilePass) (every time.Duration, failed bool) {
	state, docs, err := a.exchange(ctx, p)
	if errors.Is(err, tls.ErrCertificate) {
		if err = a.learnCA(ctx, p, err); err == nil {
			state, docs, err = a.exchange(ctx, p)
		}
	}
	a.followRotation(ctx, p, state)
	a.mu.Lock()
	defer a.mu.Unlock()
	if now, _ := a.login(loginSecret); now == nil || *now != *p.login || ctx.Err() != nil { // left, or joined again
		return p.l.Desired.Spec.Interval(), true
	}
	if state.State != "" {
		taken := a.storeState(ctx, p.login.Site, state, docs)
		a.term.reported = p.report
		a.term.turns = state.Turns
		a.term.refusal = ""
		if taken != nil {
			a.term.turns = nil
		}
		if why, is := errors.AsType[rejectedStateError](taken); is {
			a.term.refusal, taken = why.Error(), nil
		}
		err = cmp.Or(err, taken)
	}
	before := a.term.failure
	refused, is := errors.AsType[*api.Failure](err)
	a.term.failure, a.term.rejected = "", is && refused.Code == http.StatusUnauthorized
	if err != nil {
		a.term.failure = err.Error()
	}
	if err != nil && !a.downloads.running() { // a download that still runs is the best sign that the turn holds
		a.term.turns = nil
	}
	if err != nil && before == "" {
		a.Log.WarnContext(ctx, "cannot sync with the centre", "err", err)
	} else if err == nil && before != "" {
		a.Log.InfoContext(ctx, "the centre responds again")
	}
	l, _ := a.ledger() // after an error, the default applies
	return l.Desired.Spec.Interval(), err != nil
}

// exchange sends a report, and returns the state with the documents that the site lacks. If a document does not come,
// it returns the state together with the error.
func (a *Agent) exchange(
	ctx context.Context, p *reconcilePass,
) (s sites.State, docs map[digest.Digest][]byte, err error) {
	epoch, err := a.Meta.BeginEpoch(ctx)
	if err != nil {
		return s, nil, err
	}
	index, _ := a.Meta.Position()
	a.mu.Lock()
	p.report.Order = cmp.Or(a.term.centre, p.l.Centre).Order(epoch, index)
	c, err := a.connect(p.login, a.term.client)
	a.term.client = c
	a.mu.Unlock()
	if err != nil {
		return s, nil, err
	}
	answer, err := c.do(ctx, api.SitePath(p.login.Site, api.SiteSync), p.report, askMax)
	if err != nil {
		return s, nil, err
	}
	if err := json.Unmarshal(answer, &s); err != nil || s.State == "" || s.Epoch == "" {
		return sites.State{}, nil, fmt.Errorf("the response of %s is not that of a centre; check the proxies", p.login.URL)
	}
	docs = sites.Documents{}
	fetch := func(d digest.Digest) ([]byte, error) {
		return c.do(ctx, api.RevisionsPath+d.String(), nil, revisionMax)
	}
	fetchPart := func(d digest.Digest) ([]byte, error) { // stores it at once, so that a long list survives a bad link
		doc, err := fetch(d)
		if err == nil && digest.FromBytes(doc) == d {
			err = a.revisions.Lists.Put(ctx, doc)
		}
		return doc, err
	}
	for _, r := range cmp.Or(s.DesiredState, &sites.DesiredState{}).Rollouts {
		if r.Revision.Validate() == nil && !a.revisions.Has(r.Revision) {
			if docs[r.Revision], err = fetch(r.Revision); err != nil {
				break
			}
		}
		if err = a.revisions.Lists.Or(fetchPart).Collect(r.Attached, docs); err != nil {
			break
		}
	}
	return s, docs, cmp.Or(err, a.sendRevisions(ctx, c, s.Lacks))
}

// sendRevisions gives a restored centre the revisions that it has lost.
func (a *Agent) sendRevisions(ctx context.Context, c *client, lost []digest.Digest) error {
	for _, d := range lost {
		doc, err := a.revisions.JSON(d)
		if err == nil {
			_, err = c.do(ctx, api.SitePath(c.login.Site, api.SiteHeld), json.RawMessage(doc), revisionMax)
		}
		if err != nil {
			return fmt.Errorf("send a revision to the restored centre: %w", err)
		}
	}
	return nil
}
