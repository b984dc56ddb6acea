package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

const (
	sendMax    = 20 * time.Second // for one request with its answer
	sendLast   = 2 * time.Second  // for the request that is under way when the node stops
	answerMax  = 200              // bytes of an answer that are shown
	answerRead = 16 << 10         // bytes of an answer that are searched for secrets
	secretMin  = 12               // bytes of a part of a URL that counts as a secret
)

// errURL replaces the error of an invalid URL, which would quote it.
var errURL = errors.New("spec.url is not a valid URL; correct it")

// A statusError is the answer of a program that does not accept an event.
type statusError struct {
	code  int
	text  string
	pause time.Duration // that the program asks for; 0 if it asks for none

	unreached bool // the status is from a proxy that cannot connect to the endpoint
}

// Error implements error.
func (e *statusError) Error() string {
	if e.text == "" {
		return fmt.Sprintf("the endpoint responded with status %d", e.code)
	}
	return fmt.Sprintf("the endpoint responded with status %d: %s", e.code, e.text)
}

// refused reports whether the program refuses the event itself, so that further attempts are of little use. Other
// errors are problems of the program, or of the settings.
func refused(err error) bool {
	return hasStatus(err, http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity)
}

// hasStatus reports whether err is an answer with one of the codes.
func hasStatus(err error, codes ...int) bool {
	var status *statusError
	return errors.As(err, &status) && slices.Contains(codes, status.code)
}

// A client sends requests to one webhook. It keeps its connections until the settings for them change. The zero value
// is ready to use. It is owned by one goroutine.
type client struct {
	over  tls.Transport // nil before the first request
	ca    string
	reach string
	form  int // of the key that the program has accepted last; see keyForms

	accepted int // the status with which the program has last accepted an event
}

// send sends an event. It returns nil if the program accepts the event. If ctx ends, send still waits a moment for the
// answer. Otherwise the event would be sent again.
func (c *client) send(ctx context.Context, s *Sender, hook resource.Webhook, e event) error {
	if err := c.prepare(s, hook); err != nil {
		return err
	}
	scheme := "https"
	if u, known := s.Settings.Front().URL(); known {
		scheme = u.Scheme
	} else if s.Settings.TLS == config.TLSOff {
		scheme = "http"
	}
	body, err := e.encode(hook.Format, scheme, s.hostFor(hook.Format))
	if err != nil {
		return err
	}
	stopping := ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sendMax)
	defer cancel()
	defer context.AfterFunc(stopping, func() { time.AfterFunc(sendLast, cancel) })()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, hook.URL, bytes.NewReader(body))
	if err != nil {
		return errURL
	}
	r.Header = e.header(hook.Format)
	r.Header.Set("User-Agent", "skerry/"+s.Version)
	if hook.SecretName == "" {
		return c.post(r, secretsIn(r.URL))
	}
	data, err := secretOf(s.Objects, hook)
	if err != nil {
		return err
	}
	return c.postSigned(ctx, r, body, hook.SecretName, data)
}

// hostFor returns the registry's name in events. A chat gets the external name, because all sites that run in pods have
// the same internal one.
func (s *Sender) hostFor(format string) string {
	if format == resource.Slack {
		if hosts, err := s.Objects.ImageHosts(); err == nil && len(hosts) > 0 {
			return hosts[0]
		}
	}
	return s.Objects.ImageHost()
}

// postSigned sends a request with the signature and the headers of a Secret. If the key has the marks of an editor, the
// program may have the key with or without them. So postSigned tries both forms, and remembers the accepted one.
func (c *client) postSigned(
	ctx context.Context, r *http.Request, body []byte, name string, data map[string][]byte,
) error {
	forms := keyForms(data)
	try := func(form int) error {
		r := r.Clone(ctx)
		r.Body = io.NopCloser(bytes.NewReader(body))
		sent, err := authenticate(r.Header, body, forms[form%len(forms)])
		if err != nil {
			return fmt.Errorf("Secret %s %w", name, err) //nolint:staticcheck // a kind
		}
		return c.post(r, append(secretsIn(r.URL), sent...))
	}
	first := try(c.form)
	if len(forms) == 1 || !hasStatus(first, http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden) {
		return first
	}
	second := try(1 - c.form)
	if second == nil {
		c.form = 1 - c.form
	}
	if hasStatus(second, http.StatusUnauthorized, http.StatusForbidden) {
		return first // the first form may be right, and its answer about the event
	}
	return second
}

// secretsIn returns the path and the query of a URL, and their long parts. Many programs take one as a password.
func secretsIn(u *url.URL) []string {
	all := strings.Split(u.Path, "/")
	for _, values := range u.Query() {
		all = append(all, values...)
	}
	all = slices.DeleteFunc(all, func(part string) bool { return len(part) < secretMin })
	if len(u.Path) > 1 {
		all = append(all, u.Path, u.EscapedPath())
	}
	if u.RawQuery != "" {
		all = append(all, "?"+u.RawQuery)
	}
	return all
}

// post sends a request. Its error goes into the status and the log, so it does not have the secrets.
func (c *client) post(r *http.Request, secrets []string) error {
	direct := &http.Client{Transport: c.over, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // another host would get events that are not for it
	}}
	answer, err := direct.Do(r)
	if failed := new(url.Error); errors.As(err, &failed) {
		err = failed.Err // without the URL, which can contain a password
	}
	switch {
	case errors.Is(err, remote.ErrPrivate):
		return fmt.Errorf("%w; to allow it, set spec.addresses to Private", err)
	case errors.Is(err, remote.ErrOwn):
		return fmt.Errorf("%w; to allow it, set spec.addresses to Loopback", err)
	case certfile.UnknownAuthority(err):
		return errors.New(excerpt(err.Error(), secrets) + "; for a private CA, set spec.trustedCA")
	case err != nil:
		return errors.New(excerpt(err.Error(), secrets)) // it quotes an answer that is no HTTP
	}
	defer func() { _ = answer.Body.Close() }()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, answerRead)) // only for the message
	if answer.StatusCode < 200 || answer.StatusCode > 299 {
		return &statusError{answer.StatusCode, excerpt(string(text), secrets), pauseOf(answer), proxyFailed(answer)}
	}
	c.accepted = answer.StatusCode
	return nil
}

// excerpt returns the beginning of a text that the program sent, as one line and without the secrets.
func excerpt(text string, secrets []string) string {
	text = strings.TrimSpace(remote.Hide(text, secrets...))
	return plain.Line(strings.ToValidUTF8(text[:min(len(text), answerMax)], ""))
}

// prepare opens the transport if the settings for it have changed.
func (c *client) prepare(s *Sender, hook resource.Webhook) error {
	ca, err := caOf(s.Objects, hook)
	if err != nil {
		return err
	}
	if c.over != nil && c.ca == string(ca) && c.reach == hook.Addresses {
		return nil
	}
	t, err := tls.ForeignTransport(ca, false)
	if err != nil {
		return err
	}
	c.close()
	reach := map[string]remote.Reach{
		resource.PrivateAddresses: remote.ReachPrivate, resource.LoopbackAddresses: remote.ReachOwn,
	}[hook.Addresses]
	dates := tls.CheckDates(t, s.Cluster.Clock)
	c.over = dates.Wrap(s.network.Within(t, reach))
	c.ca = string(ca)
	c.reach = hook.Addresses
	return nil
}

func (c *client) close() {
	if c.over != nil {
		c.over.CloseIdleConnections()
	}
}
