package centre_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var operations = []struct {
	do     func(*model, step)
	weight int
	always bool // each seed has it
}{
	{(*model).push, 1, true},
	{(*model).release, 3, true},
	{(*model).contact, 2, true},
	{(*model).badContact, 2, true},
	{(*model).regret, 2, false},
	{(*model).applyRollout, 2, false},
	{(*model).deleteRollout, 1, false},
	{(*model).pauseRollout, 2, false},
	{(*model).setWindow, 1, false},
	{(*model).pin, 3, false},
	{(*model).sign, 2, false},
	{(*model).withdraw, 3, false},
	{(*model).relabel, 2, false},
	{(*model).manage, 3, false},
	{(*model).setPlatforms, 1, false},
	{(*model).crashCentre, 1, false},
	{(*model).restoreCentre, 1, false},
	{(*model).pushAtSite, 2, false},
	{(*model).deleteAtSite, 2, false},
	{(*model).runPod, 1, false},
	{(*model).pauseSite, 1, false},
	{(*model).loseBlob, 2, false},
	{(*model).fillDisk, 2, false},
	{(*model).crashSite, 2, false},
	{(*model).restoreSite, 1, false},
	{(*model).skipHours, 1, false},
}

// pick returns one of the variants, and uses up that part of s.n.
func pick[T any](s *step, variants ...T) T {
	chosen := variants[s.n%len(variants)]
	s.n /= len(variants)
	return chosen
}

// recent picks one of the last items of a list, which must not be empty. Its age is 0 for the last one.
func recent[T any](s *step, all []T, ages ...int) (item T, age int) {
	age = min(pick(s, ages...), len(all)-1)
	return all[len(all)-1-age], age
}

func (m *model) push(s step) {
	r := releases[s.image]
	both := []meta.Tag{r.tag, "stable"}
	tags := pick(&s, both, both, both, both, both, both[:1], both[1:])
	m.logf("centre: push %s as %s", r, tags)
	m.Must(m.Centre.Push(r.repo, r.Image, tags...))
}

// pushNews pushes an image that is not the stable one. It returns the stable one, or 0.
func (m *model) pushNews(s step) (before int) {
	stable, _ := m.Centre.Meta.ResolveTag(releases[s.image].repo, "stable") // there may be none
	before = slices.IndexFunc(releases, func(r release) bool { return r.Digest == stable.Digest })
	if s.image == before {
		s.image = (s.image + 1) % 3
	}
	m.push(s)
	m.checkReady()
	return max(before, 0)
}

func (m *model) release(s step) {
	m.pushNews(s)
	contact := pick(&s, m.contact, m.contact, m.badContact)
	contact(s)
}

// regret sends a release, and takes it back before the site has reported on it.
func (m *model) regret(s step) {
	s.image = m.pushNews(s)
	m.badContact(s)
	if s.n%11 < 3 {
		m.changePin(api.RolloutPin{Name: s.rollout, Action: api.PinUndo})
	} else {
		m.push(s)
	}
}

func (m *model) sign(s step) {
	r := releases[s.image]
	subject := pick(&s, append([]ocitest.Image{r.Image}, r.Entries...)...)
	attachment, tag := subject.Signature(pick(&s, "first key", "second key"))
	tags := []meta.Tag{meta.Tag(tag)}
	if pick(&s, false, false, true) {
		attachment, tags = subject.Referrer("sbom"), nil
	}
	m.logf("centre: attach %.13s %.13s to %s", attachment.Digest, tags, r)
	m.Must(m.Centre.Push(r.repo, attachment, tags...))
}

func (m *model) applyRollout(s step) {
	doc := fmt.Sprintf(`{"images":[{"repository":%q,%s}],"sites":%s}`,
		pick(&s, "team/app", "team/app", "team/*"),
		pick(&s, `"tags":["stable"]`, `"tags":["stable"]`, `"newest":1`, `"newest":2`, `"newest":1,"order":"version"`,
			`"newest":1,"order":"pushed"`, `"tags":["1.*"]`),
		pick(&s, `{}`, `{}`, `{"matchExpressions":[{"key":"canary","operator":"DoesNotExist"}]}`))
	m.logf("centre: apply %s %s", s.rollout, doc)
	m.Centre.EditRollout(s.rollout, func(spec *resource.RolloutSpec) {
		*spec = resource.RolloutSpec{}
		m.Must(json.Unmarshal([]byte(doc), spec))
	})
}

