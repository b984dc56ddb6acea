package api

import (
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/meta"
)

// An Activity is an action of a user, or an attempt that was refused or failed.
type Activity struct {
	Time time.Time `json:"time"`
	Who  string    `json:"who,omitempty"`  // the actor, as in the audit log
	From string    `json:"from,omitempty"` // the address of the client, or the registry that an image came from
	// Act is push, delete, import or login. For a request to the control API, Act is the method and the path.
	Act        string        `json:"act"`
	Repository meta.RepoName `json:"repository,omitempty"`
	Reference  string        `json:"reference,omitempty"` // a tag or a digest
	Result     string        `json:"result"`              // done, denied, failed or refused
	Why        string        `json:"why,omitempty"`       // the reason if Result is not done

	// Object and Change are as in the outcome of a request to the control API.
	Object string `json:"object,omitempty"`
	Change string `json:"change,omitempty"`

	// Former is set if the repository may have belonged to another OpenShift project at that time.
	Former bool `json:"-"`
}

// Done reports whether the activity had an effect.
func (a Activity) Done() bool { return a.Result == "done" }

// Summaries returns a function that returns the summary of a request to the control API. The argument of the function
// is the method and the path. For an unknown request, the function returns "".
func Summaries() func(request string) string {
	mux := http.NewServeMux()
	known := map[string]string{}
	for _, r := range new(handler).routes() {
		known[r.pattern] = r.summary
		mux.Handle(r.pattern, http.NotFoundHandler())
	}
	return func(request string) string {
		method, path, _ := strings.Cut(request, " ")
		path, _, _ = strings.Cut(path, "?")
		r, err := http.NewRequest(method, path, nil) //nolint:noctx // it is never sent
		if err != nil {
			return ""
		}
		_, pattern := mux.Handler(r)
		return known[pattern]
	}
}
