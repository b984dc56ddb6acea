package imagepolicy_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

const (
	moment = 3 * time.Second
	day    = 24 * time.Hour
)

// pushSigned pushes n signed images to prod/app.
func (w *world) pushSigned(s signer, n int) {
	for i := range n {
		tag := fmt.Sprintf("%03d", i)
		w.sign(s, "prod/app", w.push("prod/app", meta.Tag(tag), ocitest.NewImage(tag)), "localhost/prod/app")
	}
}

func TestAReviewWritesOnlyWithAPolicyAndOnceADay(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newSigner(w.T)
		w.pushSigned(s, 1)
		w.lead()
		wantCost := func(when string, d time.Duration, writes, reads int64) {
			w.Helper()
			w.writes.Store(0)
			w.reads.Store(0)
			if w.pass(d); w.writes.Load() != writes || w.reads.Load() != reads {
				w.Errorf("%s: %d writes and %d reads, want %d and %d", when, w.writes.Load(), w.reads.Load(), writes, reads)
			}
		}
		wantCost("without a policy", 3*day, 0, 0)

		w.setPolicy(true, s.required())
		w.wantNoReview("at once")
		wantCost("after the new policy", moment, 1, 1)
		w.wantReview("", "")
		wantCost("in three days", 3*day+time.Hour, 3, 3)

		w.deletePolicy()
		wantCost("after the deletion of the policy", 3*day, 1, 0)
	})
}

func TestAReviewThatNoLeaderRenewsIsNotShown(t *testing.T) {
	inWorld(t, func(w *world) {
		w.push("prod/app", "1", ocitest.NewImage("app"))
		w.setPolicy(true, acceptAll)
		w.lead()
		w.pass(moment)
		w.resign() // as with a leader of release 1.10
		w.pass(day)
		w.wantReview("", "")
		w.pass(day + time.Minute)
		w.wantNoReview("after two days")

		w.lead()
		w.pass(moment)
		w.resign()
		w.setPolicy(true, rejectAll)
		w.wantNoReview("after a new policy")

		w.logFails.Store(true)
		w.lead()
		w.pass(time.Hour)
		w.wantNoReview("without a quorum")
		w.logFails.Store(false)
		w.pass(time.Minute + moment)
		w.wantReview("prod/app:1", "")

		w.clockAway.Store(int64(-400 * day))
		w.pass(time.Minute + moment)
		w.wantReview("prod/app:1", "")
	})
}

func TestAnUnreadableSignatureIsNamedAndReadAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		s := newSigner(w.T)
		w.pushSigned(s, 1)
		w.push("prod/app", "unsigned", ocitest.NewImage("unsigned"))
		w.setPolicy(true, s.required())
		w.diskFails.Store(true)
		w.lead()
		w.pass(moment)
		w.wantReview("prod/app:unsigned", "prod/app:000")

		w.diskFails.Store(false)
		w.pass(12 * time.Minute)
		w.wantReview("prod/app:unsigned", "")
	})
}

func TestALargeReviewIsPacedAndBounded(t *testing.T) {
	inWorld(t, func(w *world) {
		const images, readTime = 150, 25 * time.Millisecond
		s := newSigner(w.T)
		w.pushSigned(s, images)
		w.readTime.Store(int64(readTime))
		w.setPolicy(true, s.required())
		w.lead()
		w.pass(3 * images * readTime)
		w.wantNoReview("before the pauses are over")

		w.reads.Store(0)
		w.setPolicy(true, newSigner(w.T).required())
		w.pass(time.Minute)
		if r := w.review(); r == nil || r.Rejected.Count != images || len(r.Rejected.Names) != 100 {
			w.Fatalf("the review is %+v", r)
		}
		if reads := w.reads.Load(); reads > images+1 {
			w.Errorf("%d reads; the review of the earlier policy must stop", reads)
		}

		w.reads.Store(0)
		for i := range 50 {
			must(w.T, w.store.DeleteTag(w.Context(), "prod/app", meta.Tag(fmt.Sprintf("%03d", i)), "ann"))
			w.pass(moment)
		}
		w.pass(10 * time.Minute)
		if r, reads := w.review(), w.reads.Load(); r.Rejected.Count != 100 || reads > images {
			w.Errorf("after 50 deletions, %d tags are rejected, with %d reads", r.Rejected.Count, reads)
		}
	})
}