func (m *model) deleteRollout(s step) {
	m.logf("centre: delete %s", s.rollout)
	m.result(nil, m.Centre.Meta.DeleteResource(m.T.Context(), resource.RolloutKind, "", s.rollout))
	if pick(&s, true, true, false) {
		m.applyRollout(s)
	}
}

func (m *model) pauseRollout(s step) {
	m.changeRollout(api.RolloutChange{Name: s.rollout, Pause: pick(&s, true, false, false)})
}

func (m *model) changeRollout(q api.RolloutChange) {
	m.logf("centre: change %+v", q)
	m.result(m.Centre.ChangeRollout(m.T.Context(), q))
}

func (m *model) setWindow(s step) {
	if name := s.rollout; m.rollout(name) != nil {
		windows := pick(&s, nil, []resource.RolloutWindow{{From: "12:00", To: "23:00"}})
		m.logf("centre: give %s the windows %v", name, windows)
		m.Centre.EditRollout(name, func(spec *resource.RolloutSpec) { spec.Windows = windows })
	}
}

func (m *model) pin(s step) {
	q := api.RolloutPin{Name: s.rollout}
	q.Action = pick(&s, api.PinSet, api.PinClear, api.PinUndo, api.PinUndo, api.PinPromote)
	if q.Action == api.PinPromote {
		q.From = pick(&s, rolloutNames...)
	}
	m.changePin(q)
}

func (m *model) changePin(q api.RolloutPin) {
	m.logf("centre: %s %s %s", q.Action, q.From, q.Name)
	m.result(m.Centre.PinRollout(m.T.Context(), q))
}

func (m *model) withdraw(s step) {
	r := releases[s.image]
	q := api.WithdrawRequest{Image: string(r.repo) + pick(&s, ":stable", ":"+string(r.tag), "@"+r.Digest.String())}
	q.Lift = pick(&s, false, true)
	m.logf("centre: withdraw %.22s, lift: %t", q.Image, q.Lift)
	m.result(m.Centre.Withdraw(m.T.Context(), q))
}

func (m *model) editSite(s step, what string, value any, change func(*resource.SiteObject)) {
	m.logf("centre: give %s the %s %v", s.site, what, value)
	m.Centre.EditSite(s.site, change)
}

func (m *model) relabel(s step) {
	labels := pick(&s, nil, map[string]string{"canary": "true"})
	m.editSite(s, "labels", labels, func(o *resource.SiteObject) { o.Labels = labels })
}

func (m *model) manage(s step) {
	managed := pick(&s, true, true, true, false)
	m.editSite(s, "field managed:", managed, func(o *resource.SiteObject) { o.Spec.Managed = managed })
}

func (m *model) setPlatforms(s step) {
	platforms := pick(&s, nil, []string{"linux/amd64"}, []string{"linux/arm64"})
	m.editSite(s, "platforms", platforms, func(o *resource.SiteObject) { o.Spec.Platforms = platforms })
}

func (m *model) crashCentre(s step) {
	m.join(m.site(s.site))
	m.push(s)
	commands := pick(&s, 0, 1, 2, 3)
	m.logf("centre: crash after %d commands", commands)
	m.Centre.CrashAfter(commands)
	m.contact(s)
	m.logf("centre: restart")
	m.Centre.Restart()
}

func (m *model) restoreCentre(s step) {
	backup, age := recent(&s, m.backups, 0, 1, 2, 4, 8)
	m.logf("centre: restore to %d steps ago", age)
	m.Centre.Restore(backup)
	if pick(&s, true, false) {
		m.contact(s)
	}
	if pick(&s, true, true, true, false) {
		m.changeRollout(api.RolloutChange{Restored: true})
	}
}

// byUser lets a user of a site change its images. Then the user owns what is new, and the tags that were pushed.
func (m *model) byUser(s *modelSite, change func() error, pushed ...sites.Name) {
	err := change()
	m.result(nil, err)
	s.takeSights()
	s.harmed = m.Now()
	if err != nil {
		pushed = nil
	}
	s.owners.changedByUser(s.now(), pushed)
}

