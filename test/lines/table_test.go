package lines_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/sites/sitestest"
)

// badFor is how long a quota is spent, and how long a host is gone.
const badFor = 30 * time.Minute

// faults are the columns of the table.
var faults = map[string]fault{
	"thin line":            {kbit: 64},
	"outages":              {kbit: 256, up: 30 * time.Second, down: time.Minute},
	"long outages":         {kbit: 256, up: time.Minute, down: 4 * time.Minute},
	"request limit":        {kbit: 2000, limit: requestLimit(http.StatusTooManyRequests)},
	"request limit by 503": {kbit: 2000, limit: requestLimit(http.StatusServiceUnavailable)},
	"connection limit":     {kbit: 512, atOnce: 2, limit: connectionLimit},
	"quota":                {kbit: 2000, limit: quota(true)},
	"quota without a time": {kbit: 2000, limit: quota(false)},
	"gone":                 {kbit: 2000, gone: true},
}

// A result is a cell of the table. After a failure, the same work must succeed when the line is good again.
type result struct {
	within time.Duration
	says   string // a part of the error; "" if the work succeeds
}

func finishes(minutes time.Duration) result { return result{within: minutes * time.Minute} }

func fails(seconds time.Duration, says string) result { return result{seconds * time.Second, says} }

// The bytes need 6 minutes on the thin line, 4 with outages, and 6 with long outages.
var table = map[string]map[string]result{
	"pull": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": fails(240, "EOF"),
		"request limit": finishes(8), "request limit by 503": finishes(6), "connection limit": finishes(3),
		"quota": fails(30, "429"), "quota without a time": fails(40, "429"), "gone": fails(30, "did not respond"),
	},
	"import": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": fails(300, "did not respond"),
		"request limit": finishes(8), "request limit by 503": finishes(6), "connection limit": finishes(3),
		"quota": fails(30, "429"), "quota without a time": fails(240, "429"), "gone": fails(30, "did not respond"),
	},
	"mirror": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": finishes(22),
		"request limit": finishes(8), "request limit by 503": finishes(6), "connection limit": finishes(3),
		"quota": finishes(38), "quota without a time": finishes(38), "gone": finishes(38),
	},
	"site": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": finishes(22),
		"request limit": finishes(8), "request limit by 503": finishes(6), "connection limit": finishes(3),
		"quota": finishes(38), "quota without a time": finishes(38), "gone": finishes(38),
	},
	"bundle create": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": fails(300, "did not respond"),
		"request limit": finishes(8), "request limit by 503": finishes(6), "connection limit": finishes(3),
		"quota": fails(30, "429"), "quota without a time": fails(240, "429"), "gone": fails(30, "did not respond"),
	},
	"bundle load": {
		"thin line": finishes(8), "outages": finishes(8), "long outages": finishes(22),
		"request limit": finishes(10), "request limit by 503": finishes(10), "connection limit": finishes(3),
		"quota": fails(30, "429"), "quota without a time": fails(240, "429"), "gone": fails(30, "timeout"),
	},
}

func TestEveryJobFinishesOnABadLine(t *testing.T) {
	for way, prepare := range ways {
		for name, f := range faults {
			t.Run(way+"/"+name, func(t *testing.T) {
				t.Parallel()
				want, stated := table[way][name]
				if !stated {
					t.Fatal("the table has no such cell")
				}
				sitestest.Run(t, func(w *sitestest.World) {
					v := newVoyage(w, imageCount)
					v.check(prepare(v), f, want)
				})
			})
		}
	}
}

// No large layer fits between two outages, so the import could use the line for ever.
func TestAJobEndsIfItsBlobsCannotBeResumed(t *testing.T) {
	noRanges := func(registry http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Del("Range")
			registry.ServeHTTP(w, r)
		})
	}
	sitestest.Run(t, func(w *sitestest.World) {
		v := newVoyage(w, imageCount)
		work := v.importAll()
		v.spoil(fault{kbit: 64, up: 30 * time.Second, down: 90 * time.Second, limit: noRanges})
		mended := time.AfterFunc(3*time.Hour, func() { v.wire.spoil(fault{}) })
		if err := work(); !mended.Stop() || err == nil {
			t.Errorf("the import has not given up: %v", err)
		}
	})
}

func (v *voyage) check(work func() error, f fault, want result) {
	v.spoil(f)
	began, before := time.Now(), v.wire.carried.Load()
	err := work()
	took, carried := time.Since(began), v.wire.carried.Load()-before
	v.T.Logf("%v, %d %% of the layers' bytes: %.300v", took.Round(time.Second), 100*carried/layerBytes, err)
	if took > want.within {
		v.T.Errorf("want the result within %v", want.within)
	}
	percent := int64(115)
	if f.down > 0 { // an outage loses the bytes on their way, and the first attempt to upload a small blob
		percent = 175
	}
	if carried > layerBytes*percent/100 {
		v.T.Error("too many bytes have crossed the line")
	}
	if want.says == "" {
		v.Must(err)
		return
	}
	if err == nil || !strings.Contains(err.Error(), want.says) || strings.Contains(err.Error(), "storage") {
		v.T.Errorf("want an error with %q that does not blame the storage", want.says)
	}
	v.spoil(fault{})
	v.Pass(badFor)
	v.Must(work())
}
