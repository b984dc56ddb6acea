package centre_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// serving is what a client could pull from a site at one time.
type serving struct {
	sight
	pulled map[sites.Ref]bool // an index counts without its entries
}

func (s *modelSite) serving() serving {
	now := serving{s.now(), map[sites.Ref]bool{}}
	for ref := range now.live {
		now.pulled[ref] = s.Pull(ref.Repository, ref.Digest, "no/platform") == nil
	}
	return now
}

func (s *modelSite) noteReport(seen time.Time) {
	now := s.serving()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reported[seen.UnixNano()] = now
}

func (s *modelSite) servedAt(seen time.Time) serving {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reported[seen.UnixNano()]
}

// A promise is what the centre shows and has, so what Ready must mean.
type promise struct {
	contents
	rollouts    []promised // sorted by name
	withdrawals []api.Withdrawal
	restored    bool
}

type promised struct {
	*resource.Rollout
	images []sites.Image
}

// rollout returns a Rollout object, or nil.
func (m *model) rollout(name string) *resource.Rollout {
	stored, err := m.Centre.Meta.Resource(resource.RolloutKind, "", name)
	if meta.Absent(err) {
		return nil
	}
	r, err := resource.ReadRollout(stored.Doc)
	m.Must(err)
	return r
}

func (m *model) promise() promise {
	all, err := m.Centre.Rollouts(m.T.Context(), "")
	m.Must(err)
	p := promise{contents: contentsOf(m.Centre.Registry), withdrawals: all.Withdrawals}
	p.restored = !m.Centre.Meta.EpochEnd().IsZero()
	for _, r := range all.Rollouts {
		one, err := m.Centre.Rollouts(m.T.Context(), r.Name)
		m.Must(err)
		var images []sites.Image
		for _, name := range one.Rollouts[0].Names {
			name, d, _ := strings.Cut(name, "@")
			repo, tag, _ := strings.Cut(name, ":")
			images = append(images, sites.Image{Repository: meta.RepoName(repo), Tag: meta.Tag(tag), Digest: digest.Digest(d)})
		}
		p.rollouts = append(p.rollouts, promised{m.rollout(r.Name), images})
	}
	return p
}

// checkReady checks each site that the table shows as Ready. It must have served its images when it reported. It must
// still serve them, unless a user or a fault has changed it since: no order of the centre may be unaccounted for.
func (m *model) checkReady() {
	rows, err := m.Centre.Sites(m.T.Context(), api.SitesQuery{State: api.StateReady})
	m.Must(err)
	if len(rows) == 0 {
		return
	}
	p := m.promise()
	for _, row := range rows {
		s, object := m.site(row.Name), m.siteObject(row.Name)
		if lack := p.lack(object, s.servedAt(row.Seen)); lack != "" {
			m.violate("%s is Ready, but lacked %s when it reported", s.Name, lack)
		}
		if row.Seen.Sub(s.harmed) < 2*time.Millisecond { // the report may have been on its way
			continue
		}
		if lack := p.lack(object, s.serving()); lack != "" {
			m.violate("%s is Ready, but has given up %s for a later state", s.Name, lack)
		}
	}
}

func (m *model) siteObject(name string) *resource.SiteObject {
	stored, err := m.Centre.Meta.Resource(resource.SiteKind, "", name)
	m.Must(err)
	o, err := resource.ReadSite(stored.Doc)
	m.Must(err)
	return o
}

// lack names a tag or a part of an image that a site does not serve, or returns "".
func (p promise) lack(site *resource.SiteObject, s serving) string {
	decided := map[sites.Name]bool{}
	for _, r := range p.rollouts {
		for _, i := range r.images {
			if !r.Selects(site.Labels) || p.exempts(i.Ref(), s) {
				continue
			}
			if !decided[i.Name()] && s.tags[i.Name()] != i.Digest {
				return fmt.Sprintf("the tag %s for %.13s", i, i.Digest)
			}
			decided[i.Name()] = true
			if part := p.lackedPart(i.Ref(), site.Spec.Platforms, s); part != "" {
				return fmt.Sprintf("%.13s of %s", part, i)
			}
		}
	}
	return ""
}

// exempts reports whether an image is withdrawn. A site also keeps the withdrawals that a restored centre has lost.
func (p promise) exempts(ref sites.Ref, s serving) bool {
	return withdraws(p.withdrawals, ref) || p.restored && withdraws(s.Withdrawals, ref)
}

