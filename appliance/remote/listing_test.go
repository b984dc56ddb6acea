package remote_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/test/rounds"
)

// A pager is the way in which a registry cuts its lists.
type pager struct {
	names int
	most  int // the largest page; 0 means no limit
	links bool
	last  string // obeyed, repeated, ignored or rejected
	whole bool   // it ignores all parameters
}

func (p pager) all() []string {
	names := []string{}
	for i := range p.names {
		names = append(names, fmt.Sprintf("n%04d", i))
	}
	return names
}

func (p pager) respond(r *http.Request) answer {
	if !strings.HasSuffix(r.URL.Path, "/list") && !strings.HasSuffix(r.URL.Path, remote.CatalogName) {
		return nil
	}
	names, last := p.all(), r.FormValue("last")
	n, _ := strconv.Atoi(r.FormValue("n"))
	if p.most > 0 && (n == 0 || n > p.most) {
		n = p.most
	}
	switch {
	case p.whole:
		n = 0
	case last != "" && p.last == "rejected":
		return says(http.StatusBadRequest, "")
	case p.last != "ignored":
		names = slices.DeleteFunc(names, func(name string) bool { return name < last || name == last && p.last == "obeyed" })
	}
	link := ""
	if n > 0 && len(names) > n {
		if names = names[:n]; p.links {
			link = fmt.Sprintf(`<?n=%d&last=%s>; rel="next"`, n, names[n-1])
		}
	}
	text, _ := json.Marshal(map[string]any{"tags": names, "repositories": names})
	return says(http.StatusOK, string(text), "Link", link)
}

func TestAListIsCompleteOrSaysThatItIsNot(t *testing.T) {
	for seed := range rounds.Of(uint64(100), 3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(of ...int) int { return of[random.IntN(len(of))] }
		p := pager{
			names: pick(0, 7, 20, 37, 100, 101, 250, 1000, 1003, 2000), most: pick(0, 0, 50, 100, 1000),
			links: pick(0, 0, 1) == 1,
			last:  []string{"obeyed", "repeated", "ignored", "rejected"}[random.IntN(4)], whole: random.IntN(6) == 0,
		}
		// Otherwise no client can read the end of the list, or know that it has.
		possible := p.whole || p.last == "obeyed" || p.last == "repeated" ||
			p.names%50 != 0 && (p.most == 0 && !p.links || p.names < min(p.most, 1000))
		withFake(t, fmt.Sprintf("%d%+v", seed, p), &fake{first: p.respond},
			func(t *testing.T, c *remote.Client, r remote.Repository) {
				check := func(what string, got []string, err error) {
					complete := slices.Equal(got, p.all())
					if err == nil && !complete || err != nil && possible || remote.Absent(err) ||
						errors.Is(err, remote.ErrTruncated) && len(got) == 0 {
						t.Errorf("%s: %d names, %v", what, len(got), err)
					}
				}
				tags, err := c.Tags(t.Context(), r)
				check("tags", tags, err)
				if tags, more, err := c.TagPage(t.Context(), r); !more {
					check("first page", tags, err)
				}
				r.Name = "r.test/" + remote.CatalogName
				names, err := c.Catalog(t.Context(), r)
				check("catalog", names, err)
			})
	}
}

func TestARejectedPageSizeIsLeftOut(t *testing.T) {
	f := inTurn(says(http.StatusBadRequest, ""), says(http.StatusOK, bothLists))
	withFake(t, "400", f, func(t *testing.T, c *remote.Client, r remote.Repository) {
		if tags, err := c.Tags(t.Context(), r); len(tags) != 1 || err != nil {
			t.Errorf("got %q (%v)", tags, err)
		}
	})
}
