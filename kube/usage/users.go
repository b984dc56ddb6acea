package usage

import (
	"fmt"
	"strings"
	"time"
	"unique"

	"skerry.dev/skerry/kube"
)

// Users has one object for each image in use, such as "pod team/web-1".
type Users map[imageRef]string

// OfDigest returns an object that refers to the digest d, or "".
func (u Users) OfDigest(d string) string { return u["@"+d] }

// OfTag returns an object that refers to a tag of a repository, or "".
func (u Users) OfTag(repository, tag string) string { return u[repository+":"+tag] }

// Users returns an object for each image of [Watch.Needed]. It prefers pods, and among the objects of one kind, the
// first by name. The result is empty while the images are unknown.
func (w *Watch) Users(since time.Time) Users {
	watchers, _, _ := w.known()
	all := Users{}
	for _, watcher := range watchers {
		for image, user := range watcher.users(since) {
			if all[image] == "" || watcher.resource == "pods" {
				all[image] = user
			}
		}
	}
	return all
}

// users is [Watch.Users] for the objects of one kind.
func (s sourceWatcher) users(since time.Time) Users {
	first := map[unique.Handle[string]]kube.Name{}
	s.Each(func(n kube.Name, u objectImages) {
		known, has := first[u.needed]
		earlier := !has || n.Namespace < known.Namespace || n.Namespace == known.Namespace && n.Name < known.Name
		if earlier && (u.over == 0 || u.over > since.Unix()) {
			first[u.needed] = n
		}
	})

	all := Users{}
	for images, n := range first {
		user := fmt.Sprintf("%s %s/%s", strings.TrimSuffix(s.resource, "s"), n.Namespace, n.Name)
		for image := range strings.SplitSeq(images.Value(), separator) {
			if image != "" && (all[image] == "" || user < all[image]) {
				all[image] = user
			}
		}
	}
	return all
}
