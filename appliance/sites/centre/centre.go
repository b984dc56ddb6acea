package centre

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// The kinds of the records of a centre in the metadata.
const (
	loginKind       record.Kind[login]               = "SiteLogin"       // a login, by the name of the site
	reportsKind     record.Kind[map[string]*contact] = "SiteReports"     // a page of contacts, by its number
	historyKind     record.Kind[rolloutHistory]      = "RolloutHistory"  // a history, by the name of the rollout
	revisionKind    record.Kind[record.Text]         = "RolloutRevision" // by digest
	lostKind        record.Kind[record.Text]         = "SiteRevision"    // by digest
	withdrawalsKind record.Kind[[]api.Withdrawal]    = "Withdrawals"     // one list, called withdrawalsName
	withdrawalsName                                  = "all"
	// identitySecret is the name of the secret that has the initial key of the centre.
	identitySecret = "centre"
)

const (
	// lookPause is the least pause between two looks at the rollouts, because each push changes the metadata. The looks
	// take at most 1/lookShare of the time. A look that hung must not cause a longer pause than lookPauseMax.
	lookPause    = 200 * time.Millisecond
	lookShare    = 10
	lookPauseMax = time.Minute
	// saveEvery is the interval at which the leader saves one page of reports.
	saveEvery = 2 * time.Second
)

// Config has what a [Centre] needs. All fields are required.
type Config struct {
	Meta *meta.Store
	Log  *slog.Logger
	// Now returns the time of the registry. Latest returns the time with which the ends of tokens are compared.
	Now, Latest func() time.Time
	// Term returns the term of this node as the leader, after it has applied all acknowledged changes. It must return
	// [meta.ErrUnavailable] if this node does not lead a majority.
	Term func(context.Context) (uint64, error)
	// Fingerprint returns the fingerprint of the registry's own CA, or "" if it has none.
	Fingerprint func() string
	// Apply stores a configuration object.
	Apply func(ctx context.Context, doc []byte) error
	// Open opens the configurations of images, for their build dates.
	Open newest.Opener
	// Names resolves the repositories of rollouts. If it is nil, they are taken as written.
	Names names.Facts
}

// A Centre is the part of a registry that has sites. It is safe for concurrent use.
type Centre struct {
	Config
	admission *admission.Checker
	revisions *sites.Revisions
	scopes    scopeCache
	lost      *sites.Revisions            // that sites have sent during a hold
	viewed    atomic.Pointer[rolloutView] // the last one; nil before the first

	dates *newest.Dates
	retry atomic.Bool // a build date was unreadable, so the next look must not wait for a change

	directories lru.Cache[digest.Digest, struct{}] // see [fileSkippingSource]

	changing wait.Mutex // held while a login, a history or the withdrawals are changed; guards resolver and choices
	resolver resolver
	choices  choiceCache

	reported wait.Signal // notified by each report of a site

	mu     sync.Mutex // guards memory; never held while the log is written
	memory leaderState
	saving wait.Mutex // held while a page is saved, so that an older copy cannot overtake a newer one

	listing sync.Mutex // guards listed
	listed  siteCache
}

// New returns a Centre. It reads and writes nothing before the registry has a site or a rollout.
func New(cfg Config) *Centre {
	return &Centre{
		Config: cfg, admission: admission.New(cfg.Meta.DB), revisions: sites.NewRevisions(cfg.Meta, revisionKind),
		lost: sites.NewRevisions(cfg.Meta, lostKind), scopes: newScopeCache(), dates: newest.NewDates(cfg.Meta.DB, cfg.Open),
		directories: lru.New[digest.Digest, struct{}](directoriesMax),
	}
}

// Lead keeps the revisions up to date and saves the reports, until ctx ends. ctx must end with the leadership.
func (c *Centre) Lead(ctx context.Context) error {
	var saver sync.WaitGroup
	defer saver.Wait()
	saver.Go(func() { // ends with ctx
		for pacer := wait.NewPacer(saveEvery, c.reported.Next); pacer.Next(ctx, c.allSaved()); {
			if err := c.saveNext(ctx); err != nil && ctx.Err() == nil {
				c.Log.WarnContext(ctx, "cannot save the reports of sites", "err", err)
			}
		}
	})
	for pause := lookPause; wait.For(ctx, pause); {
		c.allowRetry()
		changed, began := c.Meta.Changed(), time.Now()
		err := c.resolveAll(ctx)
		pause = min(max(lookPause, lookShare*time.Since(began)), lookPauseMax)
		if err != nil && ctx.Err() == nil {
			c.Log.WarnContext(ctx, "cannot update the rollouts", "err", err)
		}
		if err != nil || c.retry.Load() {
			pause = max(pause, 5*saveEvery)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// An initialKey is the first key of a centre; see [keyRing]. A registry gets one with the first token for a site.
type initialKey struct {
	PrivateKey string `json:"privateKey"` // in PEM
	PublicKey  string `json:"publicKey"`
	// Epoch is the epoch in which the centre may change its sites. In any other epoch, the centre holds.
	Epoch string `json:"epoch"`
}

// identityAndEpoch returns the initial key, which is zero if there is none, and the present epoch. Any node may call
// it.
func (c *Centre) identityAndEpoch() (id initialKey, epoch string, err error) {
	doc, err := c.Meta.Secret(identitySecret)
	if errors.Is(err, meta.ErrNotFound) {
		return id, "", nil
	}
	if err == nil {
		err = json.Unmarshal(doc, &id)
	}
	if err != nil {
		return id, "", fmt.Errorf("read the key of the centre: %w", err)
	}
	epoch, err = c.Meta.Epoch()
	return id, epoch, err
}

// held reports whether the centre was restored, and no administrator has resumed it since. Any node may call it.
func (c *Centre) held() (bool, error) {
	id, epoch, err := c.identityAndEpoch()
	return id.Epoch != epoch, err
}

// begin returns the initial key and the present epoch, and creates them if necessary.
func (c *Centre) begin(ctx context.Context) (id initialKey, epoch string, err error) {
	if id, epoch, err = c.identityAndEpoch(); err != nil || epoch != "" {
		return id, epoch, err
	}
	if epoch, err = c.Meta.BeginEpoch(ctx); err != nil {
		return id, "", err
	}
	private, public, err := bundle.NewKey()
	if err != nil {
		return id, "", err
	}
	doc, err := json.Marshal(initialKey{string(private), string(public), epoch}) //nolint:gosec // stored as a secret
	if err == nil {
		doc, err = c.Meta.InitSecret(ctx, identitySecret, doc)
	}
	if err != nil {
		return id, "", err
	}
	err = json.Unmarshal(doc, &id)
	return id, epoch, err
}
