package access

import (
	"context"
	"log/slog"
	"math"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/registry"
)

const (
	// burstSeconds is the time for which a client can save up requests. A pull needs that, because it sends a request for
	// each layer at once.
	burstSeconds = 10
	// clientsMax limits how many accounts and addresses are remembered. The least recently used one is forgotten first.
	clientsMax = 1 << 15
	// refusalsEvery is the minimum time between two log messages about the same client.
	refusalsEvery = time.Minute
)

// rateLimiter limits the requests per second of each account, and of each address without a login. It is safe for
// concurrent use.
type rateLimiter struct {
	live    *config.Live
	log     *slog.Logger
	clients lru.Cache[string, *clientRate]
	refused *prometheus.CounterVec
	// These are counters of refused.
	accounts, addresses prometheus.Counter
}

// A clientRate is an account or an address.
type clientRate struct {
	rate    *rate.Limiter  // counts parts of requests
	refused rate.Sometimes // writes log messages
}

func newRateLimiter(live *config.Live, log *slog.Logger) *rateLimiter {
	refused := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "skerry_access_limited_requests_total",
		Help: "Requests rejected with 429, because an account, or an address without credentials, sent too many per second.",
	}, []string{"client"})
	clients := lru.New[string, *clientRate](clientsMax)
	return &rateLimiter{
		live: live, log: log, clients: clients, refused: refused,
		accounts: refused.WithLabelValues("account"), addresses: refused.WithLabelValues("address"),
	}
}

// rateDecisionKey is the key of a decision in the context of a request.
type rateDecisionKey struct{}

// A rateDecision is made once per request, although a request may be authorized several times. Only the goroutine of
// the request uses it.
type rateDecision struct {
	made bool
	err  error
}

// Counted marks a request of a client, so that it counts for the limits on requests per second. Requests that the
// registry makes itself are not marked. Without such limits, Counted returns r.
func (a *Control) Counted(r *http.Request) *http.Request {
	if a.Live.Rates() == (config.Rates{}) {
		return r
	}
	return r.WithContext(context.WithValue(r.Context(), rateDecisionKey{}, new(rateDecision)))
}

// admit counts a request of p. It returns a [*registry.LimitError] if the client has sent too many requests.
func (l *rateLimiter) admit(r *http.Request, p *auth.Principal) error {
	limits := l.live.Rates()
	if limits == (config.Rates{}) {
		return nil
	}
	d, counted := r.Context().Value(rateDecisionKey{}).(*rateDecision)
	if !counted {
		return nil
	}
	if !d.made {
		d.made = true
		d.err = l.count(r.Context(), p, auth.ClientAddress(r), limits, registry.Weight(r))
	}
	return d.err
}

// count takes a request from the budget of its client, which is p, or the address if p is anonymous. parts is the
// [registry.Weight] of the request.
func (l *rateLimiter) count(
	ctx context.Context, p *auth.Principal, address string, limits config.Rates, parts int,
) error {
	perSecond := limits.Account
	refused := l.accounts
	who := p.Account()
	reason := "too many requests from " + who
	if p.Anonymous() {
		perSecond = limits.Address
		refused = l.addresses
		who = address
		reason = "too many requests without credentials from " + who
	}
	if perSecond == 0 {
		return nil
	}
	c := l.client(reason, perSecond)
	if c.rate.AllowN(time.Now(), parts) {
		return nil
	}
	wait := math.Ceil((float64(parts) - c.rate.Tokens()) / float64(c.rate.Limit()))
	refused.Inc()
	c.refused.Do(func() {
		l.log.WarnContext(ctx, "requests rejected", "client", who, "per_second", perSecond)
	})
	return &registry.LimitError{RetryAfter: max(1, int(wait)), Reason: reason}
}

// client returns the client to which key belongs. If a reload has changed the limit, the client starts anew.
func (l *rateLimiter) client(key string, perSecond int) *clientRate {
	parts := rate.Limit(perSecond) * registry.RequestParts
	if c, ok := l.clients.Get(key); ok && c.rate.Limit() == parts {
		return c
	}
	c := &clientRate{
		rate:    rate.NewLimiter(parts, registry.RequestParts*burstSeconds*min(perSecond, math.MaxInt32)),
		refused: rate.Sometimes{Interval: refusalsEvery},
	}
	l.clients.Add(key, c) // two requests at once may both start anew, which allows a few requests more
	return c
}
