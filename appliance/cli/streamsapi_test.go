package cli_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
)

// A streamsAPI is the API server of an OpenShift cluster whose image streams only the test changes.
type streamsAPI struct {
	changed wait.Signal

	mu       sync.Mutex                            // guards the rest
	streams  map[string]map[string][]digest.Digest // the histories by repository and tag, the newest first
	projects map[string]string                     // the UIDs
	version  int
	events   map[int]jsonObject // by version; nil until the first list
	pageMax  int                // if not 0, pages are shorter than requested
	gets     int                // of single streams and projects
	writes   []string           // the requests that tried to change the image API
}

type jsonObject = map[string]any

func newStreamsAPI() *streamsAPI {
	return &streamsAPI{
		streams:  map[string]map[string][]digest.Digest{},
		projects: map[string]string{"kube-system": "cluster", "default": "default"},
	}
}

func (a *streamsAPI) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

// tag moves a tag to d, or deletes it if d is "".
func (a *streamsAPI) tag(repo, tag string, d digest.Digest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	kind := "MODIFIED"
	if a.streams[repo] == nil {
		project, _, _ := strings.Cut(repo, "/")
		kind, a.streams[repo], a.projects[project] = "ADDED", map[string][]digest.Digest{}, "first"
	}
	a.streams[repo][tag] = slices.Insert(a.streams[repo][tag], 0, d)
	if d == "" {
		delete(a.streams[repo], tag)
	}
	a.version++
	if a.events != nil {
		a.events[a.version] = jsonObject{"type": kind, "object": a.streamLocked(repo)}
	}
	a.changed.Notify()
}

func (a *streamsAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Query().Has("watch") {
		a.watch(w, r)
		return
	}
	var answer jsonObject
	a.locked(func() { answer = a.answerLocked(r) })
	if answer == nil {
		w.WriteHeader(http.StatusNotFound)
		answer = jsonObject{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 404, "reason": "NotFound"}
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (a *streamsAPI) answerLocked(r *http.Request) jsonObject {
	path, images := strings.CutPrefix(r.URL.Path, "/apis/image.openshift.io/v1/")
	repo := strings.Replace(strings.TrimPrefix(path, "namespaces/"), "/imagestreams", "", 1)
	switch project := strings.TrimPrefix(path, "/api/v1/namespaces/"); {
	case images && r.Method != http.MethodGet:
		a.writes = append(a.writes, r.Method+" "+path)
	case strings.HasSuffix(path, "/configmaps") && r.Method == http.MethodPost:
		return jsonObject{"apiVersion": "v1", "kind": "ConfigMap"}
	case strings.HasSuffix(path, "accessreviews"):
		return jsonObject{"status": jsonObject{"allowed": true}}
	case path == "/apis":
		return jsonObject{"groups": []jsonObject{{"name": "apps"}, {"name": "image.openshift.io"}}}
	case path == "imagestreams":
		return a.pageLocked(r)
	case a.streams[repo] != nil:
		a.gets++
		return a.streamLocked(repo)
	case a.projects[project] != "":
		a.gets++
		return a.projectLocked(project)
	case path == "/api/v1/namespaces":
		var all []jsonObject
		for name := range a.projects {
			if selector := r.URL.Query().Get("labelSelector"); selector == "" || strings.Contains(selector, name) {
				all = append(all, a.projectLocked(name))
			}
		}
		return a.listLocked(all, "")
	}
	return nil
}

func (a *streamsAPI) pageLocked(r *http.Request) jsonObject {
	if a.events == nil {
		a.events = map[int]jsonObject{}
	}
	limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	if a.pageMax > 0 {
		limit = min(limit, a.pageMax)
	}
	names := slices.Sorted(maps.Keys(a.streams))
	first, _ := slices.BinarySearch(names, r.URL.Query().Get("continue"))
	var page []jsonObject
	for _, repo := range names[first:] {
		if limit > 0 && len(page) == limit {
			return a.listLocked(page, repo)
		}
		page = append(page, a.streamLocked(repo))
	}
	return a.listLocked(page, "")
}

func (a *streamsAPI) listLocked(items []jsonObject, next string) jsonObject {
	return jsonObject{
		"apiVersion": "v1", "kind": "List", "items": append([]jsonObject{}, items...),
		"metadata": jsonObject{"resourceVersion": strconv.Itoa(a.version), "continue": next},
	}
}

func (a *streamsAPI) projectLocked(name string) jsonObject {
	return jsonObject{
		"apiVersion": "v1", "kind": "Namespace", "metadata": jsonObject{"name": name, "uid": name + "-" + a.projects[name]},
	}
}

func (a *streamsAPI) streamLocked(repo string) jsonObject {
	home := "image-registry.openshift-image-registry.svc:5000/" + repo
	var tags []jsonObject
	for tag, history := range a.streams[repo] {
		var items []jsonObject
		for _, d := range history {
			items = append(items, jsonObject{
				"image": d, "dockerImageReference": fmt.Sprint(home, "@", d), "created": "2026-01-02T03:04:05Z", "generation": 1,
			})
		}
		tags = append(tags, jsonObject{"tag": tag, "items": items})
	}
	project, name, _ := strings.Cut(repo, "/")
	return jsonObject{
		"apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
		"metadata": jsonObject{"namespace": project, "name": name, "resourceVersion": strconv.Itoa(a.version)},
		"status":   jsonObject{"dockerImageRepository": home, "tags": tags},
	}
}

// watch sends the changes of streams. Other watches stay silent.
func (a *streamsAPI) watch(w http.ResponseWriter, r *http.Request) {
	sent, _ := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	for r.Context().Err() == nil {
		changed := a.changed.Next()
		var event jsonObject
		a.locked(func() { event = a.events[sent+1] })
		if event != nil && strings.HasSuffix(r.URL.Path, "/imagestreams") {
			_ = json.NewEncoder(w).Encode(event)
			sent++
			continue
		}
		_ = http.NewResponseController(w).Flush()
		_ = wait.Closed(r.Context(), changed)
	}
}
