package kubernetes

import (
	"context"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// Operator returns the part of the control API that is about the Kubernetes cluster.
func (i *Integration) Operator(components Components) interface {
	api.CatalogsOperator
	api.StreamsOperator
} {
	return operator{i, components}
}

// operator implements the part of the control API that is about the Kubernetes cluster.
type operator struct {
	*Integration
	components Components
}

// Streams implements [api.StreamsOperator].
func (o operator) Streams(ctx context.Context) (s api.Streams, err error) {
	if o.kube == nil {
		return s, errNoKubernetes
	}
	box, err := o.Meta.Outbox()
	if err != nil {
		return s, err
	}
	s = api.Streams{
		Kubernetes: *o.Status(), APIs: o.apis(),
		Kept: box.To != "", Waiting: box.Size, Rejected: []api.RejectedChange{},
	}
	err = o.messages(ctx, func(m meta.Message) error {
		switch {
		case m.Problem == "" && (s.Oldest == nil || m.Time.Before(*s.Oldest)):
			s.Oldest = &m.Time
		case m.Problem != "" && len(s.Rejected) < shownMax:
			s.Rejected = append(s.Rejected, api.RejectedChange{
				Repository: m.Repo, Tag: m.Tag, Change: m.Change, Time: m.Time, Problem: m.Problem,
			})
		}
		return nil
	})
	if err != nil {
		return s, err
	}
	if err := imagestream.Check(ctx, o.kube); err != nil {
		s.Error = err.Error()
	}
	if !s.Kept {
		return s, nil
	}
	s.NamelessCount, s.Nameless, err = o.nameless(ctx)
	return s, err
}

// RetryStreams implements [api.StreamsOperator].
func (o operator) RetryStreams(ctx context.Context) (n int, err error) {
	if o.kube == nil {
		return 0, errNoKubernetes
	}
	if o.kube.Serves(kube.StreamsGroup) {
		if err := imagestream.Retry(ctx, o.Meta, ""); err != nil {
			return 0, err
		}
	}
	var aside []meta.Message
	err = o.messages(ctx, func(m meta.Message) error {
		if m.Problem != "" {
			aside = append(aside, m)
		}
		if len(aside) < messagesPage {
			return nil
		}
		n += len(aside)
		defer func() { aside = nil }()
		return o.Meta.TellAgain(ctx, aside)
	})
	if err != nil || len(aside) == 0 {
		return n, err
	}
	return n + len(aside), o.Meta.TellAgain(ctx, aside)
}

// errNoKubernetes is the error of requests about image streams on a node without a Kubernetes cluster.
var errNoKubernetes = fmt.Errorf(
	"%w: this node has no Kubernetes cluster; run it in a pod, or set kubeconfig", api.ErrInvalid)

const (
	// shownMax limits the names and the changes in an answer.
	shownMax = 20
	// messagesPage is the number of messages, or names, that are read at a time.
	messagesPage = 1000
)

// nameless returns the number of repositories whose names cannot be those of image streams, and the first of them.
func (i *Integration) nameless(ctx context.Context) (n int, first []meta.RepoName, err error) {
	for last, more := "", true; more && ctx.Err() == nil; {
		var names []meta.RepoName
		if names, more, err = i.Meta.Repositories(last, messagesPage); err != nil {
			return n, first, err
		}
		for _, name := range names {
			last = string(name)
			if imagestream.CanBe(name) || name.Original() != name {
				continue
			}
			n++
			if len(first) < shownMax {
				first = append(first, name)
			}
		}
	}
	return n, first, ctx.Err()
}

// messages calls f for each message in the outbox.
func (i *Integration) messages(ctx context.Context, f func(meta.Message) error) error {
	for last, more := (meta.Message{}), true; more; {
		var page []meta.Message
		var err error
		if page, more, err = i.Meta.Messages(last, messagesPage); err != nil {
			return err
		}
		for _, m := range page {
			if err := f(m); err != nil {
				return err
			}
			last = m
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}
