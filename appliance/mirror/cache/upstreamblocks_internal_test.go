package cache

import (
	"testing"

	"skerry.dev/skerry/meta/record/recordtest"
)

func TestUpstreamBlocksAreFrozen(t *testing.T) { recordtest.Frozen(t, upstreamBlockKind) }
