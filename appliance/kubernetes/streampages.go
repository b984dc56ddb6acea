package kubernetes

import (
	"context"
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
	// examineMax limits the work on a page, because OpenShift's router ends a request after 30 seconds. The client
	// examines the rest itself.
	examineMax = 20 * time.Second
	// examinersMax is how many streams of a page are examined concurrently.
	examinersMax = 8
)

// StoredImages implements [api.StreamsOperator].
func (o operator) StoredImages(ctx context.Context, from string) (api.StoredImages, error) {
	ctx, cancel := context.WithTimeout(ctx, examineMax)
	defer cancel()
	page, next, err := o.streamPage(ctx, "", from)
	if err != nil {
		return api.StoredImages{}, err
	}
	all := make([]api.StreamImages, len(page))
	o.examine(page, func(i int, inventory *whole.Inventory) {
		all[i] = o.imagesOf(page[i])
		if all[i].Locked {
			return
		}
		for _, r := range page[i].References() {
			inventory.Has(ctx, r.Digest)
		}
		all[i].Stored = inventory.Stored()
	})
	return api.StoredImages{Streams: all, Continue: next}, nil
}

// QuickCheck implements [api.StreamsOperator].
func (o operator) QuickCheck(ctx context.Context, namespace, from string) (api.QuickCheck, error) {
	ctx, cancel := context.WithTimeout(ctx, examineMax)
	defer cancel()
	page, next, err := o.streamPage(ctx, namespace, from)
	c := api.QuickCheck{Continue: next}
	if err != nil || len(page) == 0 {
		return c, err
	}
	repos := make([]meta.RepoName, len(page))
	for i, l := range page {
		repos[i] = l.Repo
	}
	verified := o.owners.Verified(ctx, repos)
	passed := make([]bool, len(page))
	o.examine(page, func(i int, inventory *whole.Inventory) {
		passed[i] = verified[repos[i].Namespace()] && o.servedFromHere(ctx, page[i], inventory)
	})
	for i, l := range page {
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

// streamPage is [imagestream.Streams.Page] with the errors of the control API.
func (o operator) streamPage(ctx context.Context, namespace, from string) ([]imagestream.Listed, string, error) {
	if err := o.needStreamsOf(ctx, namespace); err != nil {
		return nil, "", err
	}
	page, next, err := o.streams.Page(ctx, namespace, from)
	return page, next, unasked(err)
}

// examine calls f concurrently with the position and the inventory of each stream.
func (o operator) examine(page []imagestream.Listed, f func(int, *whole.Inventory)) {
	checker := whole.Checker{Meta: o.Meta.DB, Stat: o.Storage.Glance, Admission: admission.New(o.Meta.DB)}
	var calls errgroup.Group
	calls.SetLimit(examinersMax)
	for i, l := range page {
		calls.Go(func() error {
			f(i, checker.Inventory(l.Repo))
			return nil
		})
	}
	_ = calls.Wait() // no call fails
}
