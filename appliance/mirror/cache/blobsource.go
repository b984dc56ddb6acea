package cache

import (
	"context"
	"errors"
	"fmt"
	"io"

	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/meta"
)

// source returns how a blob is fetched from its origin, with the priority of use. It keeps to the limits of the links.
func (c *Cache) source(rb meta.RemoteBlob, use remote.Priority) *replicate.Upstream {
	return c.sharedSource(rb, use, nil)
}

// sharedSource is source for a download that may be that of a job.
func (c *Cache) sharedSource(rb meta.RemoteBlob, use remote.Priority, job *remote.Shared) *replicate.Upstream {
	name := rb.Origin.Name
	if rb.Origin.Insecure {
		name += " (insecure)"
	}
	var rewinds remote.Rewinds
	from := &replicate.Upstream{
		Name: name, Urgency: int(use), Retried: use == remote.ForImage,
		OfJob: job != nil, Joined: func() { job.SetJoined(true) },
		Open: func(ctx context.Context, offset int64, urgency int) (body io.ReadCloser, size int64, err error) {
			if err := rewinds.Check(rb.Origin.Name); err != nil {
				return nil, 0, err
			}

			ctx = job.Once(ctx)
			body, err = c.fetch(ctx, rb.Origin, urgency, func(r remote.Repository) (body io.ReadCloser, err error) {
				body, size, err = c.Client.Blob(ctx, r, rb.Digest, offset, rb.Size)
				rewinds.Record(offset, size, err)
				if err != nil {
					return nil, err
				}
				return body, checkSize(r, body, size, rb.Size)
			})
			return body, size, err
		},
		Range: func(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
			part := remote.Range{Digest: rb.Digest, Size: rb.Size, Offset: offset, Length: length}
			return c.fetch(ctx, rb.Origin, int(remote.ForClient), func(r remote.Repository) (io.ReadCloser, error) {
				return c.Client.Range(ctx, r, part)
			})
		},
		OfTheLine: remote.OfTheLine,
		Retry:     func() replicate.Retry { return &remote.Retry{Shared: job} },
		Kept:      func(ctx context.Context) error { return c.Meta.FetchedBlob(ctx, rb.Repo, rb.Digest, rb.Size) },
		Recorded:  func() bool { return c.isStored(rb.Repo, rb.Digest) },
	}

	if c.Deltas != nil && rb.Size >= exchange.LayerMin {
		from.Delta = func(ctx context.Context, urgency int) (replicate.Delta, error) {
			return c.delta(ctx, rb, urgency, job)
		}
	}
	return from
}

// fetch calls get with an origin or its mirrors, as [Cache.Ask] does. It returns the body, which keeps to the limits of
// the links. If get returns no body, neither does fetch.
func (c *Cache) fetch(
	ctx context.Context, at meta.Origin, urgency int, get func(remote.Repository) (io.ReadCloser, error),
) (body io.ReadCloser, err error) {
	err = c.Ask(ctx, at, func(r remote.Repository) error {
		host := hostOf(r.Name)
		if err := c.Links.later(host, urgency); err != nil {
			return err
		}
		got, err := get(r)
		if err != nil || got == nil {
			c.Links.noteFailure(host, urgency, err)
			return err
		}
		body = c.Inbound.Count(yieldingBody{got, c.Links, host, urgency})
		if link := c.Links.To(host); link != nil { // the client counts its bytes
			body = link.Pace(body)
		} else {
			body = c.Links.measure(host).Count(body)
		}
		body = c.Inbound.Pace(body)
		return nil
	})
	return body, err
}

// checkSize closes the body of a blob and fails, if the registry has announced a wrong size. The body is perhaps a
// login page then, and a mirror may have the blob.
func checkSize(r remote.Repository, body io.Closer, size, wanted int64) error {
	if size < 0 || size == wanted {
		return nil
	}
	err := fmt.Errorf("blob has %d bytes instead of %d", size, wanted)
	return errors.Join(&remote.Error{From: r.Name, Err: err}, body.Close())
}
