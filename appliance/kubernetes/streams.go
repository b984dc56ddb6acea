package kubernetes

import (
	"context"
	"math"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/imagestream"
)

// keepStreams keeps the image streams of the cluster and the repositories in step. It runs while this node leads.
func (i *Integration) keepStreams(ctx context.Context) error {
	return imagestream.New(imagestream.Config{
		Streams: i.streams, Pulls: i.pulls, Blob: i.Storage.ReadBlob, Import: i.Import, Host: i.Objects.ImageHost,
		Log: i.Log, Metrics: i.metrics, Busy: i.Busy, Admission: admission.New(i.Meta.DB),
		MayTag: i.MayTag, Standby: i.standby,
	}).Run(ctx)
}

// StreamProblems returns the state of a migration, missing permissions, and the changes and tags that are stuck. Only
// the leader knows what is stuck. It reads only memory.
func (i *Integration) StreamProblems() (all []problem.Problem) {
	if i.kube == nil {
		return nil
	}
	all = i.migrationProblems()
	if missing := i.kube.Status().MissingPermissions; missing != "" {
		all = append(all, problem.PermissionsMissing.
			New("It may not "+missing+". Apply the manifests or the chart of this version."))
	}
	rejected, unresolved := i.metrics.Stuck()
	if rejected > 0 {
		all = append(all, problem.StreamChangesRejected.New("Run: skerry kube status").
			Titled("The cluster rejects "+english.Plural(rejected, "change", "")+" of image streams."))
	}
	if unresolved > 0 && !i.standby.Active() { // in standby, each push is missing until the next load
		all = append(all, problem.StreamTagsBehind.New("Run: skerry kube check").
			Titled(english.Plural(unresolved, "tag", "")+" cannot follow an image stream."))
	}
	return all
}

// waitingChanges returns the metric for the size of the outbox, which every node has.
func (i *Integration) waitingChanges() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "skerry_imagestream_waiting_changes",
		Help: "Changes that image streams have not received yet, or have rejected.",
	}, func() float64 {
		box, err := i.Meta.Outbox()
		if err != nil {
			return math.NaN()
		}
		return float64(box.Size)
	})
}

// forgetStreams closes the outbox if no node has a Kubernetes cluster any more. Otherwise the outbox would grow without
// a reader.
func (i *Integration) forgetStreams(ctx context.Context) error {
	for wait.For(ctx, forgetAfter) {
		if err := i.CloseOutbox(ctx); err != nil {
			i.Log.WarnContext(ctx, "cannot close the outbox for image streams", "err", err)
		}
	}
	return nil
}

// forgetAfter is long enough to learn from the other nodes whether they have a cluster.
const forgetAfter = 10 * time.Minute

// CloseOutbox removes the changes for image streams, unless another node has a Kubernetes cluster. It must only be
// called on a node without one.
func (i *Integration) CloseOutbox(ctx context.Context) error {
	box, err := i.Meta.Outbox()
	if err != nil || box.To == "" || i.Cluster.FollowedElsewhere() != nil {
		return err
	}
	return i.Meta.OpenOutbox(ctx, "")
}
