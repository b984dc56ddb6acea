package meta

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
)

// StreamKind is the kind of the objects about image streams. Their namespace is empty, and their name is that of the
// repository.
const StreamKind = "ImageStream"

// A Stream is what the metadata has for one image stream: a repository that holds a manifest, an object of kind
// [StreamKind], or both. The name of the repository has two elements, the namespace and the name of the stream.
type Stream struct {
	Repo    RepoName
	Created time.Time // of the repository; zero without a repository
	Tags    []StreamTag
	Object  Resource // without a Version if there is none
	// Version is the log index of the last change. If this process does not know that change, Version is the index from
	// which on it knows all changes. Tags and Object may be newer than Version, but never older.
	Version uint64
	// Next is the first tag that the limit of a [TagSelection] has left out, or "".
	Next Tag

	selection TagSelection
}

// A TagSelection selects tags of a stream. The zero value selects all.
type TagSelection struct {
	From  Tag   // the first name; no tag needs to have it
	Limit int   // 0 means no limit
	Only  []Tag // sorted, without duplicates; if it is not nil, the other fields must be zero
}

// Covers reports whether s.Tags would have a tag of this name if the repository had one.
func (s Stream) Covers(t Tag) bool {
	if s.selection.Only != nil {
		_, selected := slices.BinarySearch(s.selection.Only, t)
		return selected
	}
	return t >= s.selection.From && (s.Next == "" || t < s.Next)
}

// A StreamTag is a tag with its history.
type StreamTag struct {
	Tag Tag
	// Events are the images that the tag had since it was last created, newest first.
	Events []TagEvent
}

// Stream returns an image stream, or [ErrNotFound].
func (db *DB) Stream(repo RepoName) (Stream, error) { return db.StreamPart(repo, TagSelection{}) }

// StreamPart is [DB.Stream] with some tags. The cost does not depend on the other tags.
func (db *DB) StreamPart(repo RepoName, tags TagSelection) (s Stream, err error) {
	if !inStreams(repo) {
		return s, ErrNotFound
	}
	s = Stream{Repo: repo, selection: tags}
	s.Version = db.streams.version(repo) // before the content, which must not be older
	err = db.view(func(tx *txn) error {
		if s.Object, err = streamObject(tx, repo); err != nil {
			return err
		}
		r, listed := parseRepo(bucket(tx, bucketListed).Get([]byte(repo)))
		if !listed {
			if s.Object.Version == 0 {
				return ErrNotFound
			}
			return nil
		}
		rec, err := getRepo(tx, r)
		if err != nil {
			return err
		}
		s.Created = time.UnixMilli(rec.Created)
		var names []Tag
		names, s.Next = tags.in(tx, r)
		s.Tags, err = streamTags(tx, r, names)
		return err
	})
	return s, err
}

// streamObject returns the stored object of a stream, or a zero Resource.
func streamObject(tx *txn, repo RepoName) (Resource, error) {
	v := bucket(tx, bucketResources).Get(keyResource(StreamKind, "", string(repo)))
	if v == nil {
		return Resource{}, nil
	}
	var rec resourceRecord
	err := decode(v, &rec)
	return Resource{Kind: StreamKind, Name: string(repo), Version: rec.Version, Doc: rec.Doc}, err
}

// in returns the selected tags of a repository, sorted bytewise, and [Stream.Next].
func (s TagSelection) in(tx *txn, r repoID) (names []Tag, next Tag) {
	if s.Only != nil {
		return slices.DeleteFunc(slices.Clone(s.Only), func(t Tag) bool { return getTag(tx, r, t) == nil }), ""
	}
	if getTag(tx, r, s.From) != nil {
		names = append(names, s.From)
	}
	for k := range following(bucket(tx, bucketTags), keyRepo(r), []byte(s.From)) {
		if s.Limit > 0 && len(names) == s.Limit {
			return names, Tag(k)
		}
		names = append(names, Tag(k))
	}
	return names, ""
}

