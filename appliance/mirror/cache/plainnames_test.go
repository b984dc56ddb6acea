package cache_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// level110 is the level of release 1.10.
const level110 = 20

// addTag gives each repository the tag a.
func (w *world) addTag(repos ...meta.RepoName) {
	w.t.Helper()
	for _, repo := range repos {
		w.must(w.cache.ImportFrom(w.t.Context(), repo, "a", w.far.put("a", "a"), meta.Origin{Name: "up.test/org/app"}))
	}
}

// register starts a node with the program of a level.
func (w *world) register(name string, level uint16) meta.NodeID {
	w.t.Helper()
	id, err := w.meta.PutNode(w.t.Context(), meta.Node{Server: name + ".disk", Name: name, Level: level}, "")
	w.must(err)
	w.pass(time.Second)
	return id
}

func (w *world) upgradeFrom110() {
	w.register("a", level110)
	w.register("a", meta.Level)
}

func (w *world) setUpstreams(all ...resource.Upstream) {
	var set objects.Upstreams
	for _, u := range all {
		set = set.With(u.Name, u)
	}
	w.objects.now.Store(&objects.Effective{Upstreams: set})
}

// wantStandsIn checks the request of containerd, and that of podman.
func (w *world) wantStandsIn(want bool, host string, repo meta.RepoName, when string) {
	w.t.Helper()
	inPath := meta.RepoName(strings.Replace(host, ":", "-", 1)) + "/" + repo
	for _, places := range [][]meta.RepoName{w.cache.TagPlaces(host, repo), w.cache.TagPlaces("", inPath)} {
		if slices.Contains(places, repo) != want {
			w.t.Fatalf("%s: the tags of %s/%s are in %v", when, host, repo, places)
		}
	}
	if !slices.Contains(w.cache.Places(host, repo), repo) {
		w.t.Fatalf("%s: %s/%s is not found by digest", when, host, repo)
	}
}

// wantPlainNote checks that there is one note with all these texts. Without texts, there must be none.
func (w *world) wantPlainNote(when string, texts ...string) {
	w.t.Helper()
	w.pass(time.Second)
	notes := w.cache.PlainNameProblems()
	if len(notes) != min(1, len(texts)) {
		w.t.Fatalf("%s: %v", when, notes)
	}
	for _, text := range texts {
		if notes[0].Level != problem.Note || !strings.Contains(notes[0].Text, text) {
			w.t.Errorf("%s: %v lacks %q", when, notes[0], text)
		}
	}
}

func TestAnOldNamespaceStandsInUnlessTheVendorIsKnown(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.addTag(app, "org/app", "org/own")
		w.wantStandsIn(false, "vendor.test", "org/app", "in a new registry")

		w.upgradeFrom110()
		w.addTag("org/later", "new/app")
		w.wantStandsIn(true, "vendor.test", "org/app", "after the upgrade")
		w.wantStandsIn(true, "vendor.test", "org/later", "a new repository")
		w.wantStandsIn(false, "vendor.test", "new/app", "a new namespace")
		w.wantStandsIn(true, "up.test", "org/own", "the cache lacks it")
		w.wantStandsIn(false, "up.test", "org/app", "the cache has it")

		w.setUpstreams(resource.Upstream{Name: "docker.io", Registry: "docker.io"})
		w.wantStandsIn(false, "vendor.test", "org/app", "beside a cache of Docker Hub")
		w.setUpstreams(resource.Upstream{Name: "docker.io", Registry: "docker.io", Offline: true})
		w.wantStandsIn(true, "vendor.test", "org/app", "Docker Hub is offline")

		w.setUpstreams(resource.Upstream{Name: "plant", Registry: "plant.test:5000", PlainNames: new(true)},
			resource.Upstream{Name: "vendor.test", Registry: "vendor.test", PlainNames: new(false)})
		w.wantStandsIn(true, "plant.test:5000", "new/app", "with the setting")
		w.wantStandsIn(false, "vendor.test", "org/app", "against the setting")
	})
}

