package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// This file examines a page of image streams in one request. That spares a load and a check their requests about the
// images that are in order (ADR 222).

const (
	// beginFor is how long a request begins to examine further streams. The next request continues with the rest.
	beginFor = 5 * time.Second
	// examineMax limits the work after the list, because OpenShift's router ends a request after 30 seconds. The client
	// itself examines the rest of a stream that was begun.
	examineMax = 20 * time.Second
	// examinersMax is how many streams of a page are examined concurrently.
	examinersMax = 4
)

// StoredImages implements [api.StreamsOperator].
func (o operator) StoredImages(ctx context.Context, from string) (api.StoredImages, error) {
	page, err := o.readPage(ctx, "", from)
	if err != nil {
		return api.StoredImages{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, examineMax)
	defer cancel()
	all, checker := make([]api.StreamImages, len(page.streams)), o.checker()
	n, next := page.examine(func(i int, l imagestream.Listed) {
		all[i] = o.imagesOf(l)
		if all[i].Locked {
			return
		}
		inventory := checker.Inventory(l.Repo)
		for _, r := range l.References() {
			inventory.Has(ctx, r.Digest)
		}
		all[i].Stored = inventory.Stored()
	})
	return api.StoredImages{Streams: all[:n], Continue: next}, nil
}

// QuickCheck implements [api.StreamsOperator].
func (o operator) QuickCheck(ctx context.Context, namespace, from string) (api.QuickCheck, error) {
	page, err := o.readPage(ctx, namespace, from)
	if err != nil {
		return api.QuickCheck{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, examineMax)
	defer cancel()
	repos := make([]meta.RepoName, len(page.streams))
	for i, l := range page.streams {
		repos[i] = l.Repo
	}
	verified := o.owners.Verified(ctx, repos)
	passed, checker := make([]bool, len(repos)), o.checker()
	n, next := page.examine(func(i int, l imagestream.Listed) {
		passed[i] = verified[l.Repo.Namespace()] && o.servedFromHere(ctx, l, checker.Inventory(l.Repo))
	})
	c := api.QuickCheck{Continue: next}
	for i, l := range page.streams[:n] {
		if passed[i] {
			c.Streams++
			c.References += len(l.References())
		} else {
			c.Undecided = append(c.Undecided, l.Repo)
		}
	}
	return c, nil
}

// servedFromHere reports whether all references of a stream are known to be pullable from its own repository.
func (o operator) servedFromHere(ctx context.Context, l imagestream.Listed, inventory *whole.Inventory) bool {
	for _, r := range l.References() {
		if !inventory.Has(ctx, r.Digest) {
			return false
		}
		if _, obstacle := o.locate(ctx, l, r); obstacle != nil {
			return false
		}
	}
	return true
}

func (o operator) checker() whole.Checker {
	return whole.Checker{Meta: o.Meta.DB, Stat: o.Storage.Glance, Admission: admission.New(o.Meta.DB)}
}

// readPage is readStreamPage for the cluster, with the errors of the control API.
func (o operator) readPage(ctx context.Context, namespace, from string) (streamPage, error) {
	if err := o.needStreamsOf(ctx, namespace); err != nil {
		return streamPage{}, err
	}
	page, err := readStreamPage(from, func(token string) ([]imagestream.Listed, string, error) {
		return o.streams.Page(ctx, namespace, token)
	})
	return page, unasked(err)
}

// A streamPage has the streams of one of the cluster's pages that no earlier request has examined.
type streamPage struct {
	streams          []imagestream.Listed // by name
	token, nextToken string               // of the cluster
}

// readStreamPage reads the page at a position. That is the cluster's token, followed by "@" and the last examined
// stream if the page was begun.
func readStreamPage(from string, list func(token string) ([]imagestream.Listed, string, error)) (streamPage, error) {
	token, last, _ := strings.Cut(from, "@")
	streams, nextToken, err := list(token)
	streams = slices.DeleteFunc(streams, func(l imagestream.Listed) bool { return string(l.Repo) <= last })
	slices.SortFunc(streams, func(a, b imagestream.Listed) int { return cmp.Compare(a.Repo, b.Repo) })
	return streamPage{streams, token, nextToken}, err
}

// examine calls f concurrently for the first n streams, and returns the position after them. It examines at least one
// stream, if there is one.
func (p streamPage) examine(f func(int, imagestream.Listed)) (n int, next string) {
	var calls errgroup.Group
	calls.SetLimit(examinersMax)
	began := time.Now()
	for i, l := range p.streams {
		calls.Go(func() error {
			f(i, l)
			return nil
		})
		n++
		if time.Since(began) > beginFor {
			break
		}
	}
	_ = calls.Wait() // no call fails
	if n == len(p.streams) {
		return n, p.nextToken
	}
	return n, p.token + "@" + string(p.streams[n-1].Repo)
}
