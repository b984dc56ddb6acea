//go:build years

package years_test

import (
	"bytes"
	"crypto/rand"
	cryptotls "crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// A client is a docker host that was set up on the first day.
type client struct {
	w        *world
	http     *http.Client
	password string // a token that never expires
	refresh  string // docker stores it instead of the password, if it gets one
}

// newClient installs the CA file of a node, and logs in.
func (n *node) newClient() *client {
	c := &client{w: n.w}
	c.trust(n)
	c.awaitWrites(n)
	c.password = n.run("token create host --role registry-admin --on * --expires never")
	var err error
	_, c.refresh, err = c.tokens(n, url.Values{"offline_token": {"true"}})
	must(n.w.t, err)
	return c
}

// trust installs the present CA file of a node.
func (c *client) trust(n *node) {
	file, err := os.ReadFile(filepath.Join(n.Options.Data, "trust", "ca.crt"))
	must(c.w.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(file)
	config := &cryptotls.Config{RootCAs: roots, Time: c.w.now, CurvePreferences: []cryptotls.CurveID{cryptotls.X25519}}
	c.http = &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: config}}
}

func (c *client) awaitWrites(n *node) {
	c.w.check(n.name+" accepts writes", func() error {
		_, err := session{c, n, ""}.get("/readyz/writes")
		return err
	})
}

func (c *client) tokens(n *node, query url.Values) (access, refresh string, err error) {
	query.Set("client_id", "docker")
	at := url.URL{Scheme: "https", Host: n.Options.Listen, Path: "/v2/_token"}
	var resp *http.Response
	if c.refresh == "" {
		at.User, at.RawQuery = url.UserPassword("host", c.password), query.Encode()
		resp, err = c.http.Get(at.String())
	} else {
		query.Set("grant_type", "refresh_token")
		query.Set("refresh_token", c.refresh)
		resp, err = c.http.PostForm(at.String(), query)
	}
	var got struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
	}
	if err == nil {
		err = decode(resp, &got)
	}
	return got.Access, got.Refresh, err
}

// A session is one command of a client.
type session struct {
	*client
	node  *node
	token string
}

// open begins a session on a new connection, so that the certificate is verified.
func (c *client) open(n *node, repo string) (session, error) {
	c.http.CloseIdleConnections()
	token, _, err := c.tokens(n, url.Values{"scope": {"repository:" + repo + ":pull,push"}})
	if hasStatus(err, http.StatusUnauthorized) && c.refresh != "" {
		c.w.fail("login of the first day", err)
		c.refresh = "" // the life continues with the password
	}
	return session{c, n, token}, err
}

func (s session) send(r ocitest.Request) ([]byte, error) {
	at := "https://" + s.node.Options.Listen + r.Path
	req, err := http.NewRequestWithContext(s.w.t.Context(), r.Method, at, bytes.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Content-Type": {r.ContentType}, "Accept": {manifestType}}
	if s.token != "" {
		req.Header.Set("Authorization", "Bearer "+s.token)
	}
	resp, err := s.http.Do(req)
	if err != nil {
		return nil, err
	}
	return body(resp)
}

func (s session) get(path string) ([]byte, error) {
	return s.send(ocitest.Request{Method: http.MethodGet, Path: path})
}

// tryPush also leaves an unfinished upload, as an interrupted build does.
func (c *client) tryPush(n *node, repo string, image ocitest.Image, tags ...string) error {
	requests := []ocitest.Request{{Method: http.MethodPost, Path: "/v2/" + repo + "/blobs/uploads/"}}
	for _, tag := range tags {
		requests = append(requests, image.Requests(repo, tag)...)
		image.Blobs = nil // further tags need only the manifest
	}
	s, err := c.open(n, repo)
	for i := 0; i < len(requests) && err == nil; i++ {
		_, err = s.send(requests[i])
	}
	return err
}

// push pushes a new, small image.
func (c *client) push(n *node, repo string, tags ...string) ocitest.Image {
	c.w.t.Helper()
	image := newImage(smallLayer)
	c.w.check("push to "+n.name, func() error { return c.tryPush(n, repo, image, tags...) })
	return image
}

// pull fails unless a tag has the image, with all its bytes.
func (c *client) pull(n *node, repo, tag string, want ocitest.Image) {
	c.w.t.Helper()
	parts := []ocitest.Request{{Path: "/manifests/" + tag, Body: want.Payload}}
	for _, b := range want.Blobs {
		parts = append(parts, ocitest.Request{Path: "/blobs/" + b.Digest.String(), Body: b.Content})
	}
	c.w.check("pull of "+repo+" from "+n.name, func() error {
		s, err := c.open(n, repo)
		if err != nil {
			return err
		}
		for _, part := range parts {
			got, err := s.get("/v2/" + repo + part.Path)
			if err != nil {
				return err
			}
			if !bytes.Equal(got, part.Body) {
				return fmt.Errorf("%s is stale or wrong", part.Path)
			}
		}
		return nil
	})
}

// checkTags fails if a repository has more than limit tags.
func (c *client) checkTags(n *node, repo string, limit int) {
	c.w.t.Helper()
	c.w.check("retention of "+repo+" on "+n.name, func() error {
		s, err := c.open(n, repo)
		if err != nil {
			return err
		}
		got, err := s.get("/v2/" + repo + "/tags/list")
		if err != nil {
			return err
		}
		var list struct{ Tags []string }
		if err := json.Unmarshal(got, &list); err != nil || len(list.Tags) <= limit {
			return err
		}
		return fmt.Errorf("%d tags, want at most %d", len(list.Tags), limit)
	})
}

const (
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	smallLayer   = 32 << 10
)

func newImage(size int) ocitest.Image {
	layer := make([]byte, size)
	_, _ = rand.Read(layer) // never fails
	return ocitest.NewImage(rand.Text(), layer)
}

// body reads and closes a response. It returns a [*skerry.StatusError] unless the request has succeeded.
func body(resp *http.Response) ([]byte, error) {
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return nil, &skerry.StatusError{Status: resp.StatusCode, Text: resp.Request.URL.Path + ": " + string(b)}
	}
	return b, err
}

func decode(resp *http.Response, into any) error {
	b, err := body(resp)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

func hasStatus(err error, status int) bool {
	got, is := errors.AsType[*skerry.StatusError](err)
	return is && got.Status == status
}
