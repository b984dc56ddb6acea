package s3

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/blobstore/object/backend"
)

// These regions are of all partitions that have customers, and some are not in the SDK's list.
func TestEveryRegionHasAnEndpoint(t *testing.T) {
	for region, want := range map[string]string{
		"ap-east-2":      "s3.ap-east-2.amazonaws.com",
		"ap-southeast-6": "s3.ap-southeast-6.amazonaws.com",
		"ap-southeast-7": "s3.ap-southeast-7.amazonaws.com",
		"mx-central-1":   "s3.mx-central-1.amazonaws.com",
		"eusc-de-east-1": "s3.eusc-de-east-1.amazonaws.eu",
		"us-east-1":      "s3.amazonaws.com",
		"eu-west-1":      "s3.eu-west-1.amazonaws.com",
		"cn-north-1":     "s3.cn-north-1.amazonaws.com.cn",
		"cn-east-9":      "s3.cn-east-9.amazonaws.com.cn",
		"us-gov-west-1":  "s3.us-gov-west-1.amazonaws.com",
		"us-gov-north-9": "s3.us-gov-north-9.amazonaws.com",
	} {
		b, err := open(t.Context(), backend.Settings{Bucket: "b", Region: region, KeyID: "k", Key: "s", ChunkMiB: 10})
		if err != nil {
			t.Errorf("%s: %v", region, err)
			continue
		}
		to, err := b.RedirectURL(httptest.NewRequest(http.MethodGet, "/", nil), "/x") // which asks nobody
		if err != nil {
			t.Fatal(err)
		}
		u, err := url.Parse(to)
		if err != nil || u.Host != want || !strings.Contains(u.Query().Get("X-Amz-Credential"), "/"+region+"/s3/") {
			t.Errorf("%s: sent to %s, want %s", region, to, want)
		}
	}
}

// OSS has the endpoints of "Accessing OSS with the AWS SDK", and takes no bucket in the path.
func TestOSSHasItsBucketInTheHost(t *testing.T) {
	b, err := open(t.Context(), backend.Settings{
		Bucket: "images", Endpoint: "https://s3.oss-cn-hangzhou.aliyuncs.com", KeyID: "k", Key: "s", ChunkMiB: 10,
	})
	if err != nil {
		t.Fatal(err)
	}
	to, err := b.RedirectURL(httptest.NewRequest(http.MethodGet, "/", nil), "/x") // which asks nobody
	if err != nil || !strings.HasPrefix(to, "https://images.s3.oss-cn-hangzhou.aliyuncs.com/x?") {
		t.Errorf("sent to %s: %v", to, err)
	}
}

// Clients send no header that is signed, and MinIO and Ceph have regions that are no host names.
func TestAnAddressIsSignedForTheHostAndTheRegionAlone(t *testing.T) {
	cfg := backend.Settings{Region: "my_site", Prefix: "a", KeyID: "k", Key: "s", VirtualHosted: true}
	to, err := way{cfg: cfg}.sign(t)
	for _, want := range []string{"//images.s3.test/a/x?X-Amz-", "%2Fmy_site%2Fs3%2F", "Expires=1200&", "Headers=host&"} {
		if err != nil || !strings.Contains(to, want) {
			t.Errorf("signed %s, %v; want %s", to, err, want)
		}
	}
}

// A picky service has only the basics of S3, and a policy that demands a key of KMS and signed bodies. It accepts all
// else, and its objects have the size that their names say.
type picky struct {
	t      *testing.T
	mu     sync.Mutex
	copied int64 // bytes in parts; guarded by mu
}

// ServeHTTP implements [http.Handler].
func (p *picky) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.check(r)
	var first, last int64
	_, _ = fmt.Sscanf(r.Header.Get("X-Amz-Copy-Source-Range"), "bytes=%d-%d", &first, &last) // 0 without the header
	p.mu.Lock()
	defer p.mu.Unlock()
	if last > 0 {
		p.copied += last - first + 1
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Length", strings.TrimPrefix(r.URL.Path, "/b/"))
	}
	fmt.Fprint(w, "<Result><UploadId>1</UploadId><ETag>e</ETag></Result>")
}

func (p *picky) check(r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the hash shows an error
	refuse := func(why string) { p.t.Errorf("%s %s: %s: %v", r.Method, r.URL, why, r.Header) }
	all, q := strings.ToLower(fmt.Sprint(r.Header, r.URL)), r.URL.Query()
	for _, word := range []string{"checksum", "aws-chunked", "trailer", "accept-encoding", "x-id", "x-amz-acl"} {
		if strings.Contains(all, word) {
			refuse("unknown: " + word)
		}
	}
	if r.Header.Get("X-Amz-Content-Sha256") != fmt.Sprintf("%x", sha256.Sum256(body)) {
		refuse("the body is not signed")
	}
	if !strings.Contains(r.Header.Get("Authorization"), "/my_site/s3/") {
		refuse("wrong region")
	}
	if r.Method == http.MethodPut && len(body) > 0 && r.Header.Get("Content-Md5") != *contentMD5(body) {
		refuse("no Content-MD5")
	}
	creates := q.Has("uploads") || r.Method == http.MethodPut && !q.Has("uploadId")
	const encryption = "X-Amz-Server-Side-Encryption"
	if creates != (r.Header.Get(encryption) == "aws:kms" && r.Header.Get(encryption+"-Aws-Kms-Key-Id") == "kms") {
		refuse("wrong encryption")
	}
}

func TestRequestsHaveTheSettingsAndNothingOfAWSAlone(t *testing.T) {
	service := &picky{t: t}
	srv := httptest.NewTLSServer(service) // only over TLS would the SDK send trailers
	defer srv.Close()
	t.Setenv(caVariable,
		fileWith(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}))))
	c, err := open(t.Context(), backend.Settings{
		Bucket: "b", Endpoint: srv.URL, Region: "my_site", KeyID: "k", Key: "s", Encrypt: true, KMSKey: "kms", ChunkMiB: 1,
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	must(c.PutContent(t.Context(), "/x", []byte("small")))
	_, err = c.GetContent(t.Context(), "/x")
	must(err)
	w, err := c.Writer(t.Context(), "/x", false)
	must(err)
	must(w.(backend.PartWriter).WritePart(io.NewSectionReader(bytes.NewReader(make([]byte, 1<<20)), 1, 1<<19)))
	must(w.Commit(t.Context()))
	must(c.Move(t.Context(), "/1000", "/x"))
	var steps atomic.Int64
	must(c.Move(backend.WithProgress(t.Context(), func() { steps.Add(1) }), "/100000000", "/x"))
	if steps.Load() != 3 {
		t.Errorf("a copy of 3 parts reported progress %d times", steps.Load())
	}
	service.mu.Lock()
	defer service.mu.Unlock()
	if service.copied != 100_000_000 {
		t.Errorf("%d bytes were copied in parts, want 100,000,000", service.copied)
	}
}
