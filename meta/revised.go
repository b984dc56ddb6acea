package meta

import (
	"cmp"
	"context"
	"errors"
)

// revised returns the revision of t, or t itself if t has none or is one. A revision is a command of level 9. It has
// the body of a released command, and does the same with these differences:
//
//   - Rules exempt the tags that are attached to an image; see [TagRule.Exempts].
//   - A push of the image that a tag has already is the last push of the tag.
//   - A restored tag has the time and the actor of its last push.
//
// The released commands cannot get these rules, because nodes of two versions would then differ (I10).
func (t *commandType) revised() *commandType { return cmp.Or(theCommands().revisions[t.body], t) }

// preferRevised returns the revision of t if it may be proposed although no user has asked for a new feature.
// Otherwise it returns t.
func (s *Store) preferRevised(ctx context.Context, t *commandType) *commandType {
	if s.upgradeFinal(ctx, t.revised()) == nil {
		return t.revised()
	}
	return t
}

// proposeTagChange proposes a command that may move or delete tags. If the command is refused for a tag that only the
// released rules protect, it proposes the revision. The refusal stands while a node has an older version. Only
// the push of a client may end the time for going back, because jobs make the other changes, too.
func (s *Store) proposeTagChange(ctx context.Context, t *commandType, body commandBody) error {
	err := s.proposeAs(ctx, t, body, nil)
	refusal, is := errors.AsType[*ImmutableError](err)
	if !is || t == t.revised() || refusal.Tag.AttachedTo() == "" || refusal.Rule.namesAttached() {
		return err
	}
	if _, push := body.(putManifest); !push && s.preferRevised(ctx, t) == t {
		return err
	}
	if again := s.proposeAs(ctx, t.revised(), body, nil); !errors.Is(again, ErrLevel) {
		return again
	}
	return err
}
