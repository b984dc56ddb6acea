package edit

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// standbyKeepers returns a keeper for the image stream of a repository, if the registry is in standby.
func (e *Editor) standbyKeepers(ctx context.Context, repo meta.RepoName) ([]deletion.Keeper, error) {
	if e.ListedInStandby == nil {
		return nil, nil
	}

	listed, err := e.ListedInStandby(ctx, repo)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrConflict, err)
	}
	if listed == nil {
		return nil, nil
	}
	return []deletion.Keeper{{Images: listed, Why: deletion.ErrListedInStandby}}, nil
}

// checkUndelete rejects an undelete in standby. The stream would not learn of the tag, and the switch would then bring
// back a tag that its owner has deleted.
func (e *Editor) checkUndelete(ctx context.Context, repo meta.RepoName) error {
	keepers, err := e.standbyKeepers(ctx, repo)
	if err != nil {
		return err
	}
	if len(keepers) > 0 {
		return fmt.Errorf("%w: the registry is in standby, so %s follows its image stream; "+
			"set the tag with oc tag, and repeat the load", api.ErrConflict, repo)
	}
	return nil
}
