package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/blobstore/object"
)

func TestABucketIsUntestedUntilItsFirstCheckEnds(t *testing.T) {
	for check, untested := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		synctest.Test(t, func(t *testing.T) {
			s := &Store{Bucket: new(object.Store), opened: time.Now(), checked: make(chan struct{})}
			time.AfterFunc(check, func() { close(s.checked) })
			if !s.BucketFacts().Untested || time.Since(s.opened) > 0 {
				t.Error("the start has waited for a check that begins after it")
			}
			s.ExpectCheck()
			if got := s.BucketFacts().Untested; got != untested {
				t.Errorf("with a check of %s, Untested is %t", check, got)
			}
			<-s.checked
			if s.BucketFacts().Untested {
				t.Error("the bucket is untested after the check")
			}
		})
	}
}
