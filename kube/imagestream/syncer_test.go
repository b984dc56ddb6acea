package imagestream_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

func TestStreamsHaveWhatWasPushedInItsOrder(t *testing.T) {
	w := newWorld(t)
	zero := w.push("team/app", "old", "zero") // before anybody listened
	stop := w.run()
	w.has("team/app", "old", zero)
	one, two := w.push("team/app", "v", "one"), w.push("team/app", "v", "two")
	w.push("team/app", "v", "one")
	w.has("team/app", "v", one, two, one)
	stop()
	w.push("team/app", "v", "two")
	w.must(w.DeleteTag(t.Context(), "team/app", "old", ""))
	w.run()
	w.has("team/app", "v", two, one, two, one)
	w.has("team/app", "old")
}

// Whoever takes over does not know whether what waits was told. Its clock need not be right.
func TestNothingIsToldTwice(t *testing.T) {
	for _, skew := range []time.Duration{0, time.Hour, -time.Hour} {
		t.Run(skew.String(), func(t *testing.T) { takeOver(t, skew) })
	}
}

func takeOver(t *testing.T, skew time.Duration) {
	w := newWorld(t)
	w.skew = skew
	stop := w.run()
	told := func() bool { o, err := w.Outbox(); return err == nil && o.Size == 0 && o.Filled }
	w.until("it listens", told)
	ended := make(chan struct{})
	w.mu.Lock()
	w.after = func() { // the first one ends when the cluster has it, and before it knows
		w.after = nil
		go func() {
			stop()
			close(ended)
		}()
		w.api.CloseClientConnections()
	}
	w.mu.Unlock()
	one := w.push("team/app", "v", "one")
	<-ended
	if o, err := w.Outbox(); err != nil || o.Size != 1 {
		t.Fatalf("outbox %+v (%v): it was to be left there", o, err)
	}
	w.run()
	w.until("nothing waits", told)
	w.has("team/app", "v", one)
}

func TestTagsFollowTheirStreams(t *testing.T) {
	w := newWorld(t)
	one, two := w.push("team/app", "one", "one"), w.push("team/app", "two", "two")
	w.from["prod/app:live"] = "team/app@" + one
	w.tag("prod/app", "live", one)
	w.tag("thief/app", "live", one) // which knows the digest, and no more
	stop := w.run()
	w.names("prod/app", "live", one)
	w.promote("team/app", two, "prod/app", "live")
	w.names("prod/app", "live", two)
	w.has("prod/app", "live", two, one) // it was not told back
	w.tag("prod/app", "live")
	w.names("prod/app", "live", "")

	w.names("thief/app", "live", "")

	// While nobody watches, the stream moves one tag, and loses another.
	w.has("team/app", "one", one)
	w.has("team/app", "two", two)
	w.settled()
	stop()
	w.tag("team/app", "one", two, one)
	w.tag("team/app", "two")
	w.run()
	w.names("team/app", "one", two)
	w.settled()
	w.has("team/app", "two")
	w.names("team/app", "two", two)
}

