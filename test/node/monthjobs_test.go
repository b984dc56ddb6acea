package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/meta"
)

// monthJobs is the work of a month for a mirror, retention, a scheduled backup and a site.
type monthJobs struct {
	origin  ocitest.Origin
	release int           // the number of the last release and build
	image   ocitest.Image // of that release

	site     appliance.Config
	stopSite func()
}

// newBackupSetting returns the setting for scheduled backups into a new directory.
func (m *month) newBackupSetting() config.Backup {
	dir := filepath.Join(m.t.TempDir(), "backups")
	if err := backup.Init(m.t.Context(), dir, backup.Owner{}); err != nil {
		m.t.Fatal(err)
	}
	return config.Backup{Dir: dir}
}

// configureJobs lets the cluster mirror releases, keep two builds, and send the newest build to a site.
func (m *month) configureJobs() {
	n := m.client(0)
	m.addRelease()
	n.cacheOfOrigin(&m.jobs.origin, "mirror: [{repository: vendor}]")
	n.apply(retentionHead + "  - {repositories: [team/builds], keep: {mostRecentlyPushedCount: 2}}")
	n.apply("apiVersion: skerry.dev/v1\nkind: Site\nmetadata: {name: ship}\n")
	n.apply("apiVersion: skerry.dev/v1\nkind: Rollout\nmetadata: {name: builds}\n" +
		"spec: {sites: {}, images: [{repository: team/builds, newest: 1}]}")

	token, err := n.client().SiteToken(m.t.Context(), api.SiteTokenRequest{Site: "ship"})
	n.noError(err)
	m.jobs.site = appliance.Config{
		Data: m.t.TempDir(), Listen: "127.0.0.1:0", SiteJoinFile: filepath.Join(m.t.TempDir(), "join"),
	}
	n.noError(os.WriteFile(m.jobs.site.SiteJoinFile, []byte("https://"+m.cfgs[0].Listen+" "+token.Token), 0o600))
	m.switchOnSite()
}

func (m *month) switchOnSite() {
	_, m.jobs.stopSite = openAndRun(m.t, m.jobs.site)
}

// addRelease gives the vendor a new release, and the cluster a new build. The cluster must be settled.
func (m *month) addRelease() {
	m.jobs.release++
	tag := fmt.Sprint(m.jobs.release)
	m.jobs.image = m.jobs.origin.Add("vendor", tag, ocitest.NewImage("release "+tag))
	m.client(0).push("team/builds", tag, []byte("build "+tag))
}

// checkScheduledJobs checks that each job has caught up with the last release.
func (m *month) checkScheduledJobs() {
	n, last := m.client(0), fmt.Sprint(m.jobs.release)
	synctest.Sleep(time.Minute)

	mirrored, err := m.nodes[0].Parts().Meta.ResolveTag("far/vendor", meta.Tag(last))
	if err != nil || mirrored.Digest != m.jobs.image.Digest {
		m.t.Errorf("the mirror lacks the release %s: %v", last, err)
	}

	for build := 1; build <= m.jobs.release; build++ {
		want := http.StatusNotFound
		if build > m.jobs.release-2 {
			want = http.StatusOK
		}
		n.want(want, http.MethodGet, fmt.Sprint("/v2/team/builds/manifests/", build), "", nil)
	}

	local := socketClient(m.jobs.site.Data)
	site := &node{t: m.t, url: local.Base, over: local.HTTP}
	site.want(http.StatusOK, http.MethodGet, "/v2/team/builds/manifests/"+last, "", nil)

	s, err := n.client().Status(m.t.Context())
	n.noError(err)
	if b := s.Backup; b.Last == nil || time.Since(b.Last.Time) > 24*time.Hour || len(b.Problems) > 0 {
		m.t.Errorf("the backups are %+v, and the last one is %+v", b, b.Last)
	}
}
