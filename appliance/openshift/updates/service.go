package updates

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

const (
	// releaseInfosMax is how many signed releases are remembered. A releaseInfo has about 30 KB.
	releaseInfosMax = 1024
	// acceptedMax is how many checked sigstore signatures are remembered: those of 256 releases.
	acceptedMax = 1 << 16
)

// Config has what [New] needs. All fields are required.
type Config struct {
	Meta *meta.DB
	// Stat finds a blob on any node. It must return [blobstore.ErrNotFound] if no node has the blob.
	Stat func(ctx context.Context, d digest.Digest) (blobstore.Info, error)
	// Read returns a small blob of a repository.
	Read func(ctx context.Context, repo meta.RepoName, d digest.Digest, bytesMax int) ([]byte, error)
	// Admit counts a request without a login. If the client must wait, it returns the seconds, and otherwise 0.
	Admit func(r *http.Request) (retryAfter int)
	Now   func() time.Time
	Log   *slog.Logger
}

// A Service is the update service of one node. It is safe for concurrent use.
type Service struct {
	cfg      Config
	infos    lru.Cache[digest.Digest, *releaseInfo]
	accepted lru.Cache[[32]byte, struct{}]

	dataMu wait.Mutex // guards data; held while they are parsed
	data   *graphData // the last that were read; may be nil

	turn  chan struct{} // has one element while a request uses shown
	shown *snapshot     // may be nil
}

// New returns a Service. It reads the object UpdateGraph for each request.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, turn: make(chan struct{}, 1)}
	s.infos = lru.New[digest.Digest, *releaseInfo](releaseInfosMax)
	s.accepted = lru.New[[32]byte, struct{}](acceptedMax)
	return s
}
