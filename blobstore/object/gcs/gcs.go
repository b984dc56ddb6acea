package gcs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/storage"
	"github.com/distribution/distribution/v3/registry/storage/driver"
	"google.golang.org/api/googleapi"
	"google.golang.org/api/iterator"
	"google.golang.org/api/option"

	"skerry.dev/skerry/blobstore/object/backend"
)

const (
	// tries is how often a request is sent at most.
	tries = 5
	// signedFor is how long a signed address is valid.
	signedFor = 20 * time.Minute
)

func open(ctx context.Context, cfg backend.Settings) (backend.Client, error) {
	var options []option.ClientOption
	if cfg.Endpoint != "" {
		options = append(options, option.WithEndpoint(strings.TrimRight(cfg.Endpoint, "/")+"/storage/v1/"))
	}
	key, err := keyOption(cfg)
	if err != nil {
		return backend.Client{}, err
	}
	if key != nil {
		options = append(options, key)
	}
	client, err := storage.NewClient(context.WithoutCancel(ctx), options...) // it outlives ctx
	if err != nil {
		return backend.Client{}, err // the client is used after ctx has ended
	}
	// A blob may be written twice, because its name determines its content.
	bucket := client.Bucket(cfg.Bucket).Retryer(storage.WithPolicy(storage.RetryAlways), storage.WithMaxAttempts(tries))
	g := gcsBucket{
		bucket: bucket, root: cfg.Root(), chunkBytes: int(cfg.ChunkBytes()),
		plain: strings.HasPrefix(cfg.Endpoint, "http://"),
	}
	return backend.Client{StorageDriver: g, Status: status, Atomic: true}, nil
}

// A gcsBucket uses Google's library. Distribution's driver accepts only keys of service accounts, and it loops for
// ever if an object represents a folder.
type gcsBucket struct {
	backend.Failing // for methods that a Store never calls
	bucket          *storage.BucketHandle
	root            string // "", or the prefix with a leading slash
	chunkBytes      int
	plain           bool // without TLS
}

// name returns the name of the object at path in the bucket.
func (g gcsBucket) name(path string) string { return strings.TrimLeft(g.root+path, "/") }

func (g gcsBucket) object(path string) *storage.ObjectHandle { return g.bucket.Object(g.name(path)) }

// Name implements [driver.StorageDriver].
func (g gcsBucket) Name() string { return kind }

