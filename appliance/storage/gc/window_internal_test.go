package gc

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
)

func TestTasksWaitForTheirWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var live config.Live
		live.Set(config.Config{MaintenanceWindows: []string{"Fri Sat 01:30-02:30", "00:30-00:40"}})
		dir := &datadir.Dir{Path: t.TempDir()}
		g := New(Config{
			Dir: dir, Live: &live, Log: slog.New(slog.DiscardHandler),
			Cluster: &cluster.Cluster{Clock: cluster.NewClock(time.Now)},
		})
		at := func(want string, urgent func() bool) {
			t.Helper()
			if !g.awaitWindow(t.Context(), "a task", urgent) {
				t.Fatal("the wait was canceled")
			}
			if got := time.Now().UTC().Format("Mon 15:04:05"); got != want {
				t.Errorf("the task ran at %s, want %s", got, want)
			}
		}
		never := func() bool { return false } // time begins on a Saturday, at 00:00
		at("Sat 00:30:00", never)
		<-time.After(9 * time.Minute)
		at("Sat 00:39:00", never)
		<-time.After(time.Minute)
		at("Sat 01:30:00", never)
		<-time.After(time.Hour)
		begun := time.Now()
		at("Sat 02:35:00", func() bool { return time.Since(begun) >= 5*time.Minute })
		time.AfterFunc(time.Minute+time.Second, func() { live.Set(config.Config{}) })
		at("Sat 02:36:01", never)
	})
}
