package api

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// A NamedActivity is an action of a user, or an attempt that was refused or failed. Action and Target are words for
// people; programs should read the other fields.
type NamedActivity struct {
	Activity

	Action string `json:"action"`           // such as "Pushed" or "Create a token"
	Target string `json:"target,omitempty"` // the image or the object
}

// ShortTarget returns Target with an abbreviated digest.
func (a NamedActivity) ShortTarget() string {
	switch {
	case a.Repository == "" || a.Reference == "":
		return a.Target
	case strings.Contains(a.Reference, ":"):
		return string(a.Repository) + "@" + human.Digest(digest.Digest(a.Reference))
	}
	return string(a.Repository) + ":" + human.Tag(meta.Tag(a.Reference))
}

// An ActivityNamer finds the words for activities. They are not stored, so old records get them, too.
type ActivityNamer struct {
	routes  *http.ServeMux
	actions map[string]string // by the pattern of the route
}

// NewActivityNamer returns a namer that knows all routes of the control API.
func NewActivityNamer() ActivityNamer {
	n := ActivityNamer{http.NewServeMux(), map[string]string{}}
	short := shortActions()
	for _, r := range new(handler).routes() {
		if strings.Contains(r.summary, ofKind) { // nameObjectRequest also finds the object
			continue
		}
		n.actions[r.pattern] = cmp.Or(short[strings.Replace(r.pattern, Prefix, "", 1)], r.summary)
		n.routes.Handle(r.pattern, http.NotFoundHandler())
	}
	return n
}

// ofKind is in the summaries of the routes that exist once for each kind of object.
const ofKind = " of the kind "

// Name returns a with its action and its target.
func (n ActivityNamer) Name(a Activity) NamedActivity {
	action, target := actionOf(a), ""
	if method, uri, isRequest := strings.Cut(a.Act, " "); isRequest {
		action, target = n.nameRequest(method, uri)
	}
	changes := map[string]string{
		"created": "Created", "configured": "Changed", "unchanged": "Left unchanged", "deleted": "Deleted",
	}
	switch {
	case a.Repository == "":
		target = cmp.Or(a.Object, a.Reference, target)
	case a.Reference == "":
		target = string(a.Repository)
	default:
		target = string(a.Repository) + either(strings.Contains(a.Reference, ":"), "@", ":") + a.Reference
	}
	return NamedActivity{a, cmp.Or(changes[a.Change], action), target}
}

// actionOf names an activity that is not a request to an API.
func actionOf(a Activity) string {
	for _, known := range []struct{ act, did, tried string }{
		{"push", "Pushed", "Push"},
		{"pull", "Pulled", "Pull"},
		{"refusals", "", "Further requests"},
		{"delete", "Deleted", "Delete"},
		{"undelete", "Restored", "Restore"},
		{"import", "Imported", "Import"},
		{"login", "Signed in", "Sign in"},
		{"join", "Joined", "Join"},
		{"account", "Changed a user", "Change a user"},
		{"sync", "Synced objects", "Sync objects"},
	} {
		if a.Act == known.act {
			return either(a.Done(), known.did, known.tried)
		}
	}
	return a.Act
}

const unknownRequest = "Unknown request"

func (n ActivityNamer) nameRequest(method, uri string) (action, target string) {
	escaped, _, _ := strings.Cut(uri, "?")
	u, err := url.ParseRequestURI(escaped)
	if err != nil { // the record of a long path can end within an escape sequence
		return unknownRequest, ""
	}
	_, pattern := n.routes.Handler(&http.Request{Method: method, URL: u})
	switch {
	case n.actions[pattern] != "":
		return n.actions[pattern], wildcardValue(pattern, escaped)
	case path.Base(u.Path) == "metrics":
		return "Read the metrics", ""
	}
	return nameObjectRequest(method, u.Path)
}

// wildcardValue returns the segment of an escaped path that the first wildcard of its pattern matches, or "".
func wildcardValue(pattern, escaped string) string {
	segments := strings.Split(escaped, "/")
	for i, part := range strings.Split(pattern, "/") {
		if strings.HasPrefix(part, "{") && i < len(segments) {
			value, _ := url.PathUnescape(segments[i]) // the caller has parsed the path
			return value
		}
	}
	return ""
}

// nameObjectRequest names a request in the form of the Kubernetes API. For example, the target of
// /apis/GROUP/v1/namespaces/shop/imagestreams/web is "imagestreams/web in shop".
func nameObjectRequest(method, requestPath string) (action, target string) {
	action = map[string]string{
		http.MethodGet: "Read", http.MethodPost: "Create", http.MethodPut: "Change", http.MethodPatch: "Change",
		http.MethodDelete: "Delete",
	}[method]
	_, target, versioned := strings.Cut(requestPath, "/v1/")
	if action == "" || !versioned {
		return unknownRequest, ""
	}
	if parts := strings.SplitN(target, "/", 3); len(parts) == 3 && parts[0] == "namespaces" {
		target = parts[2] + " in " + parts[1]
	}
	return action, target
}
