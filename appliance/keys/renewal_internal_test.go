package keys

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta/metatest"
	"skerry.dev/skerry/tls"
)

type setClock struct {
	Clock
	now time.Time
}

func (c *setClock) Now() time.Time { return c.now }

func TestAnEndingCAFileIsAProblemUntilAnOperatorConfirms(t *testing.T) {
	today := time.Now()
	clock := &setClock{now: today}
	public, err := tls.OpenPublic(tls.Config{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Now: clock.Now})
	if err != nil {
		t.Fatal(err)
	}
	old := New(Config{Meta: metatest.Open(t), Clock: clock, CADates: public.CADates})
	joined := New(Config{Meta: old.Meta, Clock: clock, CADates: func() (tls.CADates, bool) {
		d, ok := public.CADates()
		d.FormerEnd = time.Time{}
		return d, ok
	}})
	want := func(text string) {
		t.Helper()
		for _, r := range []*Rotator{old, joined} {
			got, err := r.caFileProblems()
			if err != nil || (len(got) == 0) != (text == "") || !strings.Contains(fmt.Sprintf("%#v", got), text) {
				t.Errorf("problems %v, %v; want %q", got, err, text)
			}
		}
	}
	after := func(years, months int, text string) {
		t.Helper()
		clock.now = today.AddDate(years, months, 0)
		if err := errors.Join(public.Reload(), old.recordRenewal(t.Context())); err != nil {
			t.Fatal(err)
		}
		want(text)
	}
	after(28, 11, "")
	clock.now = today.AddDate(29, 1, 0)
	want("Check the clock")
	after(29, 1, "--finish")
	after(0, 0, "") // the clock was wrong
	if err := old.confirmRenewal(t.Context()); !errors.Is(err, api.ErrConflict) {
		t.Errorf("a confirmation before the renewal: %v", err)
	}
	after(29, 1, "expires on")
	after(31, 0, "expired on")
	if err := joined.confirmRenewal(t.Context()); err != nil {
		t.Fatal(err)
	}
	want("")
	renewed, _ := public.CADates()
	today = renewed.End
	after(0, -6, "--finish")
}