// GetContent implements [driver.StorageDriver].
func (g gcsBucket) GetContent(ctx context.Context, path string) ([]byte, error) {
	r, err := g.Reader(ctx, path, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	return io.ReadAll(r)
}

// PutContent implements [driver.StorageDriver].
func (g gcsBucket) PutContent(ctx context.Context, path string, content []byte) error {
	ctx, cancel := context.WithCancel(ctx) // cancelling it drops an incomplete upload
	defer cancel()
	w := g.object(path).NewWriter(ctx)
	w.ChunkSize = len(content) + 1 // send everything in one request
	if _, err := w.Write(content); err != nil {
		return err
	}
	return w.Close()
}

// Reader implements [driver.StorageDriver].
func (g gcsBucket) Reader(ctx context.Context, path string, offset int64) (io.ReadCloser, error) {
	r, err := g.object(path).NewRangeReader(ctx, offset, -1)
	var answer *googleapi.Error
	if errors.As(err, &answer) && answer.Code == http.StatusRequestedRangeNotSatisfiable {
		return io.NopCloser(bytes.NewReader(nil)), nil
	}
	if err != nil {
		return nil, g.notFound(ctx, path, err)
	}
	return r, nil
}

// Writer implements [driver.StorageDriver]. The object appears when it is committed.
func (g gcsBucket) Writer(ctx context.Context, path string, more bool) (driver.FileWriter, error) {
	if more {
		return nil, driver.PathNotFoundError{Path: path} // unfinished uploads cannot be resumed
	}
	ctx, cancel := context.WithCancel(ctx)
	w := g.object(path).NewWriter(ctx)
	w.ChunkSize = g.chunkBytes
	return &gcsWriter{Writer: w, cancel: cancel}, nil
}

// Stat implements [driver.StorageDriver].
func (g gcsBucket) Stat(ctx context.Context, path string) (driver.FileInfo, error) {
	o, err := g.object(path).Attrs(ctx)
	if err != nil {
		return nil, g.notFound(ctx, path, err)
	}
	return fileInfo(path, o), nil
}

func fileInfo(path string, o *storage.ObjectAttrs) driver.FileInfo {
	return driver.FileInfoInternal{FileInfoFields: driver.FileInfoFields{Path: path, Size: o.Size, ModTime: o.Updated}}
}

// Move implements [driver.StorageDriver].
func (g gcsBucket) Move(ctx context.Context, from, to string) error {
	copier := g.object(to).CopierFrom(g.object(from))
	copier.ProgressFunc = func(_, _ uint64) { backend.ReportProgress(ctx) }
	if _, err := copier.Run(ctx); err != nil {
		return g.notFound(ctx, from, err)
	}
	if err := g.Delete(ctx, from); !backend.Missing(err) {
		return err
	}
	return nil
}

// Delete implements [driver.StorageDriver]. It deletes only one object.
func (g gcsBucket) Delete(ctx context.Context, path string) error {
	return g.notFound(ctx, path, g.object(path).Delete(ctx))
}

// RedirectURL implements [driver.StorageDriver].
func (g gcsBucket) RedirectURL(r *http.Request, path string) (string, error) {
	to, err := g.bucket.SignedURL(g.name(path), &storage.SignedURLOptions{
		Method: r.Method, Expires: time.Now().Add(signedFor),
	})
	if g.plain { // the library ignores its option Insecure for this kind of signature
		to = strings.Replace(to, "https://", "http://", 1)
	}
	return to, err
}

// Walk calls f for every object below path, sorted by name. It skips folders.
func (g gcsBucket) Walk(ctx context.Context, path string, f driver.WalkFn, _ ...func(*driver.WalkOptions)) error {
	q := &storage.Query{Prefix: g.name(path) + "/"}
	if err := q.SetAttrSelection([]string{"Name", "Size", "Updated"}); err != nil {
		return err
	}
	all := g.bucket.Objects(ctx, q)
	for {
		o, err := all.Next()
		if errors.Is(err, iterator.Done) {
			return nil
		}
		if err != nil {
			return err
		}
		if strings.HasSuffix(o.Name, "/") {
			continue
		}
		err = f(fileInfo(strings.TrimPrefix("/"+o.Name, g.root), o))
		if errors.Is(err, driver.ErrFilledBuffer) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// A gcsWriter is a resumable upload. If an answer is lost, the library asks GCS how much has arrived.
type gcsWriter struct {
	*storage.Writer
	cancel context.CancelFunc
	size   int64
}

// Write implements [io.Writer].
func (w *gcsWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.size += int64(n)
	return n, err
}

// Size returns how many bytes were written.
func (w *gcsWriter) Size() int64 { return w.size }

// Close ends the upload without creating an object.
func (w *gcsWriter) Close() error { return w.Cancel(context.Background()) }

// Cancel ends the upload without creating an object.
func (w *gcsWriter) Cancel(context.Context) error {
	w.cancel()
	_ = w.Writer.Close() // returns the cancellation as an error
	return nil
}

// Commit creates the object.
func (w *gcsWriter) Commit(context.Context) error {
	defer w.cancel()
	return w.Writer.Close()
}

// notFound converts err to distribution's error if it means that there is no such object.
func (g gcsBucket) notFound(ctx context.Context, path string, err error) error {
	if !errors.Is(err, storage.ErrObjectNotExist) {
		return err
	}
	// Only a list request shows whether the bucket itself is missing.
	if err := g.Walk(ctx, path, func(driver.FileInfo) error { return driver.ErrFilledBuffer }); err != nil {
		return err
	}
	return driver.PathNotFoundError{Path: path}
}

func status(err error) (code int, text string) {
	var answer *googleapi.Error
	var token *auth.Error
	switch {
	case errors.As(err, &answer):
		return answer.Code, fmt.Sprintf("%s (%d)", reason(answer), answer.Code)
	case errors.As(err, &token) && token.Response != nil:
		return token.Response.StatusCode, fmt.Sprintf("cannot get a token (%d): %.200s",
			token.Response.StatusCode, token.Body)
	case strings.Contains(err.Error(), "credentials: status code 4"): // the library has no type for it
		return http.StatusUnauthorized, err.Error()
	case errors.Is(err, storage.ErrBucketNotExist):
		return http.StatusNotFound, err.Error()
	}
	return 0, err.Error()
}

// reason returns the reason in an answer. Downloads are answered in XML, which the library does not read.
func reason(answer *googleapi.Error) string {
	var body struct{ Code, Message, Details string }
	if answer.Message == "" && xml.Unmarshal([]byte(answer.Body), &body) == nil && body.Code != "" {
		return body.Code + ": " + cmp.Or(body.Details, body.Message)
	}
	return cmp.Or(answer.Message, http.StatusText(answer.Code))
}
