package api

import (
	"cmp"
	"context"
	"net/http"

	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

const movePath = Prefix + "/repositories/move"

// MoveRequest asks to rename a repository.
type MoveRequest struct {
	Source string `json:"source"`           // the present name of the repository
	Target string `json:"target"`           // the new name of the repository
	DryRun bool   `json:"dryRun,omitempty"` // report the effect, but change nothing
}

// A MovedRepository is a repository that was renamed.
type MovedRepository struct {
	DryRun bool          `json:"dryRun,omitempty"` // nothing was changed
	Source meta.RepoName `json:"source"`           // the old name of the repository
	Target meta.RepoName `json:"target"`           // the new name of the repository
	Tags   int           `json:"tags"`             // the number of tags in the repository
	// OldName has the roles, rules and other objects that apply to Source, but not to Target. NewName has the opposite.
	OldName []string `json:"oldName"`
	NewName []string `json:"newName"`
}

func (h *handler) moveRoute() route {
	return h.forAdmins("POST "+movePath, "Rename a repository",
		answer(func(r *http.Request, actor string, q MoveRequest) (MovedRepository, error) {
			if err := cmp.Or(h.resolve(r, names.Read, &q.Source), h.resolve(r, names.Write, &q.Target)); err != nil {
				return MovedRepository{}, err
			}
			return h.Operator.MoveRepository(r, q, actor)
		}))
}

// MoveRepository is [EditOperator.MoveRepository].
func (c *Client) MoveRepository(ctx context.Context, q MoveRequest) (MovedRepository, error) {
	return fetch[MovedRepository](ctx, c, http.MethodPost, movePath, q)
}
