package sitestest

import (
	"context"
	"errors"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/meta"
)

// Write writes a disk for some sites, as skerry site write does after it has read the reports.
func (c *Centre) Write(d carrier.Disk, names ...string) (carrier.Written, error) {
	content, err := c.Disk(c.w.T.Context(), api.SiteDiskRequest{Sites: names})
	if err != nil {
		return carrier.Written{}, err
	}
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return v2Handler{c.Registry}, nil },
	})
	c.w.Must(err)
	return d.Write(c.w.T.Context(), bundle.Creator{From: bundle.Registries{Client: client}}, content)
}

// Read reads the report of a site from a disk, as skerry site read does at the centre.
func (c *Centre) Read(d carrier.Disk, site string) (api.SiteReported, error) {
	signed, err := carrier.ReadSigned(d.Report(site))
	if err != nil {
		return api.SiteReported{}, err
	}
	return c.Report(c.w.T.Context(), signed)
}

// Read reads a disk and writes the report to it, as skerry site read does at a site.
func (s *Site) Read(d carrier.Disk) (api.CentreDisk, error) {
	ctx := s.w.T.Context()
	q, err := d.State(s.Name)
	if err != nil {
		return api.CentreDisk{}, err
	}
	got, err := s.Agent.ReadDisk(ctx, q)
	if err != nil {
		return got, err
	}
	failed := errors.New(got.Refused)
	if got.Refused == "" {
		q = api.CentreDiskRequest{}
		if failed = s.load(ctx, d, got.Missing); failed != nil {
			q.Failure = failed.Error()
		}
		if got, err = s.Agent.ReadDisk(ctx, q); err != nil {
			return got, err
		}
	}
	s.reports(s.w.Now())
	return got, errors.Join(failed, carrier.WriteSigned(d.Report(s.Name), got.Report))
}

func (s *Site) load(ctx context.Context, d carrier.Disk, missing []api.DiskImage) error {
	to := bundle.Target{
		HTTP: &http.Client{Transport: v2Handler{s.Registry}}, Base: "http://site.test",
		History: func(_ context.Context, repo, tag string) ([]meta.TagEvent, error) {
			history, err := s.Meta.History(meta.RepoName(repo), meta.Tag(tag))
			if meta.Absent(err) {
				return nil, &api.Failure{Code: http.StatusNotFound}
			}
			return history, err
		},
	}
	room := func(ctx context.Context, sizes map[digest.Digest]int64) (string, error) {
		got, err := s.Agent.ReadDisk(ctx, api.CentreDiskRequest{Blobs: sizes})
		return got.Full, err
	}
	_, err := d.Load(ctx, bundle.Loader{To: to}, room, missing)
	return err
}
