package imagestream

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// listPage is how many streams are read at once.
const listPage = 250

// A Listed is an image stream as the cluster has just returned it.
type Listed struct {
	Repo    meta.RepoName
	streams Streams
	live    *imagev1.ImageStream
}

// A Reference is an image that a stream lists under a tag.
type Reference struct {
	Tag     meta.Tag
	Digest  digest.Digest
	History bool // the tag names another image now
}

// Each calls f for every stream of a namespace, or of all namespaces if that is "". f must be quick, because the list
// expires. After an error, f has not seen all streams.
func (s Streams) Each(ctx context.Context, namespace string, f func(Listed) error) error {
	for options := (metav1.ListOptions{Limit: listPage}); ; {
		asked, cancel := context.WithTimeout(ctx, callMax)
		page, err := s.Cluster.Objects(resource("imagestreams")).Namespace(namespace).List(asked, options)
		cancel()
		if err != nil {
			return fmt.Errorf("list image streams: %w", err)
		}
		for i := range page.Items {
			live, err := decode(&page.Items[i])
			if err == nil {
				err = f(Listed{repoOf(live), s, live})
			}
			if err != nil {
				return err
			}
		}
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return nil
		}
	}
}

// Get returns one stream, or [meta.ErrNotFound].
func (s Streams) Get(ctx context.Context, repo meta.RepoName) (Listed, error) {
	live, err := read(ctx, s.Cluster, repo)
	return Listed{repo, s, live}, err
}

// References returns the images of all tags, each tag with its newest image first.
func (l Listed) References() (all []Reference) {
	for _, t := range l.live.Status.Tags {
		for age, item := range t.Items {
			if d := imageOf(item); d != "" {
				all = append(all, Reference{meta.Tag(t.Tag), d, age > 0})
			}
		}
	}
	return all
}

// Imported reports whether the stream names another registry for an image.
func (l Listed) Imported(d digest.Digest) bool { return len(l.streams.upstreamsOf(l.live, d)) > 0 }

// Behind returns the tags that do not serve the image of the stream to its project. It leaves out tags with a newer
// change in the outbox. It does not ask the cluster.
func (l Listed) Behind() (all []Reference, err error) {
	lock := l.streams.Owners.Lock(l.Repo)
	if lock != nil && !owner.IsLocked(lock) {
		return nil, lock
	}
	for _, r := range slices.DeleteFunc(l.References(), func(r Reference) bool { return r.History }) {
		now, err := l.streams.tagHere(tagKey{l.Repo, r.Tag})
		if err != nil {
			return nil, err
		}
		if now.Digest == r.Digest && lock == nil {
			continue
		}
		waiting, err := l.streams.Meta.MessagesOf(l.Repo, r.Tag)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(waiting, original) {
			all = append(all, r)
		}
	}
	return all, nil
}

// An Obstacle is why a pull of a reference fails, or gets another image.
type Obstacle struct {
	Kind ObstacleKind
	Why  string // with the remedy
}

// An ObstacleKind is a class of obstacles. Its values are part of the control API.
type ObstacleKind string

// These are the kinds of obstacles.
const (
	Missing  ObstacleKind = "Missing"
	Locked   ObstacleKind = "Locked"
	Outdated ObstacleKind = "Outdated" // the tag serves another image
	Unknown  ObstacleKind = "Unknown"
)

// Locate returns where a pull of a reference would get the image, or why it would not. It copies and imports nothing.
// The caller must have verified the owner.
func (l Listed) Locate(ctx context.Context, r Reference) (Found, *Obstacle) {
	s := l.streams
	if err := s.Owners.Lock(l.Repo); owner.IsLocked(err) {
		return Found{}, &Obstacle{Locked, err.Error()}
	}
	found, err := s.find(ctx, l.live, namedBy(l.live, r.Digest), r.Digest)
	if err != nil {
		return found, &Obstacle{Unknown, err.Error()}
	}
	lost := found.Giver == "" && len(found.Sources) == 0
	if deleted, err := s.Meta.DeletedManifest(l.Repo, r.Digest); err == nil && (lost || r.History && !deleted.Loose) {
		return found, &Obstacle{Missing, fmt.Sprintf("the image was deleted; run skerry undelete %s@%s", l.Repo, r.Digest)}
	}
	switch {
	case lost:
		return found, &Obstacle{Missing, errMissing.Error()}
	case !r.History:
		return found, s.outdated(tagKey{l.Repo, r.Tag}, found)
	case found.Tag == "" && found.Giver != "" && found.Giver != l.Repo &&
		errors.Is(s.Meta.MayCopyManifests(ctx), meta.ErrLevel):
		return found, &Obstacle{Missing, fmt.Sprintf(
			"the image is only in %s until 24 hours after the upgrade of the last node", found.Giver)}
	}
	return found, nil
}

// outdated returns an obstacle if a tag does not serve an image that is available. A pull creates a missing tag.
func (s Streams) outdated(of tagKey, found Found) *Obstacle {
	now, err := s.tagHere(of)
	if err == nil && now.Digest == found.Digest {
		return nil
	}
	waiting, unread := s.Meta.MessagesOf(of.repo, of.tag)
	rules, noRules := s.Meta.TagRules()
	why := "it has not followed yet; run skerry kube retry"
	switch err = errors.Join(err, unread, noRules); {
	case err != nil:
		return &Obstacle{Unknown, err.Error()}
	case slices.ContainsFunc(waiting, original):
		return &Obstacle{Outdated, "the image stream lacks the last change of the tag; see skerry kube status"}
	case now.Digest == "":
		return nil
	case slices.ContainsFunc(rules, func(r meta.TagRule) bool { return r.Protects(of.repo, of.tag) }):
		why = "it is immutable; change the rule, or move the tag back with oc tag"
	case found.Giver == "":
		why = "the new image is not imported yet"
	}
	return &Obstacle{Outdated, fmt.Sprintf("the tag serves %s, because %s", now.Digest, why)}
}
