package lines_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
)

// These tests have what the random mixes do not show: who waits for whom, and what a second run says.

// failAt lets some requests fail on a line with a rate.
func (v *voyage) failAt(kbit int, matches matcher, symptom string) {
	v.spoil(fault{kbit: kbit, limit: func(shore http.Handler) http.Handler { return failing(shore, matches, symptom) }})
}

func (v *voyage) importTag(tag string) (api.ImportReport, error) {
	q := api.ImportRequest{Source: source + ":" + tag}
	return v.ship.Upstream.Importer.Import(v.T.Context(), q, sitestest.User, nil)
}

func TestABadLayerDoesNotHoldTagsBackForALongDownload(t *testing.T) {
	for _, symptom := range []string{"502", "503", "closed"} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newVoyage(w, 3)
			v.images[2] = imageOf(noiseLayers("long", 1, 10*largeLayer)) // takes nine minutes
			work := v.importAll()
			v.failAt(64, urlHas(v.images[0].Blobs[1].Digest.Encoded()), symptom)

			var running sync.WaitGroup
			defer running.Wait()
			running.Go(func() { _ = work() }) // fails for the first image
			if v.Pass(4 * time.Minute); v.arrived() != 1 {
				t.Errorf("%s: %d images have their tags, want the second one", symptom, v.arrived())
			}
		})
	}
}

// Both get 503 while another job downloads for six minutes.
func TestAFullRegistryIsToldFromABadLayer(t *testing.T) {
	for _, full := range []bool{true, false} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newVoyage(w, 2)
			v.launch(cached)
			v.failAt(64, urlHas(repo+"/blobs/"), "503")
			if full {
				v.spoil(fault{kbit: 64, limit: downloadLimit})
			}
			defer v.beginOthers("job")()
			v.Pass(30 * time.Second)

			began := time.Now()
			_, err := v.importTag("0")
			if took := time.Since(began); (err == nil) != full || (took > 4*time.Minute) != full {
				t.Errorf("full: %t; %v after %v", full, err, took)
			}
		})
	}
}

func TestAPullThatJoinsAJobOutlastsAShortFailure(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		v := newVoyage(w, 2)
		v.launch(cached)
		layer := v.images[0].Blobs[1].Digest
		v.failAt(2000, during(time.Second, 0, urlHas(layer.Encoded())), "late")

		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() { _, _ = v.importTag("0") }) // only its transfer counts
		v.Pass(20 * time.Second)
		if status := v.askShip(w.T.Context(), http.MethodGet, cached+"/blobs/"+layer.String()); status != http.StatusOK {
			t.Errorf("the pull gets %d", status)
		}
	})
}

func TestADeadMirrorIsAGapOnlyForANewImageWithoutASignature(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		v := newTrial(w, mix{way: "import", list: "short", damage: "mirror-dead"})
		attach := func(i ocitest.Image, tag string) { i.Push(t, v.shoreClient(), repo, tag) }
		attach(v.images[0].Signature("vendor"))
		attach(v.images[1].SignatureBundle("vendor"), "bundle")
		attach(v.images[2].Referrer("sbom"), "sbom")
		_, tag := v.images[4].Signature("")
		attach(ocitest.Cosign([]byte("vendor"), "AAAA"), tag)
		_, err := v.importTag("4")
		v.Must(err)

		v.failAt(0, v.damaged, "503")
		for _, step := range []struct {
			tag  string
			gaps int
		}{{"0", 0}, {"1", 0}, {"2", 1}, {"3", 1}, {"3", 0}, {"4", 0}} {
			r, err := v.importTag(step.tag)
			v.Must(err)
			named := strings.Count(fmt.Sprint(r.Lacking, r.Notes), mirrorHost) == 1
			if len(r.Images) != 1 || len(r.Lacking) != step.gaps || !named {
				t.Errorf("%+v: %+v", step, r)
			}
		}

		if now, _ := v.ship.Meta.ResolveTag(cached, meta.Tag(tag)); now.Digest != v.signatures[4].Digest {
			t.Error("the signature of the origin has replaced that of the mirror")
		}
	})
}

