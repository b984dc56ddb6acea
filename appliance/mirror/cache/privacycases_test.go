package cache_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func (p *plant) release(tag string, open bool) ocitest.Image {
	name := fmt.Sprint(tag, " ", len(p.vendor.images))
	return p.vendor.add(tag, ocitest.NewImage(name, []byte(name)), open)
}

// answerAnonymous sets the status for requests without a login, and waits until the earlier answers have expired.
func (p *plant) answerAnonymous(status int) {
	p.vendor.locked(func() { p.vendor.anonymous = status })
	p.pass(10 * time.Second)
}

// wantGuest fails the test unless a guest gets all of an image, or else nothing of it.
func (p *plant) wantGuest(gets bool, i ocitest.Image, when string) {
	p.t.Helper()
	if got, missed := p.parts(1, guest, i); gets && missed != nil || !gets && got != nil {
		p.t.Errorf("%s: a guest gets %v, and lacks %v", when, got, missed)
	}
}

func (p *plant) records(kind string) int {
	all, err := p.meta.Resources(kind)
	p.must(err)
	return len(all)
}

func (p *plant) openQuestions() (unconfirmed, presumed int) {
	status := []api.UpstreamStatus{{LineStatus: api.LineStatus{Name: "up"}}}
	p.cache.CountOpenQuestions(p.t.Context(), status)
	return status[0].Unconfirmed, status[0].Presumed
}

// One node is delayed before each of its writes in turn. Meanwhile another node withholds an image of the same new
// repository, and then publishes it.
func TestTwoNodesCreateTheFirstRecordAtOnce(t *testing.T) {
	for delayed := range int64(5) {
		inPlant(t, func(p *plant) {
			closed, open := p.release("closed", false), p.release("open", true)
			p.answerAnonymous(http.StatusServiceUnavailable)

			var writes atomic.Int64
			var pull sync.WaitGroup
			resume := make(chan struct{})
			p.beforeWrite.Store(new(func(context.Context) error {
				if writes.Add(1) == delayed+1 {
					<-resume
				}
				return nil
			}))
			pull.Go(func() { p.manifest(0, member, "closed") })
			synctest.Wait()

			p.manifest(2, member, "open")
			p.answerAnonymous(0)
			p.wantGuest(true, open, "during the delay")
			close(resume)
			pull.Wait()

			p.answerAnonymous(http.StatusServiceUnavailable)
			p.wantGuest(false, closed, fmt.Sprint("after the delay of write ", delayed))
			p.wantGuest(true, open, fmt.Sprint("after the delay of write ", delayed))
			p.wantWithheld(true, "with a private image")
		})
	}
}

func TestAPublicImageStaysPublicIfItsRepositoryClosesDuringItsImport(t *testing.T) {
	inPlant(t, func(p *plant) {
		p.release("first", true)
		p.manifest(0, member, "first")
		open := p.release("open", true)
		p.release("closed", false)

		p.beforeWrite.Store(new(func(context.Context) error {
			p.beforeWrite.Store(nil)
			p.manifest(2, member, "closed") //nolint:contextcheck // it uses the test's context
			return nil
		}))
		p.manifest(0, member, "open")
		p.parts(0, member, open)

		p.answerAnonymous(http.StatusServiceUnavailable)
		p.wantGuest(true, open, "in an outage")
	})
}

func TestAnAccountThatGoesDuringAFetchPublishesNothing(t *testing.T) {
	inPlant(t, func(p *plant) {
		closed := p.release("closed", false)
		p.vendor.delivers = func() { p.objects.pullSecret.Store(nil) }
		if p.manifest(0, member, "closed") == "" {
			t.Fatal("the member's pull fails")
		}
		p.wantGuest(false, closed, "without an account")
	})
}

