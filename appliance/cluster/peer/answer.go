package peer

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
)

// command commits a command of another node, if this node leads.
func (h *handler) command(w http.ResponseWriter, r *http.Request) error {
	command, err := readBody(w, r, h.cfg.CommandMax)
	if err != nil {
		return err
	}
	index, answer, err := h.cfg.Agreement.ProposeHere(r.Context(), identityOf(r).server, command)
	if err != nil {
		return err
	}
	head := w.Header()
	head.Set(headerIndex, strconv.FormatUint(index, 10))
	head.Set("Content-Type", "application/octet-stream")
	head.Set("Content-Length", strconv.Itoa(len(answer)))
	_, _ = w.Write(answer) // if this fails, the other node does not learn the result, and handles that
	return nil
}

// readIndex answers with the read index, if this node leads.
func (h *handler) readIndex(w http.ResponseWriter, r *http.Request) error {
	index, err := h.cfg.Agreement.ReadIndexHere(r.Context(), identityOf(r).server)
	if err != nil {
		return err
	}
	w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
	w.WriteHeader(http.StatusOK)
	return nil
}

// status answers with the state of this node.
func (h *handler) status(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Date"] = nil // the status has the time
	unseen := r.Header.Get(lookHeader) != "" && h.cfg.LookAtDisk() != nil
	s := h.cfg.Status(r.Context())
	s.DiskUncompared = s.DiskUncompared || unseen
	return writeJSON(w, s)
}

// writeJSON answers with v as JSON.
func writeJSON(w http.ResponseWriter, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode response: %w", err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b)
	return nil
}

// blob answers with the bytes of a blob, or a range of them. An error after the first byte breaks the connection, so
// that the other node does not take a part for the whole.
func (h *handler) blob(w http.ResponseWriter, r *http.Request) error {
	d, err := parseDigest(strings.TrimPrefix(r.URL.Path, pathBlobs))
	if err != nil {
		return err
	}
	f, err := h.cfg.Blob(r.Context(), d)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // nothing was written
	w.Header().Set("ETag", etag(d))
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(bulkWriter{w}, r, "", time.Time{}, f)
	return nil
}

// A bulkWriter copies in large pieces, because each piece costs a system call.
type bulkWriter struct{ http.ResponseWriter }

// bulkBytes is the size of these pieces.
const bulkBytes = 256 << 10

//nolint:gochecknoglobals // a pool has no visible state
var bulkBuffers = sync.Pool{New: func() any { return new([bulkBytes]byte) }}

// ReadFrom implements [io.ReaderFrom].
func (b bulkWriter) ReadFrom(src io.Reader) (int64, error) {
	buf := bulkBuffers.Get().(*[bulkBytes]byte)
	defer bulkBuffers.Put(buf)
	return io.CopyBuffer(struct{ io.Writer }{b.ResponseWriter}, struct{ io.Reader }{src}, buf[:])
}

// etag returns the ETag of the blob d.
func etag(d digest.Digest) string { return `"` + d.String() + `"` }

// parseDigest checks a digest in a request.
func parseDigest(s string) (digest.Digest, error) {
	if len(s) > 256 {
		return "", fmt.Errorf("%w: the digest has %d bytes", ErrRequest, len(s))
	}
	d, err := digest.Parse(s)
	if err != nil {
		return "", fmt.Errorf("%w: digest %q: %w", ErrRequest, s, err)
	}
	return d, nil
}

// fetchRequest is the body of a request to fetch blobs.
type fetchRequest struct {
	Digests []string `json:"digests"`
}

