package cmdutil

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/plain/screen"
	"skerry.dev/skerry/appliance/remote"
)

// meterEvery is the minimum time between two progress lines in JSON.
const meterEvery = time.Second

// A Meter shows the progress of a transfer on standard error. On a terminal it draws a bar. Elsewhere, or with --output
// json, it writes lines of JSON. It is safe for concurrent use.
type Meter struct {
	what string
	err  io.Writer
	json bool
	args []string // the command line

	mu          sync.Mutex
	bar         *progressbar.ProgressBar // nil until the bar is first drawn
	began, told time.Time
	first       int64 // the value of done at the first call of Show
	done, total int64
	waiting     string // the last reason that ShowWait has shown
}

// NewMeter returns a meter with the label what. The caller must finish it with [Meter.End] or [Meter.Fail].
func NewMeter(c *cli.Context, what string) *Meter {
	args, _ := c.App.Metadata[MetaArgs].([]string)
	w := screen.Raw(c.App.ErrWriter) // a bar needs control characters
	return &Meter{what: what, err: w, json: c.String("output") == "json" || !IsTerminal(w), args: args}
}

// A progressLine is a line of JSON about an unfinished transfer.
type progressLine struct {
	Doing   string `json:"doing"`
	Done    int64  `json:"doneBytes"`
	Total   int64  `json:"totalBytes"`
	Seconds int64  `json:"secondsLeft,omitempty"`
	Waiting string `json:"waitingFor,omitempty"` // the reason for a pause
	GoOn    string `json:"goOnWith,omitempty"`   // the command that resumes a stopped transfer
}

// Show reports that done of total bytes are transferred. The total may grow between calls.
func (m *Meter) Show(done, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if done < m.done || done == m.done && !m.began.IsZero() {
		return // concurrent callers may report out of order
	}
	now := time.Now()
	grown := total != m.total
	m.done, m.total = done, total
	if m.began.IsZero() {
		m.began, m.first = now, done
	}
	if !m.json {
		if m.bar == nil {
			m.bar = NewBar(m.err, plain.Line(m.what), total)
		} else if grown { // the transfer has found more blobs
			m.bar.ChangeMax64(total)
		}
		_ = m.bar.Set64(done) // fails only if the terminal cannot be written
		return
	}
	if now.Sub(m.told) < meterEvery && done < total {
		return
	}
	m.told = now
	line := progressLine{Doing: m.what, Done: done, Total: total}
	if came := done - m.first; came > 0 {
		line.Seconds = int64(now.Sub(m.began).Seconds() * float64(total-done) / float64(came))
	}
	_ = json.NewEncoder(screen.New(m.err)).Encode(line) // progress is optional
}

// ShowWait shows the reason for a pause, unless the pause is short or the reason was the last one shown.
func (m *Meter) ShowWait(why error, pause time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	reason := plain.Line(why.Error())
	cause, _, _ := strings.Cut(reason, remote.PausePrefix)
	if pause < remote.NotablePause || cause == m.waiting {
		return
	}
	m.waiting = cause
	if m.json {
		line := progressLine{Doing: m.what, Done: m.done, Total: m.total, Waiting: reason}
		_ = json.NewEncoder(screen.New(m.err)).Encode(line)
		return
	}
	if m.bar != nil {
		_ = m.bar.Clear() // the next call of Show draws the bar again
	}
	_, _ = fmt.Fprintln(screen.New(m.err), "waiting:", reason)
}

// End removes the bar from the terminal.
func (m *Meter) End() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bar != nil {
		_ = m.bar.Finish()
	}
}

// Fail ends the meter after an error, and returns err. If some bytes are done, it prints the command that resumes the
// transfer.
func (m *Meter) Fail(err error) error {
	m.End()
	switch {
	case m.done == 0:
	case m.json:
		line := progressLine{Doing: m.what, Done: m.done, Total: m.total, GoOn: plain.Command(m.args...)}
		_ = json.NewEncoder(screen.New(m.err)).Encode(line) // the caller still reports err
	default:
		_, _ = fmt.Fprintf(screen.New(m.err), "stopped at %s of %s; to resume, run:\n  %s\n",
			human.Size(m.done), human.Size(m.total), plain.Command(m.args...))
	}
	return err
}
