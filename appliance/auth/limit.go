package auth

import (
	"fmt"
	"hash/maphash"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"sync"
	"time"
)

// Limits on failed logins. Each limit allows a burst of failures, and then one more failure after each pause.
const (
	accountFailuresHere = 20 // for one account from one address, or from one IPv6 /64
	accountPauseHere    = 3 * time.Second
	addressFailures     = 100 // for all accounts from one address
	addressPause        = 250 * time.Millisecond
	accountFailures     = 50 // for one account from all addresses
	accountPause        = 2 * time.Second
	limitedKeysMax      = 1 << 15 // buckets in memory

	flightsMax    = 4096           // different passwords that wait for a hasher
	verifiedMax   = 4096           // entries in each cache of logins
	passwordsMax  = 4 * flightsMax // right passwords in their cache; each has cost a hash
	credentialMax = 32 << 10       // bytes of an Authorization header
)

// hashersMax returns how many bcrypt hashes may be computed at a time. The other half of the processors stays free for
// clients that are logged in.
func hashersMax() int { return max(1, runtime.GOMAXPROCS(0)/2) }

// A LimitError is returned if too many logins have failed. The client must try again after RetryAfter.
type LimitError struct {
	RetryAfter time.Duration
	// Reason replaces "too many failed logins" in the message. A limit with a Reason lasts for minutes.
	Reason string
	// First is set by [Directories] for the first refusal of a limit, which is the only one that is recorded.
	First bool
}

// Error returns a message with the time to wait.
func (e *LimitError) Error() string {
	if e.Reason != "" {
		return fmt.Sprintf("%s, try again in %d minutes", e.Reason, max(2, (e.Seconds()+59)/60))
	}
	return fmt.Sprintf("too many failed logins, try again in %d seconds", e.Seconds())
}

// Seconds returns RetryAfter in seconds, rounded up, for a Retry-After header.
func (e *LimitError) Seconds() int { return int((e.RetryAfter + time.Second - 1) / time.Second) }

// A limiter counts failed logins in leaky buckets.
type limiter struct {
	seed maphash.Seed
	now  func() time.Time

	mu      sync.Mutex // guards buckets
	buckets *boundedMap[uint64, bucket]
}

type bucket struct {
	used    float64
	at      time.Time
	refused bool // an attempt had to wait since the last failure
}

func newLimiter(now func() time.Time) *limiter {
	return &limiter{seed: maphash.MakeSeed(), now: now, buckets: newBoundedMap[uint64, bucket](limitedKeysMax)}
}

// An attemptKeys has the keys under which a failed login is counted.
type attemptKeys struct {
	address string
	account string // for a proof without a name, its method
}

// A bucketLimit is the key of a bucket, together with its limit.
type bucketLimit struct {
	key   uint64
	burst float64
	pause time.Duration
}

func (l *limiter) bucketFor(burst float64, pause time.Duration, key ...string) bucketLimit {
	var h maphash.Hash
	h.SetSeed(l.seed)
	for _, k := range key {
		_, _ = h.WriteString(k)
		_ = h.WriteByte(0)
	}
	return bucketLimit{h.Sum64(), burst, pause}
}

// guessBuckets returns the buckets that limit how many new secrets an address may try. The first is for one account,
// and the second for all. So an address that is over the limit for one account can still use other accounts.
func (l *limiter) guessBuckets(a attemptKeys) []bucketLimit {
	return []bucketLimit{
		l.bucketFor(accountFailuresHere, accountPauseHere, "guess", a.address, a.account),
		l.bucketFor(addressFailures, addressPause, "guess", a.address),
	}
}

// accountGuessBucket returns the bucket that limits how many new secrets all addresses together may try for an account.
func (l *limiter) accountGuessBucket(a attemptKeys) bucketLimit {
	return l.bucketFor(accountFailures, accountPause, "guess anywhere", a.account)
}

// refusalBuckets returns the buckets that limit how often wrong credentials are answered as wrong and recorded. Above
// this limit, the client gets a [*LimitError].
func (l *limiter) refusalBuckets(a attemptKeys) []bucketLimit {
	return []bucketLimit{
		l.bucketFor(accountFailuresHere, accountPauseHere, "refusal", a.address, a.account),
		l.bucketFor(addressFailures, addressPause, "refusal", a.address),
	}
}

// wait returns how long the next attempt must wait until all buckets have room. It returns 0 if the attempt may
// proceed.
func (l *limiter) wait(buckets ...bucketLimit) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range buckets {
		if over := l.leakedLocked(k).used + 1 - k.burst; over > 0 {
			wait = max(wait, time.Duration(over*float64(k.pause)))
		}
	}
	return wait
}

// recordRefusal records that an attempt had to wait. It reports whether this is the first such attempt since the last
// failure.
func (l *limiter) recordRefusal(buckets ...bucketLimit) (news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range buckets {
		if b := l.leakedLocked(k); b.used+1 > k.burst {
			news = news || !b.refused
			b.refused = true
			l.buckets.put(k.key, b)
		}
	}
	return news
}

// recordFailure counts a failure.
func (l *limiter) recordFailure(buckets ...bucketLimit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range buckets {
		b := l.leakedLocked(k)
		b.used++
		b.refused = false
		l.buckets.put(k.key, b)
	}
}

// leakedLocked returns the bucket of k, drained up to the current time. The caller must hold l.mu.
func (l *limiter) leakedLocked(k bucketLimit) bucket {
	now := l.now()
	b, _ := l.buckets.get(k.key)
	leaked := float64(max(0, now.Sub(b.at))) / float64(k.pause) // 0 if the clock was set back
	b.used, b.at = max(0, b.used-leaked), now
	return b
}

// ClientAddress returns the address whose limits apply to a request. For IPv6 it returns the /64 network, because a
// client can use all addresses in that network. If there may be a proxy, the caller must call [Front.Original] first.
func ClientAddress(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	ip = ip.Unmap().WithZone("")
	if ip.Is6() {
		if p, err := ip.Prefix(64); err == nil {
			return p.String()
		}
	}
	return ip.String()
}