// A model knows who has signed each image. Signers are numbered from 1.
type model struct {
	signers  []signer
	required int               // the signer that the policy requires; 0 without a policy
	pushes   bool              // the policy applies to pushes
	tags     map[[2]string]int // the image of each repository and tag
	signedBy map[string]int    // by repository and image
}

func (m *model) rejected() string {
	var names []string
	for at, image := range m.tags {
		covered := m.pushes || at[0] == "cache/app"
		if covered && m.signedBy[fmt.Sprint(at[0], image)] != m.required {
			names = append(names, at[0]+":"+at[1])
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// step makes one random change, in the model and in the world.
func (m *model) step(w *world, random *rand.Rand) {
	at := [2]string{[]string{"cache/app", "prod/app", "test/app"}[random.IntN(3)], fmt.Sprint("v", random.IntN(3))}
	repo, tag, number, by := meta.RepoName(at[0]), meta.Tag(at[1]), random.IntN(3), 1+random.IntN(2)
	image, key := ocitest.NewImage(fmt.Sprint(number)), fmt.Sprint(at[0], number)
	_, tagged := m.tags[at]

	switch choice := random.IntN(16); {
	case choice < 4:
		w.push(repo, tag, image)
		m.tags[at] = number
	case choice < 8:
		name := strings.Replace("localhost/"+at[0], "localhost/cache", "quay.example", 1)
		w.sign(m.signers[by], repo, image, name)
		m.signedBy[key] = by
	case choice < 10 && tagged:
		must(w.T, w.store.DeleteTag(w.Context(), repo, tag, "ann"))
		delete(m.tags, at)
	case choice < 12 && m.signedBy[key] != 0:
		must(w.T, w.store.DeleteTag(w.Context(), repo, signatureTag(image), "ann"))
		delete(m.signedBy, key)
	case choice == 12, choice == 13:
		m.required, m.pushes = by, random.IntN(4) > 0
		w.setPolicy(m.pushes, m.signers[by].required())
	case choice == 14 && number == 0:
		m.required = 0
		w.deletePolicy()
	case choice == 15:
		w.lead()
	}
}

func TestTheReviewMatchesAModel(t *testing.T) {
	for seed := range rounds.Of(4, 100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inWorld(t, func(w *world) {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				m := &model{
					signers: []signer{{}, newSigner(w.T), newSigner(w.T)},
					tags:    map[[2]string]int{}, signedBy: map[string]int{},
				}
				w.lead()
				for range 60 {
					for range 1 + random.IntN(3) {
						m.step(w, random)
					}
					w.pass([]time.Duration{moment, moment, moment, time.Hour, 7 * time.Hour}[random.IntN(5)])
					if m.required != 0 {
						w.wantReview(m.rejected(), "")
					} else if s := w.policy.Status(); s != nil {
						w.Fatalf("without a policy, the status is %+v", s)
					}
				}
			})
		})
	}
}

func TestAReviewFollowsARenamedRepository(t *testing.T) {
	inWorld(t, func(w *world) {
		w.push("prod/app", "1", ocitest.NewImage("app"))
		w.setPolicy(true, rejectAll)
		w.lead()
		w.pass(moment)
		all, err := w.store.RepositoriesUnder("prod")
		must(w.T, err)
		must(w.T, w.store.MoveRepository(w.Context(), meta.Move{From: all[0], To: "prod/new"}))
		w.pass(moment)
		w.wantReview("prod/new:1", "")
	})
}