// TestTagThatIsPushedAgainStays has the watch tell of our own deletion only after the tag was pushed again.
func TestTagThatIsPushedAgainStays(t *testing.T) {
	w := newWorld(t)
	w.run()
	one := w.push("team/app", "v", "one")
	w.has("team/app", "v", one)
	w.until("the watch has told of it", func() bool {
		o, err := w.Outbox()
		return err == nil && o.Size == 0
	})
	w.show(0)
	w.must(w.DeleteTag(t.Context(), "team/app", "v", ""))
	w.has("team/app", "v")
	w.push("team/app", "v", "one")
	w.has("team/app", "v", one)
	w.show(1)
	for range 50 {
		if _, err := w.ResolveTag("team/app", "v"); err != nil {
			t.Fatalf("the tag followed our own deletion: %v", err)
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // it speaks over a real connection
	}
	w.show(-1)
	w.names("team/app", "v", one)
}

func TestWhatIsRefusedHoldsNobodyUp(t *testing.T) {
	w := newWorld(t)
	w.answers("imagestreammappings", "team/bad", http.StatusForbidden)
	w.run()
	w.push("team/bad", "v", "one")
	one := w.push("team/app", "v", "one")
	w.has("team/app", "v", one)
	w.until("it is set aside", func() bool { return len(w.refused()) == 1 })
	w.answers("imagestreammappings", "team/bad", 0)
	two := w.push("team/bad", "v", "two") // news: both are tried
	w.has("team/bad", "v", two, one)
}

// Registries have names and images that no stream can have: these are neither retried nor alerted of.
func TestWhatNoStreamCanHaveIsNoTrouble(t *testing.T) {
	w := newWorld(t)
	w.answers("imagestreammappings", "team/index", http.StatusUnprocessableEntity)
	w.run()
	w.push("team/my--app", "v", "one")
	w.push("my_team/app", "v", "one")
	w.push("team/index", "v", "one")
	w.until("the index alone is set aside", func() bool {
		o, err := w.Outbox()
		return err == nil && o.Filled && o.Size == 1 && len(w.refused()) == 1
	})
	if why := w.refused()[0]; !strings.HasPrefix(why, "no image stream can have it: ") {
		t.Errorf("set aside: %s", why)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refusal["team/index"] != 1 || w.streams["team/my--app"] != nil || w.streams["my_team/app"] != nil {
		t.Errorf("the cluster was asked for %v, and has %v", w.refusal, w.streams)
	}
}

// A right that was taken away comes back, a quota grows, a namespace is made.
func TestWhatWasRefusedArrivesWhenItMay(t *testing.T) {
	w := newWorld(t)
	w.probe = 200 * time.Millisecond
	w.answers("imagestreammappings", "team/a", http.StatusForbidden)
	w.answers("imagestreammappings", "team/b", http.StatusForbidden)
	w.answers("imagestreams", "nowhere/app", http.StatusNotFound)
	w.run()
	one := w.push("team/a", "v", "one")
	w.push("team/b", "v", "one")
	w.push("nowhere/app", "v", "one")
	w.until("all are set aside", func() bool { return len(w.refused()) == 3 })
	if why := w.refused()[0]; why != "the cluster has no namespace nowhere" {
		t.Errorf("set aside: %s", why)
	}
	w.answers("imagestreammappings", "team/a", 0)
	w.answers("imagestreammappings", "team/b", 0)
	w.answers("imagestreams", "nowhere/app", 0)
	for _, repo := range []string{"team/a", "team/b", "nowhere/app"} {
		w.has(repo, "v", one)
	}
}

// What was refused is no longer news when the tag has followed its stream since.
func TestWhatWasRefusedDoesNotOverruleTheStream(t *testing.T) {
	w := newWorld(t)
	w.probe = 200 * time.Millisecond
	w.run()
	zero := w.push("team/app", "v", "zero")
	w.has("team/app", "v", zero)
	one := w.push("team/app", "v", "one")
	w.has("team/app", "v", one, zero)
	w.answers("imagestreammappings", "team/app", http.StatusForbidden)
	w.push("team/app", "v", "two")
	w.until("it is set aside", func() bool { return len(w.refused()) == 1 })
	w.tag("team/app", "v", zero, one, zero)
	w.names("team/app", "v", zero)
	w.answers("imagestreammappings", "team/app", 0)
	w.until("nothing waits", func() bool { o, err := w.Outbox(); return err == nil && o.Size == 0 })
	w.has("team/app", "v", zero, one, zero)
}

// A stream that nobody saw move is no news, however often somebody else begins to follow it.
func TestWhatWasRefusedOutlivesWhoeverFollows(t *testing.T) {
	w := newWorld(t)
	w.probe = time.Hour
	stop := w.run()
	one := w.push("team/app", "v", "one")
	w.push("team/app", "gone", "one")
	w.has("team/app", "v", one)
	w.has("team/app", "gone", one)
	w.answers("imagestreammappings", "team/app", http.StatusForbidden)
	w.answers("imagestreamtags", "team/app", http.StatusForbidden)
	two := w.push("team/app", "v", "two")
	w.must(w.DeleteTag(t.Context(), "team/app", "gone", "ann"))
	w.until("they are set aside", func() bool { return len(w.refused()) == 2 })
	stop()
	w.probe = 200 * time.Millisecond
	w.run()
	three := w.push("team/other", "v", "three")
	w.has("team/other", "v", three)
	w.names("team/app", "v", two)
	if _, err := w.ResolveTag("team/app", "gone"); !errors.Is(err, meta.ErrNotFound) {
		t.Errorf("a tag that was deleted: %v, want ErrNotFound", err)
	}
	w.answers("imagestreammappings", "team/app", 0)
	w.answers("imagestreamtags", "team/app", 0)
	w.has("team/app", "v", two, one)
	w.has("team/app", "gone")
}

// A slow watch shows our own push after the cluster has refused the next one.
func TestWhatWasRefusedOutlivesOurOwnOlderChange(t *testing.T) {
	w := newWorld(t)
	w.probe = time.Hour
	w.run()
	zero := w.push("team/app", "back", "zero")
	w.has("team/app", "back", zero)
	w.names("team/app", "back", zero)
	told := func() bool { o, err := w.Outbox(); return err == nil && o.Size == 0 }
	w.until("nothing waits", told)
	w.show(0)
	one := w.push("team/app", "v", "one")
	w.push("team/app", "gone", "one")
	w.has("team/app", "v", one)
	w.has("team/app", "gone", one)
	w.must(w.DeleteTag(t.Context(), "team/app", "back", ""))
	w.has("team/app", "back")
	w.until("nothing waits", told)

	w.answers("imagestreammappings", "team/app", http.StatusForbidden)
	w.answers("imagestreamtags", "team/app", http.StatusForbidden)
	two := w.push("team/app", "v", "two")
	w.must(w.DeleteTag(t.Context(), "team/app", "gone", ""))
	w.push("team/app", "back", "zero")
	w.until("all are set aside", func() bool { return len(w.refused()) == 3 })
	w.show(-1)
	w.tag("team/app", "last", one) // by another client
	w.names("team/app", "last", one)
	for range 50 {
		for tag, want := range map[meta.Tag]string{"v": two, "gone": "", "back": zero} {
			if is, _ := w.ResolveTag("team/app", tag); is.Digest.String() != want {
				t.Fatalf("tag %s names %q, want %q", tag, is.Digest, want)
			}
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // it speaks over a real connection
	}
}

// What the API server cannot do just now is no refusal, however often it says so.
func TestFailuresAreNoRefusals(t *testing.T) {
	w := newWorld(t)
	repos := map[string]int{
		"team/token": http.StatusUnauthorized, "team/conflict": http.StatusConflict, "team/busy": http.StatusTooManyRequests,
		"team/broken": http.StatusInternalServerError, "team/starts": http.StatusServiceUnavailable,
	}
	for repo, code := range repos {
		w.answers("imagestreammappings", repo, code)
	}
	w.run()
	var one string
	for repo := range repos {
		one = w.push(meta.RepoName(repo), "v", "one")
	}
	for repo := range repos {
		w.until(repo+" was tried three times", func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.refusal[repo] >= 3
		})
		w.answers("imagestreammappings", repo, 0)
	}
	for repo := range repos {
		w.has(repo, "v", one)
	}
}
