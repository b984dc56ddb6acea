package lines_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

// A fault is what is bad about a line.
type fault struct {
	kbit     int           // 0 means no limit
	queue    int           // the bytes in the buffer of the modem; only the campaign drops packets
	up, down time.Duration // the line alternates between them; it is always up if down is 0
	gone     bool          // the line is down until badFor has passed
	atOnce   int           // how many blobs a client can pull at once without a cache; 0 means all
	// limit, if not nil, returns a proxy in front of the registry.
	limit func(registry http.Handler) http.Handler
}

// downFor returns how much longer the line is down, at a time since the beginning.
func (f fault) downFor(at time.Duration) time.Duration {
	if f.gone {
		return max(badFor-at, 0)
	}
	if f.down == 0 || at%(f.up+f.down) < f.up {
		return 0
	}
	return f.up + f.down - at%(f.up+f.down)
}

func (f fault) timeFor(bytes int) time.Duration {
	return time.Duration(bytes) * 8 * time.Millisecond / time.Duration(f.kbit)
}

// requestLimit admits one request in a second, and sends no Retry-After.
func requestLimit(status int) func(http.Handler) http.Handler {
	return func(registry http.Handler) http.Handler {
		limiter := rate.NewLimiter(1, 1)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !limiter.Allow() {
				w.WriteHeader(status)
				return
			}
			registry.ServeHTTP(w, r)
		})
	}
}

// connectionLimit admits two requests at once, as limit_conn of nginx does.
func connectionLimit(registry http.Handler) http.Handler {
	var active atomic.Int64
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer active.Add(-1)
		if active.Add(1) > 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		registry.ServeHTTP(w, r)
	})
}

// downloadLimit is connectionLimit only for blobs.
func downloadLimit(registry http.Handler) http.Handler {
	limited := connectionLimit(registry)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/blobs/") {
			limited.ServeHTTP(w, r)
		} else {
			registry.ServeHTTP(w, r)
		}
	})
}

// quota admits three manifests until badFor has passed. Like Docker Hub, it does not count HEAD.
func quota(retryAfter bool) func(http.Handler) http.Handler {
	return func(registry http.Handler) http.Handler {
		var used atomic.Int64
		renewal := time.Now().Add(badFor)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			counts := r.Method != http.MethodHead && strings.Contains(r.URL.Path, "/manifests/")
			if !counts || used.Add(1) <= 3 || time.Now().After(renewal) {
				registry.ServeHTTP(w, r)
				return
			}
			if retryAfter {
				w.Header().Set("Retry-After", renewal.UTC().Format(http.TimeFormat))
			}
			w.WriteHeader(http.StatusTooManyRequests)
		})
	}
}
