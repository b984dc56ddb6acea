package cache

import (
	"context"
	"errors"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// An oldRule is a rule of 1.10 that still applies to what a registry had at its upgrade (I20). The status names what
// clients have got by such a rule, so that an administrator knows which pulls would fail without it.
type oldRule string

// oldRuleUseKind has what clients have got by old rules. The namespace of a record is the rule. Records have no
// content, so concurrent writers lose nothing.
const oldRuleUseKind record.Kind[struct{}] = "OldRuleUse"

const (
	// oldRuleUsesMax limits the records of one rule, and the uses that wait for their record.
	oldRuleUsesMax = 1000
	// oldRuleRetry is the pause after a failed write, and the time that a write may take.
	oldRuleRetry = 10 * time.Second
)

// An oldRuleUse is a name that a client has got by an old rule.
type oldRuleUse struct {
	rule oldRule
	name string
}

// oldRuleUses passes the uses of old rules from pulls to [Cache.oldRulesLoop]. It is safe for concurrent use.
type oldRuleUses struct {
	seen    lru.Cache[oldRuleUse, struct{}] // the uses that this process has queued
	waiting chan oldRuleUse
}

func newOldRuleUses() oldRuleUses {
	return oldRuleUses{
		seen: lru.New[oldRuleUse, struct{}](2 * oldRuleUsesMax), waiting: make(chan oldRuleUse, oldRuleUsesMax),
	}
}

// noteOldRuleUse records, in the background, that a client has got name only because of rule. It never waits, and
// reads no metadata. If the queue is full, a later pull notes the use.
func (c *Cache) noteOldRuleUse(rule oldRule, name string) {
	use := oldRuleUse{rule, name}
	if _, seen, _ := c.oldRules.seen.PeekOrAdd(use, struct{}{}); seen {
		return
	}

	select {
	case c.oldRules.waiting <- use:
	default:
		c.oldRules.seen.Remove(use)
	}
}

// usesOfOldRule returns the sorted names that the clients of all nodes have got by rule. The caller must omit the names
// to which the rule no longer applies. If truncated is true, clients may have got further names.
func (c *Cache) usesOfOldRule(rule oldRule) (names []string, truncated bool, err error) {
	stored, err := c.Meta.ResourcesIn(string(oldRuleUseKind), string(rule))
	for _, r := range stored {
		names = append(names, r.Name)
	}
	return names, len(names) >= oldRuleUsesMax, err
}

// oldRulesLoop saves the uses of old rules until ctx ends. It repeats a write that has failed, because pulls also work
// without a quorum.
func (c *Cache) oldRulesLoop(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case use := <-c.oldRules.waiting:
			for c.saveOldRuleUse(ctx, use) != nil {
				if !wait.For(ctx, oldRuleRetry) {
					return nil
				}
			}
		}
	}
}

// saveOldRuleUse returns an error if it must be called again.
func (c *Cache) saveOldRuleUse(ctx context.Context, use oldRuleUse) error {
	names, full, err := c.usesOfOldRule(use.rule)
	if err != nil || full || slices.Contains(names, use.name) {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, oldRuleRetry)
	defer cancel()
	err = oldRuleUseKind.Put(ctx, c.Meta, string(use.rule), use.name, struct{}{})
	if errors.Is(err, meta.ErrName) { // the name is too long for a record
		return nil
	}
	return err
}