func TestAFailingOriginHardlyDelaysItsMirror(t *testing.T) {
	for _, retryAfter := range []string{"", "1", "60", "600", "21600"} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newTrial(w, mix{way: "import", list: "short", damage: "origin-dead"})
			v.spoil(fault{limit: func(shore http.Handler) http.Handler {
				return demanding(shore, urlHas(sitestest.UpstreamHost+"/v2/team"), retryAfter)
			}})

			began := time.Now()
			r, err := v.importTag("0")
			if took := time.Since(began); err != nil || len(r.Notes) != 1 || took > 3*time.Minute {
				t.Errorf("Retry-After %q: %v after %v, notes %q", retryAfter, err, took, r.Notes)
			}
		})
	}
}

func TestAnUnreachableOriginBehindAMirrorIsNotReported(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		v := newTrial(w, mix{way: "import", list: "short", damage: "origin-dead"})
		v.failAt(0, v.damaged, "closed")
		if r, err := v.importTag("0"); err != nil || len(r.Notes)+len(r.Lacking) > 0 {
			t.Errorf("%v, %+v", err, r)
		}
	})
}

// Nothing succeeds between the damaged images, because the others are here already.
func TestManyOldDamagedImagesDoNotHideANewOne(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		v := newVoyage(w, 150)
		var damaged []ocitest.Image
		for n := 0; n < len(v.images); n += 2 {
			damaged = append(damaged, v.images[n])
		}
		work := v.importAll()
		v.failAt(0, urlHas(blobNames(damaged)...), "500")
		_ = work() // fails for the damaged images

		ocitest.NewImage("new", []byte("layer")).Push(t, v.shoreClient(), repo, "new")
		_ = work()
		if _, err := v.ship.Meta.ResolveTag(cached, "new"); err != nil {
			t.Error(err)
		}
	})
}

func TestABadLayerBehindADeadMirrorCostsOnlyItsImage(t *testing.T) {
	for _, symptom := range []string{"502", "404"} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newTrial(w, mix{way: "import", list: "short", damage: "mirror-dead"})
			v.spoil(fault{limit: func(shore http.Handler) http.Handler {
				return failing(failing(shore, urlHas(blobNames(v.images[:1])...), symptom), v.damaged, "closed")
			}})
			if err := v.work(); v.arrived() != imageCount-1 || !strings.Contains(fmt.Sprint(err), "returned "+symptom) {
				t.Errorf("%s: %d images: %.500v", symptom, v.arrived(), err)
			}
		})
	}
}

func TestAnImportRightAfterTheRepairBringsTheSignatures(t *testing.T) {
	for _, part := range []string{mirrorHost, mirrorRepo + "/blobs/"} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newTrial(w, mix{way: "import", list: "short", damage: "mirror-dead"})
			v.failAt(0, urlHas(part), "503")
			if err := v.work(); err == nil || v.arrived() != imageCount {
				t.Errorf("%s: %d images: %.300v", part, v.arrived(), err)
			}

			v.spoil(fault{})
			if err := v.work(); err != nil || v.missingSignatures() > 0 {
				t.Errorf("%s: %d signatures are missing: %.300v", part, v.missingSignatures(), err)
			}
		})
	}
}

func TestADeadMirrorCausesNoEarlyRuns(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		v := newTrial(w, mix{way: "mirror", list: "short", damage: "mirror-dead"})
		v.failAt(0, v.damaged, "closed")
		v.Must(v.work())

		before := v.wire.carried.Load()
		v.Pass(50 * time.Minute)
		if carried := v.wire.carried.Load() - before; carried > 10_000 {
			t.Errorf("%d bytes have crossed the line", carried)
		}
	})
}

func TestALongRowOfDamagedImagesIsToldFromDeadStorage(t *testing.T) {
	for _, whole := range []int{0, 5} {
		sitestest.Run(t, func(w *sitestest.World) {
			v := newVoyage(w, 100) // the list ends with the tags 95 to 99
			work := v.importAll()
			v.failAt(0, urlHas(blobNames(v.images[:100-whole])...), "502")

			err := work()
			if skipped := strings.Contains(fmt.Sprint(err), "skipped"); v.arrived() != whole || skipped != (whole == 0) {
				t.Errorf("%d of %d whole images: %.300v", v.arrived(), whole, err)
			}
		})
	}
}
