package imagestream_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// The projects of a world. Each name exists, unless a test deletes it. The watch of namespaces usually shows nothing,
// so that no guard can rely on it.
type projects struct {
	lives     map[string]int // how often each name was created again
	deleted   map[string]bool
	pullers   map[[2]string]bool // the UID of a project, and the namespace whose pods may pull from it
	id        string             // of the cluster
	forbidden bool               // the registry may not read namespaces
	removal   string             // the events of showRemoval
	warnings  []string           // the messages of Events
}

func newProjects() projects {
	return projects{lives: map[string]int{}, deleted: map[string]bool{}, pullers: map[[2]string]bool{}, id: "first"}
}

// with changes or reads the cluster.
func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) uidLocked(namespace string) string {
	if w.deleted[namespace] {
		return ""
	}
	return fmt.Sprintf("%s-%0*d", namespace, 35-len(namespace), w.lives[namespace])
}

// member returns a user with all roles in the present project of a name. The user's name is the UID of the project.
func (w *world) member(namespace string) (u kube.User) {
	w.with(func() { u.Name = w.uidLocked(namespace) })
	return u
}

// may asks whether the present project may use a repository of its name.
func (w *world) may(act kube.Act, repo meta.RepoName) error {
	return w.mayAs(w.member(repo.Namespace()), act, repo)
}

// mayAs asks again if the machine is too busy for an answer in time, as clients do.
func (w *world) mayAs(u kube.User, act kube.Act, repo meta.RepoName) (err error) {
	w.until("the cluster responds", func() bool {
		err = w.node().Owners.May(w.t.Context(), u, act, repo)
		return !errors.Is(err, kube.ErrUnavailable) && !errors.Is(err, owner.ErrUnrecorded)
	})
	return err
}

// reuse deletes a project with its streams, and creates another one of that name.
func (w *world) reuse(namespace string) {
	w.remove(namespace)
	w.with(func() {
		w.lives[namespace]++
		delete(w.deleted, namespace)
	})
}

func (w *world) remove(namespace string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for repo := range w.streams {
		if strings.HasPrefix(repo, namespace+"/") {
			w.dropLocked(repo)
		}
	}
	w.deleted[namespace] = true
}

// removeWatched deletes a project that has repositories, and lets the watch of namespaces show that.
func (w *world) removeWatched(namespace string) {
	uid := w.member(namespace).Name
	w.remove(namespace)
	w.showRemoval(namespace, uid, func() bool {
		r, _ := w.Resource("NamespaceOwner", "", namespace)
		return strings.Contains(string(r.Doc), `"`+uid+`":`)
	})
}

// showRemoval runs a watch of namespaces that shows one deletion, until that has had its effect.
func (w *world) showRemoval(namespace, uid string, done func() bool) {
	event := func(kind, uid string) string {
		return fmt.Sprintf(`{"type": %q, "object": {"apiVersion": "v1", "kind": "Namespace",
			"metadata": {"name": %q, "uid": %q}}}`, kind, namespace, uid)
	}
	w.with(func() {
		w.removal = event("ADDED", uid) + event("DELETED", uid)
		if next := w.uidLocked(namespace); next != "" {
			w.removal += event("ADDED", next)
		}
	})
	defer w.start(w.node().Owners.Run)()
	w.until("the deletion of the project is seen", done)
}

// serveProjects answers requests for namespaces, events and reviews. It returns false for other requests.
func (w *world) serveProjects(rw http.ResponseWriter, r *http.Request) bool {
	name, is := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces")
	if !is && !strings.HasSuffix(r.URL.Path, "/subjectaccessreviews") {
		return false
	}
	if r.URL.Query().Has("watch") {
		w.with(func() { _, _ = fmt.Fprint(rw, w.removal) })
		rw.(http.Flusher).Flush()
		<-r.Context().Done()
		return true
	}
	var body struct {
		Message string
		Spec    struct {
			User               string
			ResourceAttributes struct{ Namespace string }
		}
	}
	_ = json.NewDecoder(r.Body).Decode(&body) // a GET has none
	w.mu.Lock()
	defer w.mu.Unlock()
	switch name = strings.TrimPrefix(name, "/"); {
	case !is:
		user, uid := body.Spec.User, w.uidLocked(body.Spec.ResourceAttributes.Namespace)
		pods := strings.TrimSuffix(strings.TrimPrefix(user, "system:serviceaccount:"), ":default")
		allowed := user == "root" || user == uid || w.pullers[[2]string{uid, pods}]
		w.answer(rw, http.StatusOK, map[string]any{"status": map[string]bool{"allowed": allowed}})
	case strings.Contains(name, "/events/"):
		w.warnings = append(w.warnings, body.Message)
		w.answer(rw, http.StatusOK, map[string]any{"apiVersion": "v1", "kind": "Event"})
	case name == "kube-system":
		w.answer(rw, http.StatusOK, map[string]any{"metadata": map[string]string{"uid": w.id}})
	case w.forbidden:
		w.fail(rw, http.StatusForbidden)
	case name == "":
		w.answer(rw, http.StatusOK, map[string]any{"apiVersion": "v1", "kind": "NamespaceList", "items": []any{}})
	case w.deleted[name]:
		w.fail(rw, http.StatusNotFound)
	default:
		w.answer(rw, http.StatusOK, map[string]any{"metadata": map[string]string{"uid": w.uidLocked(name)}})
	}
	return true
}

func (w *world) fail(rw http.ResponseWriter, code int) {
	w.answer(rw, code, map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code})
}
