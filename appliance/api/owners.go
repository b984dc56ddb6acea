package api

import (
	"context"
	"net/http"
)

// Owners describes the repositories that do not belong to the present OpenShift project of their name.
type Owners struct {
	// Warnings are the reasons why a new project might get the images of a deleted one.
	Warnings []string        `json:"warnings,omitempty"`
	Former   []FormerProject `json:"former"` // the earlier projects that have left repositories
}

// A FormerProject counts the repositories that an earlier owner of a namespace name has left.
type FormerProject struct {
	Namespace string `json:"namespace"` // the name of the project
	UID       string `json:"uid"`       // of the former project; all zeros if it is unknown
	Locked    int    `json:"locked"`    // the number of repositories that are locked under their old names
	Retired   int    `json:"retired"`   // the number of those renamed to retired_UID/NAMESPACE/NAME
	// Blocks is set if a later project has had the name, and so cannot use the locked repositories.
	Blocks bool `json:"blocks"`
}

// An AdoptRequest gives the repositories of former projects to the present ones. It needs either Namespace or All.
type AdoptRequest struct {
	Namespace string `json:"namespace,omitempty"` // the project that gets the repositories
	All       bool   `json:"all,omitempty"`       // adopt in all namespaces
	From      string `json:"from,omitempty"`      // the UID of the former project, if the name has had several
	Empty     bool   `json:"empty,omitempty"`     // retire the locked repositories instead
	DryRun    bool   `json:"dryRun,omitempty"`    // report the effect, but change nothing
}

// An Adoption is the result of an [AdoptRequest] for one former project.
type Adoption struct {
	FormerProject
	Error string `json:"error,omitempty"` // why the adoption has failed
}

// Adopt is [StreamsOperator.Adopt].
func (c *Client) Adopt(ctx context.Context, q AdoptRequest) ([]Adoption, error) {
	return fetch[[]Adoption](ctx, c, http.MethodPost, streamsPath+"/adopt", q)
}