// requestFetch passes a request to fetch blobs to Config.RequestFetch.
func (h *handler) requestFetch(w http.ResponseWriter, r *http.Request) error {
	b, err := readBody(w, r, wantMax*256)
	if err != nil {
		return err
	}
	var body fetchRequest
	if err := json.Unmarshal(b, &body); err != nil {
		return fmt.Errorf("%w: %w", ErrRequest, err)
	}
	if len(body.Digests) > wantMax {
		return fmt.Errorf("%w: %d digests; at most %d are allowed", ErrTooLarge, len(body.Digests), wantMax)
	}
	digests := make([]digest.Digest, len(body.Digests))
	for i, s := range body.Digests {
		if digests[i], err = parseDigest(s); err != nil {
			return err
		}
	}
	if err := h.cfg.RequestFetch(r.Context(), identityOf(r).server, digests); err != nil {
		return err
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// lockBlobRequest is the body of a request to lock a blob.
type lockBlobRequest struct {
	Digest  string        `json:"digest"`
	Longest time.Duration `json:"longest"` // nanoseconds
}

// lockBlob locks a blob of the shared bucket for another node.
func (h *handler) lockBlob(w http.ResponseWriter, r *http.Request) error {
	b, err := readBody(w, r, smallMax)
	if err != nil {
		return err
	}
	var body lockBlobRequest
	if err := json.Unmarshal(b, &body); err != nil {
		return fmt.Errorf("%w: %w", ErrRequest, err)
	}
	d, err := parseDigest(body.Digest)
	if err != nil {
		return err
	}
	if err := h.cfg.LockBlob(d, body.Longest); err != nil {
		return err
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

// confirm answers when this node has everything that was committed before.
func (h *handler) confirm(w http.ResponseWriter, r *http.Request) error {
	if err := h.cfg.Confirm(r.Context()); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// renew renews the leases of this node's clients.
func (h *handler) renew(w http.ResponseWriter, r *http.Request) error {
	if err := h.cfg.Renew(r.Context()); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// sweep lets this node remove collected blobs.
func (h *handler) sweep(w http.ResponseWriter, _ *http.Request) error {
	h.cfg.Sweep()
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// testWebhook answers with the result of the test of a webhook.
func (h *handler) testWebhook(w http.ResponseWriter, r *http.Request) error {
	name, err := readBody(w, r, smallMax)
	if err != nil {
		return err
	}
	answer, err := h.cfg.TestWebhook(r.Context(), string(name))
	if err != nil {
		return err
	}
	return writeJSON(w, answer)
}

// public answers a client's request that another node has forwarded. The request looks as if the client had sent it
// here: it has the original path, and no headers of the nodes.
func (h *handler) public(w http.ResponseWriter, r *http.Request, id identity) error {
	asker := ForwardedClient{Server: id.server, Remote: r.Header.Get(headerRemote), Proto: r.Header.Get(headerProto)}
	var err error
	if asker.Identity, err = base64.StdEncoding.DecodeString(r.Header.Get(headerAsker)); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrRequest, headerAsker, err)
	}
	if _, err := netip.ParseAddrPort(asker.Remote); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrRequest, headerRemote, err)
	}
	if asker.Proto != "http" && asker.Proto != "https" {
		return fmt.Errorf("%w: %s %.20q", ErrRequest, headerProto, asker.Proto)
	}
	h.original(asker).ServeHTTP(w, r)
	return nil
}

// original passes a request to Config.Public in the form in which the client made it.
func (h *handler) original(asker ForwardedClient) http.Handler {
	return http.StripPrefix(pathPublic, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(withForwardedClient(r.Context(), asker))
		r.RemoteAddr, r.RequestURI = asker.Remote, r.URL.RequestURI()
		r.TLS = nil // the connection is that of the other node, whose certificate does not identify the client
		dropOurs(r.Header)
		if r.Header.Get("X-Forwarded-Proto") == "" {
			r.Header.Set("X-Forwarded-Proto", asker.Proto)
		}
		h.cfg.Public.ServeHTTP(w, r)
	}))
}

// dropOurs removes the headers that only nodes may set.
func dropOurs(head http.Header) {
	for name := range head {
		if strings.HasPrefix(name, headerOurs) {
			delete(head, name)
		}
	}
}