// streamTags returns tags of a repository with their histories.
func streamTags(tx *txn, r repoID, names []Tag) (tags []StreamTag, err error) {
	tags = slices.Grow(tags, len(names))
	for _, name := range names {
		t := StreamTag{Tag: name}
		undeleted := false // the deletion before does not count
		for generation, v := range history(tx, r, t.Tag) {
			var rec eventRecord
			if err := decode(v, &rec); err != nil {
				return nil, err
			}
			if rec.Change == changeDelete {
				if !undeleted {
					break
				}
				undeleted = false
				continue
			}
			undeleted = rec.Change == changeUndelete
			d := unpackDigest(rec.Digest)
			e := TagEvent{
				Generation: generation, Digest: d, Time: time.UnixMilli(rec.Time), Actor: rec.Actor, Change: rec.Change.change(),
			}
			if n := len(t.Events); n > 0 && t.Events[n-1].Digest == d {
				t.Events[n-1] = e // the tag was deleted and restored in between
				continue
			}
			t.Events = append(t.Events, e)
		}
		tags = append(tags, t)
	}
	return tags, nil
}

// StreamNames returns up to n names of image streams that follow last, sorted bytewise. All of them begin with prefix.
// more reports whether others follow.
func (db *DB) StreamNames(prefix, last string, n int) (names []RepoName, more bool, err error) {
	err = db.view(func(tx *txn) error {
		object := string(keyResource(StreamKind, "", ""))
		names = append(
			streamNames(bucket(tx, bucketListed), "", prefix, last, n+1),
			streamNames(bucket(tx, bucketResources), object, prefix, last, n+1)...)
		return nil
	})
	slices.Sort(names)
	names = slices.Compact(names)
	more = len(names) > n
	return names[:min(n, len(names))], more, err
}

// streamNames returns the first n names from the keys of a bucket. Before the names, the keys have the text key.
func streamNames(b checksummedBucket, key, prefix, last string, n int) (names []RepoName) {
	for rest := range following(b, []byte(key+prefix), []byte(strings.TrimPrefix(last, prefix))) {
		if len(names) == n {
			break
		}
		if name := RepoName(prefix + string(rest)); inStreams(name) {
			names = append(names, name)
		}
	}
	return names
}

// ErrExpired is returned if a version is too old for this process to know all changes since then.
var ErrExpired = errors.New("the version is too old")

// KnowsManifest reports whether any repository may have a manifest. It is much cheaper than [DB.StreamsWith].
func (db *DB) KnowsManifest(d digest.Digest) (known bool, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return false, err
	}
	err = db.view(func(tx *txn) error {
		_, known = findID(tx, kindManifest, packed)
		return nil
	})
	return known, err
}

// StreamsWith returns the repositories that can be image streams and have a manifest, sorted by name. The cost
// depends on the number of all repositories.
func (db *DB) StreamsWith(d digest.Digest) (repos []RepoName, err error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return nil, err
	}
	err = db.view(func(tx *txn) error {
		i, found := findID(tx, kindManifest, packed)
		if !found {
			return nil
		}
		for name, v := range under(bucket(tx, bucketListed), nil) {
			if r, _ := parseRepo(v); getManifest(tx, r, i) != nil && inStreams(RepoName(name)) {
				repos = append(repos, RepoName(name))
			}
		}
		return nil
	})
	return repos, err
}

// Places returns all manifests of some repositories, each with the first of the repositories that has it.
func (db *DB) Places(repos []RepoName) (places map[digest.Digest]RepoName, err error) {
	places = map[digest.Digest]RepoName{}
	seen := map[id]bool{}
	err = db.view(func(tx *txn) error {
		for _, repo := range repos {
			r, err := findRepo(tx, repo)
			if errors.Is(err, ErrRepositoryUnknown) { // only an object, or deleted meanwhile
				continue
			}
			if err != nil {
				return err
			}
			for k, v := range under(bucket(tx, bucketManifests), keyRepo(r)) {
				i, _ := parseID(k)
				if seen[i] {
					continue
				}
				seen[i] = true
				rec, _, err := unpackManifestHead(v)
				if err != nil {
					return err
				}
				places[unpackDigest(rec.packed)] = repo
			}
		}
		return nil
	})
	return places, err
}
