package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func metered(w io.Writer, args ...string) *cmdutil.Meter {
	app := newApp(io.Discard, w)
	app.Metadata[cmdutil.MetaArgs] = args
	return cmdutil.NewMeter(cli.NewContext(app, nil, nil), "load")
}

// Without a terminal, the progress is JSON, and its last line names the command that resumes the transfer.
func TestProgressInAFile(t *testing.T) {
	var out bytes.Buffer
	m := metered(&out, "skerry", "bundle", "load", "a disk", "--to=it's", "")
	m.Show(1<<20, 3<<20)
	for _, pause := range []time.Duration{time.Second, 8 * time.Second, 16 * time.Second} {
		m.ShowWait(errors.New("it is away"), pause)
	}
	stopped := errors.New("stopped")
	if err := m.Fail(stopped); !errors.Is(err, stopped) {
		t.Error(err)
	}
	want := `{"doing":"load","doneBytes":1048576,"totalBytes":3145728}
{"doing":"load","doneBytes":1048576,"totalBytes":3145728,"waitingFor":"it is away"}
{"doing":"load","doneBytes":1048576,"totalBytes":3145728,"goOnWith":"skerry bundle load 'a disk' '--to=it'\\''s' ''"}
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestProgressOnATerminal(t *testing.T) {
	ours, theirs := terminal(t)
	m := metered(theirs, "skerry", "bundle", "load", "disk")
	m.Show(1<<20, 4<<20)
	for _, done := range []int64{5 << 20, 6 << 20} { // the total of an import grows during the transfer
		time.Sleep(150 * time.Millisecond) //nolint:forbidigo // the bar is drawn ten times a second
		m.Show(done, 12<<20)
	}
	m.ShowWait(errors.New("it is away"), time.Minute)
	_ = m.Fail(errors.New("stopped"))
	text := make([]byte, 4096)
	n, err := io.ReadAtLeast(ours, text, 1)
	for err == nil && !strings.Contains(string(text[:n]), "bundle load disk") {
		var more int
		more, err = ours.Read(text[n:])
		n += more
	}
	got := string(text[:n])
	for _, want := range []string{
		" 25% ", " 50% ", "waiting: it is away", "stopped at 6.0 MiB of 12 MiB; to resume, run:",
		"  skerry bundle load disk",
	} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("the terminal shows %q %v, want %q", got, err, want)
		}
	}
}

// terminal returns both ends of a new pseudoterminal.
func terminal(t *testing.T) (ours, theirs *os.File) {
	t.Helper()
	ours, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ours.Close() })
	if err := unix.IoctlSetPointerInt(int(ours.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(ours.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if theirs, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = theirs.Close() })
	return ours, theirs
}