func TestAnImageFromBeforeTheAccountStaysPublic(t *testing.T) {
	inPlant(t, func(p *plant) {
		p.objects.pullSecret.Store(nil)
		old, next := p.release("1", true), p.release("2", true)
		p.wantGuest(true, old, "without an account")

		p.withAccount()
		p.cache.ObjectsChanged()
		p.answerAnonymous(http.StatusForbidden)
		p.manifest(0, member, "2")
		p.settle()
		p.wantGuest(true, old, "during a denial")
		p.wantGuest(false, next, "during a denial")

		p.answerAnonymous(0)
		p.wantGuest(true, next, "after the denial")
		p.wantWithheld(false, "after the denial")
	})
}

func TestAMovedTagGivesTheEarlierImageOnlyInDoubt(t *testing.T) {
	inPlant(t, func(p *plant) {
		old := p.release("1", true)
		p.manifest(0, guest, "1")
		p.release("1", false)

		p.answerAnonymous(http.StatusServiceUnavailable)
		if got := p.manifest(0, guest, "1"); got != old.Digest {
			t.Errorf("in doubt, the guest gets %q", got)
		}
		if unconfirmed, _ := p.openQuestions(); unconfirmed != 1 {
			t.Errorf("the status has %d unconfirmed repositories", unconfirmed)
		}

		for _, status := range []int{0, http.StatusServiceUnavailable} {
			p.answerAnonymous(status)
			p.pass(time.Minute)
			if got := p.manifest(0, guest, "1"); got != "" {
				t.Errorf("after a denial and the status %d, the guest gets %q", status, got)
			}
		}
	})
}

func TestADeletionWithdrawsAnImageThatHasTurnedPrivate(t *testing.T) {
	for _, besidePrivate := range []bool{false, true} {
		inPlant(t, func(p *plant) {
			kept, index := p.release("kept", true), p.vendor.add("1", ocitest.NewIndex("1", []byte("1")), true)
			p.wantGuest(true, kept, "at first")
			p.wantGuest(true, index, "at first")
			p.answerAnonymous(http.StatusUnauthorized)
			if besidePrivate {
				p.manifest(0, member, p.release("2", false).Digest)
			}

			for _, i := range append([]ocitest.Image{index}, index.Entries...) {
				p.must(p.meta.DeleteManifest(p.t.Context(), app, i.Digest, "ann"))
			}
			p.parts(0, member, index)
			p.wantGuest(false, index, "after the deletion")
			p.wantGuest(true, kept, "after the deletion of another image")
		})
	}
}

func TestAPrivateIndexWithholdsNoPlatformOfAPublicOne(t *testing.T) {
	inPlant(t, func(p *plant) {
		open := p.vendor.add("open", ocitest.NewIndex("open", []byte("open")), true)
		p.manifest(0, guest, "open")
		closed := p.vendor.add("closed", ocitest.Index(open.Entries[0], ocitest.NewImage("closed").On("s390x")), false)

		p.answerAnonymous(http.StatusUnauthorized)
		p.parts(0, member, closed)
		p.wantGuest(true, open, "beside the private index")
		p.wantGuest(false, closed.Entries[1], "beside the public index")
	})
}

func TestAListVouchesForNoEarlierImageOfATag(t *testing.T) {
	inPlant(t, func(p *plant) {
		closed := p.release("1", false)
		p.answerAnonymous(http.StatusServiceUnavailable)
		p.manifest(0, member, "1")

		p.release("1", true)
		p.answerAnonymous(http.StatusTooManyRequests)
		p.settle()
		p.wantGuest(false, closed, "during the rate limit")
	})
}

