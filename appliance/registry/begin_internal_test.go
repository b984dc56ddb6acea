package registry

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/meta"
)

// containerd hangs up if no answer begins within 30 s.
func TestTheAnswerBeginsBeforeTheBlob(t *testing.T) {
	for _, c := range []struct {
		takes time.Duration
		begun bool
	}{{10 * time.Second, false}, {time.Minute, true}} {
		synctest.Test(t, func(t *testing.T) {
			w, gone := httptest.NewRecorder(), errors.New("gone")
			_, begun, err := beginWhile(w, meta.Blob{Digest: "sha256:0", Size: 7}, func() (io.ReadSeekCloser, error) {
				<-time.After(c.takes)
				return nil, gone
			})
			length := w.Result().Header.Get("Content-Length")
			if !errors.Is(err, gone) || begun != c.begun || w.Flushed != c.begun || (length == "7") != c.begun {
				t.Errorf("after %v: begun %t, flushed %t, length %q (%v)", c.takes, begun, w.Flushed, length, err)
			}
		})
	}
}

func TestTheHeadersOfARangeDoNotWaitForTheDownload(t *testing.T) {
	for _, remote := range []bool{false, true} {
		w := httptest.NewRecorder()
		headersFirst(w, meta.Blob{Remote: remote}).WriteHeader(http.StatusPartialContent)
		if w.Flushed != remote {
			t.Errorf("remote %t: flushed %t", remote, w.Flushed)
		}
	}
}
