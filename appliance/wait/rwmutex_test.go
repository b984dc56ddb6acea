package wait_test

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

func TestAWriterWaitsInFakeTimeAndKeepsNewReadersOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m wait.RWMutex
		for range 2 {
			if !m.TryRLock() {
				t.Fatal("a reader keeps another one out")
			}
		}

		began := time.Now()
		time.AfterFunc(time.Minute, func() {
			if m.TryRLock() {
				t.Error("a reader has overtaken the writer")
			}
			m.RUnlock()
		})
		time.AfterFunc(time.Hour, m.RUnlock)
		m.Lock()
		if waited := time.Since(began); waited != time.Hour {
			t.Errorf("the writer has waited for %s", waited)
		}

		m.Unlock()
		if !m.TryRLock() {
			t.Error("the writer has not released the lock")
		}
	})
}