func TestAnUpgradeAsksSlowlyAndOnceForEachManifest(t *testing.T) {
	inPlant(t, func(p *plant) {
		const count = 40
		var all []ocitest.Image
		for n := range count {
			all = append(all, p.release(fmt.Sprint(n), n > 1))
			p.storeUnchecked(fmt.Sprint(n), all[n], `"Public"`)
		}
		closed, gone := all[0], all[1]
		delete(p.vendor.images, gone.Digest)
		clear(p.vendor.tags)
		for n, i := range all[2:] {
			p.vendor.tags[fmt.Sprint(n+2)] = i.Digest
		}

		p.restart(0)
		p.pass(4 * time.Second)
		if _, presumed := p.openQuestions(); presumed != 1 || p.vendor.questions > 15 {
			t.Errorf("after 5 seconds: %d presumed repositories, %d questions", presumed, p.vendor.questions)
		}

		p.settle()
		p.restart(0)
		p.settle()
		const askedByTagAndDigest = 2
		if _, presumed := p.openQuestions(); presumed != 0 || p.vendor.questions != count+askedByTagAndDigest {
			t.Errorf("in the end: %d presumed repositories, %d questions", presumed, p.vendor.questions)
		}

		p.answerAnonymous(http.StatusUnauthorized)
		for _, i := range all {
			if got := p.manifest(1, guest, i.Digest) != ""; got != (i.Digest != closed.Digest) {
				t.Errorf("a guest gets %s: %t", short(i.Digest), got)
			}
		}
	})
}

func TestASecondUpgradeReviewsWhatTheOlderReleaseHasStored(t *testing.T) {
	inPlant(t, func(p *plant) {
		open := p.release("open", true)
		p.wantGuest(true, open, "before the rollback")
		p.settle()

		closed := p.release("closed", false)
		p.storeUnchecked("closed", closed, `"Public"`)
		p.settle()
		p.wantGuest(false, closed, "after the second upgrade")
		p.wantGuest(true, open, "after the second upgrade")
	})
}

func TestAnImportBeforeTheUpstreamReturnsIsReviewed(t *testing.T) {
	inPlant(t, func(p *plant) {
		p.wantGuest(true, p.release("open", true), "at first")
		p.objects.now.Store(&objects.Effective{})
		closed := p.release("closed", false)
		at := meta.Origin{Name: "up.test/org/app", Via: app}
		p.must(p.cache.ImportFrom(p.t.Context(), app, "closed", closed.Digest, at))

		p.changeUpstream(resource.Upstream{})
		p.wantGuest(false, closed, "with the new upstream")
	})
}

func TestGuestsGetOnlyThePublicReferrers(t *testing.T) {
	inPlant(t, func(p *plant) {
		subject := p.release("1", true)
		p.manifest(0, guest, "1")
		open := p.vendor.add("", subject.Referrer("open"), true)
		closed := p.vendor.add("", subject.Referrer("closed"), false)
		list := func() (body, warning string) {
			w := p.get(0, guest, "referrers/"+subject.Digest.String())
			return w.Body.String(), w.Header().Get("Warning")
		}

		p.answerAnonymous(http.StatusServiceUnavailable)
		if body, warning := list(); strings.Contains(body, "sha256:") || warning == "" {
			t.Errorf("in doubt, the list is %s, with the warning %q", body, warning)
		}

		p.answerAnonymous(0)
		p.settle()
		body, warning := list()
		if !strings.Contains(body, open.Digest.String()) || strings.Contains(body, closed.Digest.String()) || warning != "" {
			t.Errorf("the list is %s, with the warning %q", body, warning)
		}
	})
}

func TestAListFromTheAccountEndsWithTheAccount(t *testing.T) {
	inPlant(t, func(p *plant) {
		p.changeUpstream(resource.Upstream{FreshFor: time.Hour, SharePrivate: new(true)})
		p.release("closed", false)
		if body := p.get(0, guest, "tags/list").Body.String(); !strings.Contains(body, "closed") {
			t.Fatalf("the shared list is %s", body)
		}

		p.objects.pullSecret.Store(nil)
		p.changeUpstream(resource.Upstream{FreshFor: time.Hour})
		if body := p.get(0, guest, "tags/list").Body.String(); strings.Contains(body, "closed") {
			t.Errorf("the list is %s", body)
		}
	})
}