// lackedPart returns a manifest, one of its attachments or one of its entries, if the site does not serve it.
func (p promise) lackedPart(ref sites.Ref, platforms []string, s serving) (part digest.Digest) {
	if !s.pulled[ref] {
		return ref.Digest
	}
	for other, held := range p.live {
		if other.Repository != ref.Repository {
			continue
		}
		signs := len(held.Tags) > 0 && held.Tags[0].AttachedTo() == ref.Digest
		if (signs || held.Subject == ref.Digest) && !s.pulled[other] ||
			signs && !slices.Contains(s.live[other].Tags, held.Tags[0]) {
			return other.Digest
		}
	}
	for _, entry := range entriesOf(ref) {
		if platforms == nil || slices.Contains(platforms, "linux/"+entry.Platform.Architecture) {
			part = cmp.Or(part, p.lackedPart(sites.Ref{Repository: ref.Repository, Digest: entry.Digest}, platforms, s))
		}
	}
	return part
}

func entriesOf(ref sites.Ref) []ocitest.Image {
	if at := slices.IndexFunc(releases, func(r release) bool { return r.ref() == ref }); at >= 0 {
		return releases[at].Entries
	}
	return nil
}

// workable reports whether each repository of a rollout has an image that a site may take.
func (p promise) workable(r promised, s serving) bool {
	has := map[meta.RepoName]bool{}
	for _, i := range r.images {
		has[i.Repository] = has[i.Repository] || !p.exempts(i.Ref(), s)
	}
	return len(has) > 0 && !slices.Contains(slices.Collect(maps.Values(has)), false)
}

// converge ends all faults. After at most two contacts, each site must serve its images and be Ready.
func (m *model) converge() {
	m.logf("all faults end")
	m.healCentre()
	p := m.promise()
	for _, s := range m.sites {
		if !s.joined {
			continue
		}
		m.healSite(s)
		problem := "no contact"
		for trip := 0; trip < 2 && problem != ""; trip++ {
			if s.Name == "ship" {
				m.roundTrip(s)
			} else {
				m.sync(s, sitestest.Plenty, syncTakes)
			}
			problem = m.unconverged(s, p)
		}
		if problem != "" {
			m.violate("%s has not converged: %s", s.Name, problem)
		}
	}
	m.checkReady()
}

// healCentre does what the status asks an operator to do. A pin stays unless it has a withdrawn image.
func (m *model) healCentre() {
	ctx := m.T.Context()
	_, _ = m.Centre.ChangeRollout(ctx, api.RolloutChange{Restored: true}) // fails unless the centre holds
	p := m.promise()
	for _, r := range p.rollouts {
		m.Centre.EditRollout(r.Name, func(spec *resource.RolloutSpec) {
			spec.Windows = nil
			spec.Paused = false
			if slices.ContainsFunc(r.images, func(i sites.Image) bool { return withdraws(p.withdrawals, i.Ref()) }) {
				spec.Revision = ""
			}
		})
		_, err := m.Centre.Rollouts(ctx, r.Name) // a resume accepts only what the status has shown
		m.Must(err)
		m.changeRollout(api.RolloutChange{Name: r.Name})
	}
}

func (m *model) healSite(s *modelSite) {
	s.SetFree(sitestest.Plenty)
	s.Pods.Store(nil)
	for _, repo := range repositories { // only this tag can conflict with a rollout
		if tag, err := s.Meta.ResolveTag(repo, "stable"); err == nil && !meta.ProvenanceOf(tag.Actor).ByRollout() {
			m.deleteTag(s, sites.Name{Repository: repo, Tag: tag.Tag})
		}
	}
	if s.now().Paused {
		m.setPaused(s, false)
	}
}

// unconverged returns why a site is not what the centre wants, or "".
func (m *model) unconverged(s *modelSite, p promise) string {
	row, err := m.Centre.Site(m.T.Context(), s.Name)
	m.Must(err)
	now, object := s.serving(), m.siteObject(s.Name)
	for _, r := range p.rollouts {
		if r.Selects(object.Labels) && !p.workable(r, now) {
			return "" // only a push helps
		}
	}
	if lack := p.lack(object, now); lack != "" || row.State != api.StateReady {
		return fmt.Sprintf("it is %s (%s), and lacks %s", row.State, row.Problem, cmp.Or(lack, "nothing"))
	}
	if s.harmed.IsZero() { // users may keep any image
		return p.surplus(now)
	}
	return ""
}

// surplus describes an image that a site must have removed, or returns "".
func (p promise) surplus(s serving) string {
	wanted := slices.Concat(slices.Collect(maps.Values(s.images))...)
	for _, r := range releases {
		switch {
		case !s.has(r.ref()):
		case withdraws(p.withdrawals, r.ref()):
			return "it still has the withdrawn image " + r.String()
		case s.DesiredState.Spec.Managed && len(s.Withdrawals) == 0 &&
			len(inRepository(wanted, r.repo)) > 0 && !s.wants(r.ref()):
			return "it is managed, but still has " + r.String()
		}
	}
	return ""
}
