package health_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/api/problem"
)

func TestAReviewThatIsNotCleanIsANote(t *testing.T) {
	one := api.PolicyTags{Count: 1, Names: []string{"a:1"}}
	many := api.PolicyTags{Count: 250, Names: slices.Repeat(one.Names, 100)}
	for _, c := range []struct {
		review *api.PolicyReview
		reason problem.Reason
		text   string
	}{
		{nil, problem.StoredImagesUnchecked, "not checked them yet"},
		{&api.PolicyReview{Unknown: one}, problem.StoredImagesUnchecked, "a:1"},
		{&api.PolicyReview{Rejected: many}, problem.StoredImagesFailPolicy, "a:1 and 240 more"},
	} {
		s := well()
		s.Policy.Review = c.review
		all := health.OfFields(s, time.Now())
		if len(all) != 1 || all[0].Reason != c.reason || all[0].Level != problem.Note ||
			!strings.Contains(all[0].Text, c.text) {
			t.Errorf("the problems are %+v, want the note %s with %q", all, c.reason, c.text)
		}
	}
}