func TestGuestsCauseOnlyALimitedNumberOfRefusals(t *testing.T) {
	inPlant(t, func(p *plant) {
		p.answerAnonymous(http.StatusUnauthorized)
		var pulls sync.WaitGroup
		began := time.Now()
		for n := range 600 {
			pulls.Go(func() { p.get(0, guest, fmt.Sprintf("/v2/up/org/other%d/manifests/1", n)) })
		}
		pulls.Wait()

		const atOnce = 8
		if limit := 100 + atOnce + int(5*time.Since(began).Seconds()); p.vendor.refused > limit || p.vendor.refused < 100 {
			t.Errorf("%d refusals in %v", p.vendor.refused, time.Since(began))
		}
	})
}

func TestDockerHubsListAnswersDuringItsRateLimit(t *testing.T) {
	for host, want := range map[string]bool{"docker.io": true, "up.test": false} {
		inPlant(t, func(p *plant) {
			up := resource.Upstream{Name: "up", Registry: host}
			p.objects.now.Store(&objects.Effective{Upstreams: objects.Upstreams{}.With(up.Name, up)})
			p.objects.pullSecret.Store(&secretResult{text: `{"auths": {"` + host + `": {"username": "a", "password": "b"}}}`})
			byTag, byDigest := p.release("1", true), p.release("", true)
			p.answerAnonymous(http.StatusTooManyRequests)

			if got := p.manifest(0, guest, "1"); got != byTag.Digest {
				t.Errorf("at %s, a guest gets %q for a listed tag", host, got)
			}
			if got := p.manifest(0, guest, byDigest.Digest) != ""; got != want {
				t.Errorf("at %s, a guest gets an image by its digest: %t", host, got)
			}
		})
	}
}

func TestTheRecordsOfACacheStayLevel(t *testing.T) {
	inPlant(t, func(p *plant) {
		ctx := p.t.Context()
		p.must(p.meta.Founded(ctx))
		for _, kind := range []string{"EarlierUse", "OldRuleUse", "OldNamespaces"} {
			_, err := p.meta.PutResource(ctx, meta.Resource{Kind: kind, Name: "old", Doc: []byte("{}")})
			p.must(err)
		}

		open := p.release("open", true)
		p.manifest(0, guest, "open")
		for range 5 {
			closed := p.release("closed", false)
			p.manifest(0, member, "closed")
			p.wantWithheld(true, "with a private image")
			p.must(p.meta.DeleteManifest(ctx, app, closed.Digest, "ann"))
			p.pass(time.Hour)
			_, err := p.meta.Collect(ctx, meta.Collect{Now: true})
			p.must(err)
		}

		p.settle()
		p.wantWithheld(false, "after the collection")
		for _, kind := range []string{"ManifestMarks", "EarlierUse", "OldRuleUse", "OldNamespaces"} {
			if n := p.records(kind); n > 0 {
				t.Errorf("there are %d records %s", n, kind)
			}
		}

		p.answerAnonymous(http.StatusUnauthorized)
		p.release("closed", false)
		p.manifest(0, member, "closed")
		if p.manifest(1, guest, open.Digest) == "" {
			t.Error("without its mark, the public image is withheld")
		}
	})
}

func TestAPushedPatchOfAPrivateImageOutlastsItsBase(t *testing.T) {
	inPlant(t, func(p *plant) {
		ctx := p.t.Context()
		base := p.release("closed", false)
		p.manifest(0, member, "closed")
		patch := ocitest.Index()
		err := p.meta.PutManifest(ctx, meta.PutManifest{
			Repo: app, Digest: patch.Digest, MediaType: patch.MediaType, Payload: patch.Payload, Actor: "ann",
		})
		p.must(err)

		p.must(p.meta.DeleteManifest(ctx, app, base.Digest, "ann"))
		_, err = p.meta.Collect(ctx, meta.Collect{Now: true})
		p.must(err)
		p.wantGuest(true, p.release("open", true), "beside the patch")
		p.settle()
		if p.manifest(1, guest, patch.Digest) != "" {
			t.Error("a guest gets the patch")
		}
	})
}
