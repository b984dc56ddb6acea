package centre_test

import (
	"maps"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// owners says who may remove what at a site. The model concludes it from the steps, and never from recorded actors.
type owners struct {
	before sight // the last one that was judged

	localTags   map[sites.Name]bool // true if the tag is older than the receipt of managed
	localImages map[sites.Ref]bool
	userDeleted map[sites.Ref]bool
	named       map[naming]bool
}

// A naming records that an image was in a revision of a rollout.
type naming struct {
	rollout string // its ID
	image   sites.Ref
	tag     meta.Tag // "" for any
}

func (o owners) clone() owners {
	return owners{o.before, copyOf(o.localTags), copyOf(o.localImages), copyOf(o.userDeleted), copyOf(o.named)}
}

// copyOf never returns nil.
func copyOf[K comparable](m map[K]bool) map[K]bool { return maps.Collect(maps.All(m)) }

func (o *owners) changedByUser(now sight, pushed []sites.Name) {
	for _, name := range pushed {
		o.localTags[name] = !now.DesiredState.Spec.Managed
	}
	maps.DeleteFunc(o.localTags, func(name sites.Name, _ bool) bool { return now.tags[name] == "" })
	for ref := range now.live {
		if !o.before.has(ref) {
			o.localImages[ref] = true
		}
	}
	for ref := range o.before.live {
		if !now.has(ref) {
			delete(o.localImages, ref)
			o.userDeleted[ref] = true
		}
	}
	o.learn(now)
}

func (c contents) has(ref sites.Ref) bool { return c.live[ref].Digest != "" }

// learn notes the images of the rollouts, and gives them the tags and images that a managed site may adopt.
func (o *owners) learn(now sight) {
	o.before = now
	maps.DeleteFunc(o.userDeleted, func(ref sites.Ref, _ bool) bool { return now.has(ref) })
	for name := range o.localTags {
		o.localTags[name] = o.localTags[name] || !now.DesiredState.Spec.Managed
	}
	for id, images := range now.images {
		for _, i := range images {
			o.named[naming{id, i.Ref(), i.Tag}] = true
			o.named[naming{id, i.Ref(), ""}] = true
		}
	}
	for name, older := range o.localTags {
		ref := sites.Ref{Repository: name.Repository, Digest: now.tags[name]}
		named := slices.ContainsFunc(now.DesiredState.Rollouts, func(r sites.Rollout) bool {
			return o.named[naming{r.ID, ref, name.Tag}]
		})
		if now.DesiredState.Spec.Managed && older && named {
			delete(o.localTags, name)
			delete(o.localImages, ref)
		}
	}
}

// checkRemovals judges what one command of a site has removed.
func (m *model) checkRemovals(s *modelSite, now sight) {
	o := &s.owners
	for name, was := range o.before.tags {
		if now.tags[name] == was {
			continue
		}
		if why := o.tagMustStay(name, now); why != "" {
			m.violate("%s has changed the tag %s, although "+why, s.Name, name)
		}
	}
	for ref := range o.before.live {
		if now.has(ref) {
			continue
		}
		if why := o.manifestMustStay(ref, now); why != "" {
			m.violate("%s has removed %.13s, although "+why, s.Name, ref)
		}
	}
	for ref, held := range o.before.deleted {
		early := !now.has(ref) && !now.deleted[ref].Deleted && now.at.Sub(held.DeletedAt) < 24*time.Hour
		if early && (!now.DesiredState.Spec.Managed || o.userDeleted[ref]) {
			m.violate("%s has ended the grace period of %.13s", s.Name, ref)
		}
	}
	o.learn(now)
}

// tagMustStay returns why a tag must not have moved or gone, or "".
func (o *owners) tagMustStay(name sites.Name, now sight) string {
	switch _, local := o.localTags[name]; {
	case local:
		return "it is local"
	case now.Paused:
		return "the site is paused"
	case now.tags[name] != "" || name.Tag.AttachedTo() != "":
		return ""
	}
	return o.lacksRule(sites.Ref{Repository: name.Repository, Digest: o.before.tags[name]}, now)
}

// manifestMustStay returns why a manifest must not have gone, or "".
func (o *owners) manifestMustStay(ref sites.Ref, now sight) string {
	switch isImage := slices.ContainsFunc(releases, func(r release) bool { return r.ref() == ref }); {
	case now.Paused:
		return "the site is paused"
	case now.wants(ref):
		return "a rollout wants it"
	case !isImage: // entries and attachments go with their image
		return ""
	case o.localImages[ref]:
		return "a user has pushed it"
	case now.pods != nil && now.pods.Manifest(ref.Repository, ref.Digest):
		return "pods use it"
	}
	return o.lacksRule(ref, now)
}

// wants reports whether a manifest is a part of an image that the site must have.
func (s sight) wants(ref sites.Ref) bool {
	for _, images := range s.images {
		for _, i := range images {
			var parts sites.Set
			parts.Add([]sites.Image{i})
			is := parts.Manifest(ref.Repository, ref.Digest) || slices.Contains(s.live[i.Ref()].Children, ref.Digest)
			if is && !withdraws(s.Withdrawals, i.Ref()) {
				return true
			}
		}
	}
	return false
}

// lacksRule returns why no rule removes an image that a rollout has brought, or "".
func (o *owners) lacksRule(ref sites.Ref, now sight) string {
	if withdraws(now.Withdrawals, ref) {
		return ""
	}
	if now.DesiredState.Hold {
		return "the centre holds"
	}
	var replaced, named, paused, working bool
	for _, r := range now.DesiredState.Rollouts {
		replaced = replaced || !r.Paused && o.named[naming{r.ID, ref, ""}]
		for _, i := range inRepository(now.images[r.ID], ref.Repository) {
			named = true
			paused = paused || r.Paused
			working = working || !withdraws(now.Withdrawals, i.Ref())
		}
	}
	switch {
	case named && !working:
		return "all images that replace it are withdrawn"
	case replaced:
		return ""
	case !now.DesiredState.Spec.Managed:
		return "no active rollout has had it, and the site is not managed"
	case !named || paused:
		return "no active rollout replaces it"
	}
	return ""
}

func inRepository(images []sites.Image, repo meta.RepoName) []sites.Image {
	return slices.DeleteFunc(slices.Clone(images), func(i sites.Image) bool { return i.Repository != repo })
}
