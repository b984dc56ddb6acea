//go:build sites && upgrades

package sites_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// A variantFleet is a fleet of release 1.10.0, whose sites have the platforms arm/v7 and amd64/v3.
type variantFleet struct {
	fleet
	blobs *atomic.Int64 // how many the ship has requested
}

func newVariantFleet(t *testing.T) variantFleet {
	t.Helper()
	o := skerry.Options{Binary: filepath.Join(skerry.ModuleRoot(t), "bin", "upgrade", "1.10.0")} // from make upgrades
	c := start(t, o)
	f := variantFleet{fleet{c, start(t, o), start(t, o), t.TempDir()}, new(atomic.Int64)}
	f.mine.name = "mine"

	l := line.New(t, nil, c.Client().Transport, c.URL)
	l.Is(func(w http.ResponseWriter, r *http.Request, centre http.Handler) {
		if line.Blob(r) {
			f.blobs.Add(1)
		}
		centre.ServeHTTP(w, r)
	})

	const arm, amd64 = "--platform=linux/arm/v7", "--platform=linux/amd64/v3"
	f.ship.Must("site", "join", "http://"+l.Addr, c.token("add", "ship", "--every", "1s", arm, amd64))
	f.mine.Must("site", "join", "--disk", c.token("add", "mine", "--disk", arm, amd64))
	return f
}

// release pushes a version of three tags. Each architecture has one large layer in all versions.
func (f variantFleet) release(version string) {
	for tag, architectures := range map[string]string{
		"plain": "amd64/v3 amd64 arm", "lower": "amd64/v3 arm/v6 arm64", "both": "arm/v6 arm/v7",
	} {
		var entries []ocitest.Image
		for arch := range strings.FieldsSeq(architectures) {
			base := []byte(tag + arch + strings.Repeat(".", 1<<20))
			entries = append(entries, ocitest.NewImage(version+tag+arch, base).On(arch))
		}
		ocitest.Index(entries...).Push(f.centre.t, f.centre.Target(), "team/app", tag)
	}
}

// follows carries a disk with so many images, and checks that both sites are ready with the tags of the centre.
func (f variantFleet) follows(images int) {
	c := f.centre
	c.t.Helper()
	c.carry(f.disk, images, f.mine)
	for name, s := range map[string]*registry{"ship": f.ship, "mine": f.mine} {
		for _, tag := range []string{"team/app:plain", "team/app:lower", "team/app:both"} {
			s.Await(name+" has "+tag, func() error {
				if got, want := s.digest(tag), c.digest(tag); got != want {
					return fmt.Errorf("it has %s, want %s", got, want)
				}
				return nil
			})
		}
		c.await(name, "Ready", "")
	}
}

// stores checks the platforms that both sites have of a tag, without contacting the centre.
func (f variantFleet) stores(tag, want string) {
	f.centre.t.Helper()
	for _, s := range []*registry{f.ship, f.mine} {
		s.Await("the platforms of "+tag, func() error {
			var image struct {
				Platforms []struct {
					Platform string
					Missing  bool
				}
			}
			s.json(&image, "show", "team/app:"+tag)

			var got []string
			for _, p := range image.Platforms {
				if !p.Missing {
					got = append(got, strings.TrimPrefix(p.Platform, "linux/"))
				}
			}
			if strings.Join(got, " ") != want {
				return fmt.Errorf("they are %q, want %s", got, want)
			}
			return nil
		})
	}
}

// upgrade checks that an upgrade alone transfers nothing, and deletes nothing.
func (f variantFleet) upgrade(all ...*registry) {
	f.centre.t.Helper()
	before := f.blobs.Load()
	upgrade(all...)
	f.follows(0)
	f.follows(0)
	f.stores("both", "arm/v7")
	if n := f.blobs.Load() - before; n > 0 {
		f.centre.t.Errorf("the ship has requested %d blobs after an upgrade", n)
	}
}

func TestSitesWithVariantsUpgradeInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"centre", "sites"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()
			f := newVariantFleet(t)
			order := [][]*registry{{f.centre}, {f.ship, f.mine}}
			if first == "sites" {
				order[0], order[1] = order[1], order[0]
			}
			f.release("old")
			f.centre.Must("rollout", "create", "base", "team/app")
			f.follows(3)

			f.upgrade(order[0]...)
			f.stores("plain", "amd64/v3")
			f.release("mixed")
			f.follows(3)

			f.upgrade(order[1]...)
			f.centre.await("mine", "Ready", "add it to spec.platforms")
			f.release("new")
			f.follows(3)
			f.stores("plain", "amd64/v3 amd64 arm")
			f.stores("lower", "amd64/v3 arm/v6")
			f.stores("both", "arm/v7")
		})
	}
}

func TestSitesGetMissingVariantsThatTheyName(t *testing.T) {
	t.Parallel()
	f := newVariantFleet(t)
	c := f.centre
	f.release("old")
	c.Must("rollout", "create", "base", "team/app")
	f.follows(3)
	f.upgrade(c, f.ship, f.mine)

	for _, name := range []string{"ship", "mine"} {
		c.Must("patch", "site", name, "-p", `{"spec":{"platforms":["linux/arm","linux/amd64"]}}`)
	}
	c.Must("site", "write", "--all", f.disk, "mine")
	f.mine.Must("site", "read", f.disk)
	f.stores("plain", "amd64/v3 amd64 arm")
	f.stores("lower", "amd64/v3 arm/v6")
}

func TestAnOldSiteKeepsItsImageIfTheNextHasOnlyLowerVariants(t *testing.T) {
	t.Parallel()
	f := newVariantFleet(t)
	c := f.centre
	f.release("old")
	c.Must("rollout", "create", "base", "team/app")
	f.follows(3)
	working := c.digest("team/app:both")

	upgrade(c)
	ocitest.NewIndexFor("next", "arm/v6 arm64", []byte("layer")).Push(t, c.Target(), "team/app", "both")
	c.write(f.disk, 1, "mine")
	f.mine.says(1, "none of the images that it lists is there", "site", "read", f.disk)
	c.await("ship", "Failed", "not for linux/arm/v7")
	for _, s := range []*registry{f.ship, f.mine} {
		if got := s.digest("team/app:both"); got != working {
			t.Errorf("the tag has moved to %s", got)
		}
	}

	upgrade(f.ship, f.mine)
	f.follows(1)
	f.stores("both", "arm/v6")
}
