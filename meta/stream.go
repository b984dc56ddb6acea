package meta

import (
	"bytes"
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
}

// A StreamTag is a tag with its history.
type StreamTag struct {
	Tag Tag
	// Events are the images that the tag had since it was last created, newest first.
	Events []TagEvent
}

// Stream returns an image stream, or [ErrNotFound].
func (db *DB) Stream(repo RepoName) (s Stream, err error) {
	if !inStreams(repo) {
		return s, ErrNotFound
	}
	s = Stream{Repo: repo, Version: db.streams.version(repo)} // before the content, which must not be older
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
		s.Tags, err = streamTags(tx, r)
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

// streamTags returns the tags of a repository, sorted bytewise.
func streamTags(tx *txn, r repoID) (tags []StreamTag, err error) {
	for k := range under(bucket(tx, bucketTags), keyRepo(r)) {
		t := StreamTag{Tag: Tag(bytes.Clone(k))}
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
func streamNames(b table, key, prefix, last string, n int) (names []RepoName) {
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
