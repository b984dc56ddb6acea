package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// randomDecisions returns tags of some repositories. A repository can come again.
func randomDecisions(seed uint64, n int) (all []RetainedTag) {
	random := rand.New(rand.NewPCG(seed, 0))
	var repo meta.RepoName
	for range n {
		if repo == "" || random.IntN(10) == 0 {
			repo = meta.RepoName(fmt.Sprint("app", random.IntN(5)))
		}
		image := fmt.Sprint(random.IntN(20))
		digests := []digest.Digest{digest.FromString(image), digest.SHA512.FromString(image), "", "sha256:AB", "x:abc"}
		all = append(all, RetainedTag{
			Repository: repo, Tag: meta.Tag(strings.Repeat("t", random.IntN(300))), Digest: digests[random.IntN(len(digests))],
			Delete: random.IntN(2) == 0, Rule: fmt.Sprint("rule/", random.IntN(3)), Reason: fmt.Sprint("<", random.IntN(300)),
			Denied: []string{"", "Blocked"}[random.IntN(2)],
		})
	}
	return all
}

func packAll(all []RetainedTag) *Decisions {
	packed := new(Decisions)
	for _, t := range all {
		packed.Add(t)
	}
	return packed
}

func TestDecisionsAndTheirCountAgreeWithASlice(t *testing.T) {
	for seed := range rounds.Of[uint64](5, 200) {
		all := randomDecisions(seed, 500)
		packed := packAll(all)
		if !slices.Equal(slices.Collect(packed.All), all) || packed.Len() != len(all) {
			t.Fatalf("seed %d: the decisions have changed", seed)
		}

		packed.sortByRepository()
		slices.SortStableFunc(all, func(a, b RetainedTag) int {
			return strings.Compare(string(a.Repository), string(b.Repository))
		})
		if !slices.Equal(slices.Collect(packed.All), all) {
			t.Fatalf("seed %d: the decisions are in another order", seed)
		}

		var count ImageCount
		images, kept := map[string]bool{}, map[string]bool{}
		for _, tag := range all {
			count.Add(tag)
			image := fmt.Sprint(tag.Repository, "@", tag.Digest)
			images[image] = true
			if !tag.Delete {
				kept[image] = true
			}
		}
		if count.all != len(images) || count.kept != len(kept) {
			t.Errorf("seed %d: %s Want %d and %d.", seed, count.Describe(), len(images), len(kept))
		}
	}
}

func TestAPackedReportIsTheSameJSONAndIsReadOnlyIfItIsComplete(t *testing.T) {
	all := randomDecisions(1, 3)
	want := RetentionReport{DryRun: true, Images: all, Untagged: all[:1], Deleted: 2, Warning: `"images":[`}
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var sent bytes.Buffer
	packed := &DecisionLists{Tags: *packAll(all), Untagged: *packAll(all[:1])}
	err = encodeResponse(&sent, RetentionReport{DryRun: true, packed: packed, Deleted: 2, Warning: want.Warning})
	if err != nil || sent.String() != string(text)+"\n" {
		t.Fatalf("the response is %s (%v), want %s", &sent, err, text)
	}

	for length := range len(text) + 1 {
		var got RetentionReport
		each := func(t RetainedTag) { got.Images = append(got.Images, t) }
		lists := map[string]func(RetainedTag){"images": each}
		err := decodeInParts(json.NewDecoder(bytes.NewReader(text[:length])), &got, lists)
		if length < len(text) && err == nil {
			t.Errorf("%s counts as complete", text[:length])
		}
		if length == len(text) && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("read %+v (%v), want %+v", got, err, want)
		}
	}
}
