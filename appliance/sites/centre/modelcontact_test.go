package centre_test

import (
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/sitestest"
)

// join lets a site join at its first contact. Earlier backups are dropped, because they would lose its credentials.
func (m *model) join(s *modelSite) {
	if s.joined {
		return
	}
	m.logf("%s: join", s.Name)
	s.Messages.Store(2)
	s.Join(s.Name == "ship")
	m.pass(syncTakes)
	if s.Name == "ship" { // only its first report uses the token
		got, err := s.Agent.ReadDisk(m.T.Context(), api.CentreDiskRequest{})
		m.Must(err)
		s.noteReport(m.Now())
		m.result(m.Centre.Report(m.T.Context(), got.Report))
	}
	s.joined = true
	s.backups, m.backups = nil, nil
}

// syncTakes is enough for a connected site to download and report all. The steps of a seed together take less time
// than a site waits after a failure, so the jitter of that wait decides nothing.
const syncTakes = 500 * time.Millisecond

func (s *step) byDisk() bool {
	return s.site == "ship" || s.site == "plant" && pick(s, true, false)
}

// contact lets a site get its state and report back.
func (m *model) contact(s step) {
	site := m.site(s.site)
	m.join(site)
	if s.byDisk() {
		m.roundTrip(site)
	} else {
		m.sync(site, sitestest.Plenty, syncTakes)
	}
}

// badContact loses, repeats or reorders a disk, cuts a link, or lets the next step come in the middle of a sync.
func (m *model) badContact(s step) {
	site := m.site(s.site)
	m.join(site)
	if !s.byDisk() {
		if pick(&s, true, false) {
			m.sync(site, int64(s.n%20), syncTakes)
		} else {
			m.sync(site, sitestest.Plenty, time.Duration(s.n%60)*time.Millisecond)
		}
		return
	}
	fault := pick(&s, "lost disk", "lost report", "lost report", "old disk", "old report")
	if fault == "lost disk" || fault == "lost report" || site.disks == nil {
		m.writeDisk(site)
	}
	_, age := recent(&s, site.disks, 0, 1, 1, 2)
	switch fault {
	case "lost report":
		m.readDisk(site, 0)
	case "old disk":
		m.readDisk(site, age)
	case "old report":
		m.readReport(site, age)
	}
}

func (m *model) sync(s *modelSite, messages int64, d time.Duration) {
	m.logf("%s: sync for %v, or %d messages", s.Name, d, messages)
	s.Messages.Store(messages)
	m.setPaused(s, s.now().Paused)
	m.pass(d)
}

// roundTrip also checks that a new disk has all that its site lacks, as far as the centre can know that.
func (m *model) roundTrip(s *modelSite) {
	m.writeDisk(s)
	if omitted := m.readDisk(s, 0); len(omitted) > 0 && s.Name == "ship" && s.harmed.Before(s.known) {
		m.violate("the disk for %s omits %s:%s", s.Name, omitted[0].Repository, omitted[0].Tag)
	}
	m.readReport(s, 0)
}

func (m *model) writeDisk(s *modelSite) {
	d := carrier.Disk(m.Dir())
	s.disks = append(s.disks, d)
	written, err := m.Centre.Write(d, s.Name)
	m.logf("centre: write disk %d for %s, with %d images", len(s.disks), s.Name, written.Images)
	m.result(nil, err)
}

// readDisk returns the images that the site still lacks, unless the read has failed.
func (m *model) readDisk(s *modelSite, age int) []api.DiskImage {
	s.Messages.Store(0)
	m.pass(syncTakes / 10) // a download ends
	got, err := s.Read(s.disks[len(s.disks)-1-age])
	m.logf("%s: read disk %d: %s", s.Name, len(s.disks)-age, got.Status.State)
	m.result(nil, err)
	m.pass(time.Millisecond)
	if err != nil {
		return nil
	}
	return got.Missing
}

func (m *model) readReport(s *modelSite, age int) {
	got, err := m.Centre.Read(s.disks[len(s.disks)-1-age], s.Name)
	m.logf("centre: read the report on disk %d of %s: %s %s", len(s.disks)-age, s.Name, got.State, got.Ignored)
	s.known = got.Seen
	m.result(nil, err)
}
