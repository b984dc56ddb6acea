package imagestream_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/standby"
	"skerry.dev/skerry/meta"
)

// A standbySwitch is on while another registry has the Service.
type standbySwitch struct{ atomic.Bool }

func (s *standbySwitch) Active() bool { return s.Load() }

func (s *standbySwitch) Check(context.Context) error {
	if s.Load() {
		return standby.ErrStandby
	}
	return nil
}

// The model is the stream: after any changes and restarts, the tags are those of the stream, and nothing was sent.
func TestInStandbyTagsOnlyFollowTheirStreams(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t)
			w.standby.Store(true)
			stop, model := w.run(), map[meta.Tag]string{}
			for step := range 12 {
				tag, restarts := meta.Tag(fmt.Sprint("v", random.IntN(2))), random.IntN(2) == 0
				if restarts {
					stop()
				}
				switch image := fmt.Sprint("image ", step); {
				case model[tag] == "" || random.IntN(3) == 0:
					model[tag] = w.push("shop/app", "", image)
					w.tag("shop/app", string(tag), model[tag])
				case random.IntN(2) == 0:
					model[tag] = ""
					w.deleteStreamTag("shop/app", string(tag))
					w.must(imagestream.Retry(t.Context(), w.Store, ""))
				default:
					w.push("shop/app", tag, image)
				}
				if restarts {
					stop = w.run()
				}
				w.names("shop/app", tag, model[tag])
			}
			w.settled()
			w.with(func() {
				if w.writes != 0 {
					t.Errorf("%d requests have changed streams", w.writes)
				}
			})
			w.standby.Store(false)
			w.awaitStreamTag("shop/app:new", w.push("shop/app", "new", "after the switch"))
		})
	}
}

func TestAStandbyKeepsAPushedTagThatItsStreamLacks(t *testing.T) {
	w, _ := shop(t)
	w.standby.Store(true)
	w.deleteStream("shop/app")
	w.startSyncer()
	w.wantOnlyInRegistry(shopTag)
}