func (m *model) pushAtSite(s step) {
	site, r := m.site(s.site), releases[s.image]
	tag := pick(&s, r.tag, "stable", "stable", "mine")
	m.logf("%s: push %s as %s", site.Name, r, tag)
	m.byUser(site, func() error { return site.Push(r.repo, r.Image, tag) }, sites.Name{Repository: r.repo, Tag: tag})
}

func (m *model) deleteAtSite(s step) {
	site, r := m.site(s.site), releases[s.image]
	switch pick(&s, "tag", "image", "undelete") {
	case "tag":
		m.deleteTag(site, sites.Name{Repository: r.repo, Tag: pick(&s, r.tag, "stable")})
	case "image":
		m.logf("%s: delete %s", site.Name, r)
		m.byUser(site, func() error { return site.Meta.DeleteManifest(m.T.Context(), r.repo, r.Digest, sitestest.User) })
	default:
		m.logf("%s: undelete %s", site.Name, r)
		_, err := site.Meta.UndeleteManifest(m.T.Context(), r.repo, r.Digest, sitestest.User)
		m.result(nil, err)
		site.harmed = m.Now()
	}
}

func (m *model) deleteTag(s *modelSite, n sites.Name) {
	m.logf("%s: delete the tag %s", s.Name, n)
	m.byUser(s, func() error { return s.Meta.DeleteTag(m.T.Context(), n.Repository, n.Tag, sitestest.User) })
}

func (m *model) runPod(s step) {
	site, r := m.site(s.site), releases[s.image]
	m.logf("%s: pods use only %s", site.Name, r)
	pods := new(sites.Set)
	pods.Add([]sites.Image{{Repository: r.repo, Digest: r.Digest}})
	site.Pods.Store(pods)
}

func (m *model) pauseSite(s step) {
	site, paused := m.site(s.site), pick(&s, true, false, false)
	m.logf("%s: paused: %t", site.Name, paused)
	m.setPaused(site, paused)
}

// setPaused also makes a connected site sync at once.
func (m *model) setPaused(s *modelSite, paused bool) {
	q := api.CentreChange{Action: api.CentreResume}
	if paused {
		q.Action = api.CentrePause
	}
	m.result(s.Agent.Change(m.T.Context(), q))
}

func (m *model) loseBlob(s step) {
	site, image := m.site(s.site), releases[s.image].Image
	if image.Entries != nil {
		image = pick(&s, image.Entries...)
	}
	// The last is the layer of its attachments.
	blob := pick(&s, image.Blobs[0].Content, image.Blobs[1].Content, []byte(image.Digest))
	m.logf("%s: lose the blob %.30q", site.Name, blob)
	site.Lose(digest.FromBytes(blob))
	site.harmed = m.Now()
}

func (m *model) fillDisk(s step) {
	site, free := m.site(s.site), pick[int64](&s, 0, 10, 30, 60, sitestest.Plenty)
	m.logf("%s: %d bytes are free", site.Name, free)
	site.SetFree(free)
	if pick(&s, true, true, false) {
		s.image = pick(&s, 2, 4, 4) // few seeds have these, so they need space
		m.release(s)
	}
}

func (m *model) crashSite(s step) {
	site, commands := m.site(s.site), pick(&s, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	m.join(site)
	m.pushNews(s)
	m.logf("%s: crash after %d commands", site.Name, commands)
	site.CrashAfter(commands)
	m.contact(s)
	m.logf("%s: restart", site.Name)
	site.Restart()
}

func (m *model) restoreSite(s step) {
	site := m.site(s.site)
	backup, age := recent(&s, site.backups, 0, 1, 2, 4, 8)
	m.logf("%s: restore to %d of its steps ago", site.Name, age)
	site.Restore(backup.Backup)
	site.owners = backup.owners.clone()
	site.harmed = m.Now()
	m.watch(site)
	site.Restart()
}

func (m *model) skipHours(s step) {
	site := m.site(s.site)
	m.logf("13 hours pass, and %s collects garbage", site.Name)
	m.pass(syncTakes) // no report is on its way
	m.Skip(13 * time.Hour)
	m.result(nil, site.Collect(m.T.Context(), meta.Collect{}))
}
