package ocitest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
)

// A Registry is where images are pushed.
type Registry struct {
	URL            string
	Client         *http.Client // http.DefaultClient if nil
	User, Password string       // no login if User is empty
}

// A Request is one step of a push. A registry answers it with 201 Created.
type Request struct {
	Method, Path, ContentType string
	Body                      []byte
}

// Requests returns the steps that push the image with all its parts: under a tag, or by digest if tag is empty.
func (i Image) Requests(repo, tag string) []Request {
	var steps []Request
	for _, entry := range i.Entries {
		if entry.Payload != nil { // otherwise it only describes a manifest
			steps = append(steps, entry.Requests(repo, "")...)
		}
	}
	for _, b := range i.Blobs {
		path := "/v2/" + repo + "/blobs/uploads/?digest=" + b.Digest.String()
		steps = append(steps, Request{http.MethodPost, path, "application/octet-stream", b.Content})
	}
	path := "/v2/" + repo + "/manifests/" + cmp.Or(tag, i.Digest.String())
	return append(steps, Request{http.MethodPut, path, i.MediaType, i.Payload})
}

// Push sends the image's Requests, and returns the image. A refusal ends the test.
func (i Image) Push(t testing.TB, to Registry, repo, tag string) Image {
	t.Helper()
	check(t, i.TryPush(t.Context(), to, repo, tag))
	return i
}

// TryPush is like Push, but returns the first error.
func (i Image) TryPush(ctx context.Context, to Registry, repo, tag string) error {
	for _, step := range i.Requests(repo, tag) {
		if err := to.send(ctx, step); err != nil {
			return err
		}
	}
	return nil
}

func (r Registry) send(ctx context.Context, step Request) error {
	req, err := http.NewRequestWithContext(ctx, step.Method, r.URL+step.Path, bytes.NewReader(step.Body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", step.ContentType)
	if r.User != "" {
		req.SetBasicAuth(r.User, r.Password)
	}
	resp, err := cmp.Or(r.Client, http.DefaultClient).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s %s: %s: %s", step.Method, step.Path, resp.Status, answer)
	}
	return err
}