// The model: a namespace is old if it has existed while a node had release 1.10, since the last end of the old names.
func TestOldNamespacesFollowUpgradesAndRollbacks(t *testing.T) {
	for seed := range uint64(rounds.Of(5, 100)) {
		inWorld(t, resource.Upstream{}, func(w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			levels, old := map[string]uint16{"a": meta.Level}, map[meta.RepoName]bool{}
			mixed := func() bool { return slices.Contains(slices.Collect(maps.Values(levels)), level110) }
			w.register("a", meta.Level)

			for step := range 30 {
				node := string(rune('a' + random.IntN(3)))
				switch random.IntN(8) {
				case 0, 1:
					repo := meta.RepoName(fmt.Sprintf("team%d/app", step))
					w.addTag(repo)
					old[repo] = false
				case 2:
					levels[node] = level110
					w.register(node, level110)
				case 3, 4:
					levels[node] = meta.Level
					w.register(node, meta.Level)
				case 5:
					w.stop()
					w.start()
				case 6: // a node of 1.10 joins, and is removed
					id := w.register(fmt.Sprint("guest", step), level110)
					w.must(w.meta.SetNodeState(t.Context(), id, meta.NodeGone, ""))
					setAll(old, true)
				case 7:
					if err := w.cache.EndOldNames(t.Context()); errors.Is(err, meta.ErrLevel) != mixed() {
						t.Fatalf("seed %d, step %d: the end of the old names returns %v", seed, step, err)
					}
					setAll(old, false)
				}
				w.pass(time.Second)

				if mixed() {
					setAll(old, true)
				}
				for repo, want := range old {
					w.wantStandsIn(want, "vendor.test", repo, fmt.Sprintf("seed %d, step %d", seed, step))
				}
			}
		})
	}
}

func setAll(all map[meta.RepoName]bool, value bool) {
	for key := range all {
		all[key] = value
	}
}

func TestTheNoteNamesOnlyWhatClientsHaveGotByTheOldRule(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.addTag("rancher/pause", "rancher/dns", "team/own")
		w.upgradeFrom110()
		w.cache.TagsServed("own.test", "team/own", "team/own")
		w.cache.TagsServed("up.test", "team/own", "up/team/own")
		w.cache.TagsServed("$(reboot).test", "team/own", "team/own")
		w.wantPlainNote("without such a pull")

		w.cache.TagsServed("Vendor.test:5000", "rancher/pause", "rancher/pause")
		w.cache.TagsServed("", "up/rancher/dns", "rancher/dns")
		w.wantPlainNote("after two pulls", "as up/rancher/dns, vendor.test:5000/rancher/pause.",
			"skerry upstream create vendor.test:5000 --offline --plain-names", "skerry upstream edit up --plain-names",
			"skerry upstream end-old-names", "then fail")

		w.stop()
		w.start()
		w.objects.set(resource.Upstream{PlainNames: new(true)})
		w.wantPlainNote("after one is kept", "as vendor.test:5000/rancher/pause.")

		w.must(w.cache.EndOldNames(t.Context()))
		w.wantPlainNote("after the end")
		w.wantStandsIn(false, "vendor.test:5000", "rancher/pause", "after the end")
		w.wantStandsIn(true, "up.test", "rancher/dns", "kept")
	})
}

func TestADeniedTagGetsAdviceOnlyWithoutAnOnlineUpstream(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		w.addTag("rancher/pause")
		want := func(host string, repo meta.RepoName, tag meta.Tag, want string) {
			t.Helper()
			if got := w.cache.PlainTagAdvice(host, repo, tag); got != want {
				t.Errorf("%q %s:%s: %q, want %q", host, repo, tag, got, want)
			}
		}
		want("up.test", "rancher/pause", "a", "")
		want("vendor.test", "rancher/pause", "absent", "")
		want("", "vendor.test/rancher/pause", "absent", "")
		for _, host := range []string{"a.test; reboot", "-a.test", "a.test\n", "word", strings.Repeat("a", 300) + ".test"} {
			want(host, "rancher/pause", "a", "")
		}

		want("", "vendor.test/rancher/pause", "a", "If these machines cannot reach vendor.test, and these are its images, "+
			"run skerry upstream create vendor.test --offline --plain-names")
		w.objects.set(resource.Upstream{Offline: true})
		want("up.test", "rancher/pause", "a",
			"If these machines cannot reach up.test, and these are its images, run skerry upstream edit up --plain-names")
		for _, decided := range []bool{true, false} {
			w.objects.set(resource.Upstream{Offline: true, PlainNames: &decided})
			want("up.test", "rancher/pause", "a", "")
		}

		var denied []api.RequestedImage
		for n := range 1000 {
			denied = append(denied, api.RequestedImage{Name: fmt.Sprintf("host%d.test/rancher/pause:a", n), Advice: "run"})
		}
		if notes := w.cache.DeniedTagProblems(denied); len(notes) != 5 {
			t.Errorf("many hosts cause %d notes", len(notes))
		}
	})
}
