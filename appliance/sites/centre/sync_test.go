package centre_test

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
)

func TestARollbackDoesNotReviveAReportThatALaterStateHasOvertaken(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		good, bad := releases[0], releases[1]
		shop := w.NewSite("shop", nil)
		shop.Join(false)
		w.Must(w.Centre.Push(bad.repo, bad.Image, bad.tag)) // so the site can move the tag without a download
		w.Centre.EditRollout("all", func(spec *resource.RolloutSpec) {
			spec.Images = []resource.RolloutImages{{Repository: string(good.repo)}}
		})
		for n, c := range []struct {
			stable   release
			messages int64
			want     string
		}{
			{good, sitestest.Plenty, api.StateReady},
			{bad, 4, api.StateWaiting}, // the state and its revision arrive, and the next report is lost
			{good, 0, api.StateWaiting},
			{good, sitestest.Plenty, api.StateReady},
		} {
			w.Must(w.Centre.Push(c.stable.repo, c.stable.Image, "stable"))
			w.Pass(time.Second)
			shop.Messages.Store(c.messages)
			shop.Restart()
			w.Pass(time.Second)
			if row, err := w.Centre.Site(w.T.Context(), "shop"); err != nil || row.State != c.want {
				w.T.Errorf("step %d: the site is %s (%v), want %s", n, row.State, err, c.want)
			}
		}
	})
}

func TestARepeatedDiskOutdatesAReportThatCameOverTheLink(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		plant := w.NewSite("plant", nil)
		plant.Join(false)
		w.Centre.EditRollout("all", func(spec *resource.RolloutSpec) {
			spec.Images = []resource.RolloutImages{{Repository: "app"}}
		})
		for _, want := range []string{api.StateReady, api.StateWaiting} {
			w.Must(w.Centre.Push("app", releases[1].Image, "stable"))
			_, err := w.Centre.Write(carrier.Disk(w.Dir()), "plant")
			w.Must(err)
			w.Must(w.Centre.Push("app", releases[0].Image, "stable"))
			w.Pass(time.Second)
			plant.Restart()
			w.Pass(time.Second)
			if row, err := w.Centre.Site(w.T.Context(), "plant"); err != nil || row.State != want {
				w.T.Errorf("the site is %s (%v), want %s", row.State, err, want)
			}
			plant.Messages.Store(0)
		}
	})
}

func TestARollbackAfterACrashDoesNotReviveAnEarlierReport(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		shop := w.NewSite("shop", nil)
		shop.Join(false)
		w.Centre.EditRollout("all", func(spec *resource.RolloutSpec) {
			spec.Images = []resource.RolloutImages{{Repository: "app"}}
		})
		publish := func(r release, messages int64) {
			w.Must(w.Centre.Push("app", r.Image, "stable"))
			w.Pass(time.Second)
			shop.Messages.Store(messages)
			shop.Restart()
			w.Pass(time.Second)
		}
		want := func(when, state string) {
			if row, err := w.Centre.Site(w.T.Context(), "shop"); err != nil || row.State != state {
				w.T.Errorf("%s: the site is %s (%v), want %s", when, row.State, err, state)
			}
		}
		good, bad := releases[0], releases[1]
		w.Must(w.Centre.Push("app", bad.Image, bad.tag)) // so the site can move the tag without a download
		publish(good, sitestest.Plenty)
		w.Pass(5 * time.Second) // the report is saved
		want("before the crash", api.StateReady)
		disk, err := shop.Agent.ReadDisk(w.T.Context(), api.CentreDiskRequest{})
		w.Must(err)
		publish(bad, 4) // the state and its revision arrive, and the next report is lost
		w.Centre.Restart()
		publish(good, 0)
		want("after the rollback", api.StateWaiting)
		_, err = w.Centre.Report(w.T.Context(), disk.Report)
		w.Must(err)
		want("after an old report on a disk", api.StateWaiting)
		publish(good, sitestest.Plenty)
		want("after a new report", api.StateReady)
	})
}
