package cache

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
)

// lastPulls remembers when cached blobs were last pulled, in constant memory. Each digest has two entries, which it
// shares with other digests. The earlier time of the two counts. So the time may be too late, which keeps a blob longer
// than necessary, but never too early. The tables of several nodes are merged entry by entry.
type lastPulls struct {
	table atomic.Pointer[pullTable] // nil until the first pull
	noted atomic.Bool               // whether there are pulls that were not saved yet
}

// pullUnit is the resolution of pull times.
const pullUnit = 10 * time.Second

// A pullTable has times in units of pullUnit since 1970.
type pullTable [pullPlaces]atomic.Uint32

// pullPlaces is the number of entries, which take half a MiB. With 20,000 blobs in use, one of twelve others seems to
// be in use, too.
const pullPlaces = 1 << 17

// pullsEvery is how often the pull times are saved for the next process. In the first such period they are saved
// every pullsFirst, because some nodes always lose their power before it ends.
const (
	pullsEvery = time.Hour
	pullsFirst = 10 * time.Minute
)

// pulledAt returns the two entries of a digest.
func pulledAt(d digest.Digest) (int, int) {
	n, err := strconv.ParseUint(d.Encoded()[:16], 16, 64)
	if err != nil {
		panic("cache: digest is not hexadecimal: " + string(d))
	}
	return int(n % pullPlaces), int(n >> 32 % pullPlaces)
}

// note records that d is pulled now. Each pull calls it, so it takes no lock, and writes at most once per pullUnit.
func (p *lastPulls) note(d digest.Digest, now time.Time) {
	t := p.table.Load()
	if t == nil {
		p.table.CompareAndSwap(nil, new(pullTable))
		t = p.table.Load()
	}
	a, b := pulledAt(d)
	if at := uint32(now.Unix()/int64(pullUnit/time.Second)) + 1; t[a].Load() != at || t[b].Load() != at {
		t[a].Store(at)
		t[b].Store(at)
		p.noted.Store(true)
	}
}

// last returns when d was last pulled, or a later time. It returns the zero time if d was not pulled.
func (p *lastPulls) last(d digest.Digest) time.Time {
	t := p.table.Load()
	if t == nil {
		return time.Time{}
	}
	a, b := pulledAt(d)
	at := min(t[a].Load(), t[b].Load())
	if at == 0 {
		return time.Time{}
	}
	return time.Unix(int64(at)*int64(pullUnit/time.Second), 0)
}

// forgetAfter removes the times after now. They are from a clock that was ahead, and would keep blobs until then.
func (p *lastPulls) forgetAfter(now time.Time) {
	t := p.table.Load()
	if t == nil {
		return
	}
	latest := uint32(now.Add(time.Minute).Unix() / int64(pullUnit/time.Second))
	for i := range t {
		if at := t[i].Load(); at > latest {
			t[i].CompareAndSwap(at, 0)
		}
	}
}

// merge merges the table of another node or of an earlier process. It ignores a table of another size, which is from
// another version.
func (p *lastPulls) merge(b []byte) {
	if len(b) != 4*pullPlaces {
		return
	}
	p.table.CompareAndSwap(nil, new(pullTable))
	t := p.table.Load()
	for i := range t {
		for at := binary.LittleEndian.Uint32(b[4*i:]); ; {
			old := t[i].Load()
			if old >= at || t[i].CompareAndSwap(old, at) {
				break
			}
		}
	}
}

// LastPulls returns the table of pull times for other nodes and for the next process, or nil if nothing was pulled.
func (v *Evictor) LastPulls() []byte {
	t := v.pulls.table.Load()
	if t == nil {
		return nil
	}
	b := make([]byte, 0, 4*pullPlaces)
	for i := range t {
		b = binary.LittleEndian.AppendUint32(b, t[i].Load())
	}
	return b
}

// readPulls merges the pull times that an earlier process saved.
func (v *Evictor) readPulls(ctx context.Context) {
	b, err := os.ReadFile(v.cfg.Dir.Join(datadir.Pulls))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // then the oldest blobs are evicted first
		v.cfg.Log.WarnContext(ctx, "pull times not read", "err", err)
	}
	v.pulls.merge(b)
}

// pullsLoop saves the pull times every pullsEvery until ctx ends, and then once more.
func (v *Evictor) pullsLoop(ctx context.Context) error {
	save := func() {
		if err := v.writePulls(); err != nil {
			v.cfg.Log.WarnContext(ctx, "pull times not saved", "err", err)
		}
	}
	for began := time.Now(); time.Since(began) < pullsEvery && wait.For(ctx, pullsFirst); {
		save()
	}
	for wait.For(ctx, pullsEvery) {
		save()
	}
	save() // a full disk is no failure of the stop
	return nil
}

// writePulls saves the pull times if there were new pulls.
func (v *Evictor) writePulls() error {
	if !v.pulls.noted.Swap(false) {
		return nil
	}
	return v.cfg.Dir.Write(datadir.Pulls, string(v.LastPulls()))
}
