package webhook

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Moved stores two events for each tag of a renamed repository: a delete under the old name, and a push under the new
// name. A move changes no history, so its events reach the leader in the same records as those of pulls.
func (s *Sender) Moved(ctx context.Context, from, to meta.RepoName, actor string) error {
	hooks := s.Objects.Effective().Webhooks
	if hooks.Len() == 0 {
		return nil
	}
	tags, err := s.Meta.LastPushes(to)
	if err != nil {
		return err
	}
	var all []event
	for _, t := range slices.Sorted(maps.Keys(tags)) {
		pushed := event{
			ID: rand.Text(), Kind: resource.PushEvent, Repo: to, Tag: t, Digest: tags[t].Digest,
			Time: s.Cluster.Clock.Now().UTC(), Actor: actor,
		}.withManifestInfo(s.Meta)
		deleted := pushed
		deleted.ID, deleted.Kind, deleted.Repo = rand.Text(), resource.DeleteEvent, from
		all = append(all, deleted, pushed)
	}
	for _, hook := range hooks.All() {
		wanted := slices.DeleteFunc(slices.Clone(all), func(e event) bool { return !hook.Wants(e.Kind, e.Repo) })
		for events := range slices.Chunk(wanted, pageMax) {
			if err := storeEvents(ctx, s.Meta, hook.UID, events); err != nil {
				return err
			}
		}
	}
	return nil
}
