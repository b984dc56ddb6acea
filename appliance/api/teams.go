package api

import (
	"context"
	"net/http"
	"net/url"
)

// A Team has the title and the description of a namespace. A namespace does not need a Team.
type Team struct {
	Name        string `json:"name"`                  // the namespace
	Title       string `json:"title,omitempty"`       // a name for people
	Description string `json:"description,omitempty"` // free text about the namespace
}

// A TeamText is the text of a [Team].
type TeamText struct {
	Title       string `json:"title,omitempty"`       // a name for people
	Description string `json:"description,omitempty"` // free text about the namespace
}

const teamsPath = Prefix + "/teams"

// teamRoutes returns the part of [handler.delegateRoutes] for the text of teams.
func (h *handler) teamRoutes() []route {
	return []route{
		h.forAdmins("GET "+teamsPath, "List the titles and descriptions of namespaces",
			delegated(h, func(o DelegateOperator, r *http.Request, _ string, _ noBody) ([]Team, error) {
				return o.Teams(r.Context())
			})),
		h.forAdmins("PUT "+teamsPath+"/{name}", "Change the title and the description of a namespace",
			delegated(h, func(o DelegateOperator, r *http.Request, actor string, q TeamText) (noBody, error) {
				return noBody{}, o.SetTeam(r.Context(), Team{r.PathValue("name"), q.Title, q.Description}, actor)
			})),
	}
}

// Teams is [DelegateOperator.Teams].
func (c *Client) Teams(ctx context.Context) ([]Team, error) {
	return fetch[[]Team](ctx, c, http.MethodGet, teamsPath, nil)
}

// SetTeam is [DelegateOperator.SetTeam].
func (c *Client) SetTeam(ctx context.Context, t Team) error {
	text := TeamText{t.Title, t.Description}
	return c.call(ctx, http.MethodPut, teamsPath+"/"+url.PathEscape(t.Name), text, nil)
}
