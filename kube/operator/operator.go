package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/kube/standby"
)

const (
	// lookEvery is the time between two rounds. A changed Config starts a round at once.
	lookEvery = 10 * time.Second
	lookSoon  = time.Second      // the pause while the cluster has not answered yet
	lookMax   = 30 * time.Second // how long a round may take
)

// ErrNotStored is wrapped by the errors of a [Registry] that cannot change its metadata.
var ErrNotStored = errors.New("the registry cannot store the objects of the cluster")

// A Registry is the registry that the objects configure. Documents are JSON.
type Registry interface {
	// Object returns the registry's copy of an object, without its status. If there is none, it returns the default for
	// kinds with a single object, and nil for others.
	Object(k resource.Kind, name string) ([]byte, error)
	// Take stores an object. If the object is invalid, it returns what is wrong, and the previous one stays in force.
	Take(ctx context.Context, doc []byte) (wrong string, err error)
	// Follow copies all Secrets and ConfigMaps that the registry uses from the [Source], and returns their states.
	// incoming are the references of the objects that Take is about to get.
	Follow(ctx context.Context, incoming []resource.Reference) (map[resource.Reference]resource.ReferenceStatus, error)
	// Note stores the result of a round, for all nodes.
	Note(ctx context.Context, came resource.Kubernetes) error
	// Noted returns the result that Note has stored last, or the zero value.
	Noted() (resource.Kubernetes, error)
	// Status returns the single object of a kind with its status, which includes the result of the last round.
	Status(k resource.Kind) ([]byte, error)
	// CA returns the certificate of the registry's own CA, in PEM. It returns nil if the registry's certificates come from
	// elsewhere.
	CA() []byte
}

// Config has what an [Operator] needs. Only Standby may be nil.
type Config struct {
	Cluster  *kube.Cluster
	Registry Registry
	Standby  *standby.Watch
	Data     string // the data directory of the registry, which determines its volume
	Log      *slog.Logger
}

// An Operator configures the registry through the objects of a cluster. Only the leader may run it.
type Operator struct {
	cfg Config

	// Only Run uses these fields.
	told    string                   // the result of the last round
	set     string                   // the StatefulSet of this pod; empty until it is known
	last    *object                  // the last step of a removal, until it is done
	written map[string]writtenStatus // by kind

	migration     standby.Facts // as of the start of the round
	clusterID     string        // as of the start of the round; empty if unknown
	shared        bool          // whether the round shares the Config with OpenShift's operator
	outdated      bool          // whether something changed during the round
	followed      bool          // whether the round has called Follow of the Registry
	prunerWarning string        // why the CronJob does not follow the ImagePruner, or empty
}

// New returns an Operator. It does nothing until [Operator.Run] is called.
func New(cfg Config) *Operator {
	return &Operator{cfg: cfg, told: "nothing", written: map[string]writtenStatus{}}
}

// Run applies the objects in rounds, until ctx ends.
func (o *Operator) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		config, err := o.runRound(ctx)
		if ctx.Err() == nil {
			o.report(ctx, err)
			pause := lookEvery
			if errors.Is(err, kube.ErrUnavailable) || o.outdated {
				pause = lookSoon
			}
			o.outdated = false
			o.wait(ctx, pause, config)
		}
	}
	return nil
}

// A notManagedError is the reason why the cluster's objects do not configure this registry.
type notManagedError string

// Error implements error.
func (s notManagedError) Error() string { return string(s) }

// report logs the result of a round if it differs from the previous one.
func (o *Operator) report(ctx context.Context, err error) {
	text, back := "", notManagedError("")
	if err != nil {
		text = err.Error()
	}
	if text == o.told {
		return
	}
	o.told = text
	switch {
	case err == nil:
		o.cfg.Log.InfoContext(ctx, "registry configured by the cluster's objects")
	case errors.As(err, &back):
		o.cfg.Log.InfoContext(ctx, "registry not configured by the cluster's objects", "why", text)
	case !errors.Is(err, kube.ErrUnavailable): // package kube logs that
		o.cfg.Log.WarnContext(ctx, "objects of the cluster not applied completely", "err", err)
	}
}

// runRound runs one round. It returns the Config that it has applied.
func (o *Operator) runRound(ctx context.Context) (*unstructured.Unstructured, error) {
	o.followed = false
	config, err := o.applyConfig(ctx)
	if o.followed || errors.Is(err, kube.ErrUnavailable) {
		return config, err
	}
	// The registry's own objects need their Secrets even if the Config is not for this registry.
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	_, failed := o.cfg.Registry.Follow(ctx, nil)
	return config, cmp.Or(failed, err)
}

// applyConfig applies the objects of the cluster if they are for this registry, and returns the applied Config.
func (o *Operator) applyConfig(ctx context.Context) (*unstructured.Unstructured, error) {
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	config, err := o.checkManaged(ctx)
	if err != nil {
		return nil, o.leaveAlone(ctx, config, err)
	}
	if config, err = o.answer(ctx, config); err != nil {
		o.outdated = apierrors.IsConflict(err)
		return nil, err
	}
	applied, err := o.follow(ctx)
	// The status must still show the cause, such as a full disk.
	if errors.Is(err, ErrNotStored) && config != nil && !o.migration.Standby() {
		_, failed := o.tellHealth(ctx, config)
		return config, errors.Join(err, failed)
	}
	return applied, err
}

// follow applies the objects of the cluster, and writes their status. It returns the Config that it has applied.
func (o *Operator) follow(ctx context.Context) (*unstructured.Unstructured, error) {
	set, err := o.ownSet(ctx)
	if err != nil {
		return nil, err
	}
	if o.clusterID, err = o.readClusterID(ctx); err != nil {
		return nil, err
	}
	in, err := o.importObjects(ctx, set)
	// A suspension must reach the CronJob even if the registry cannot store the objects.
	o.followPruner(ctx, in.objects[resource.PrunerKind], err == nil && in.invalid[resource.PrunerKind] == "")
	if err != nil {
		return nil, err
	}
	config := in.objects[resource.ConfigKind]
	if config == nil {
		return nil, o.leaveAlone(ctx, nil, notManagedError("it has no Config"))
	}
	s, err := o.observe(ctx, set, in)
	if err != nil {
		return config, err
	}
	w := s.desired()
	o.outdated = o.outdated || asks(config) // the question came during this round
	notAmended := o.amend(ctx, s, &w)
	failed := slices.Concat(w.wrong, notAmended, o.apply(ctx, w.apply, w.remove))
	w.came.Trouble, w.came.Failed = lines(in.missing, failed), lines(failed)
	w.came.Trust = lines(o.apply(ctx, w.trust, nil))
	w.came.Server = o.cfg.Cluster.Status().Server
	w.came.ClusterID = o.clusterID
	w.came.Kinds = in.kinds()
	w.came.Invalid = in.invalid
	w.came.Unknown = in.unknown
	w.came.PrunerJob = o.prunerWarning
	if o.shared {
		w.came.Hazards = o.hazards(ctx, config)
	}
	if err := o.cfg.Registry.Note(ctx, w.came); err != nil {
		return config, err
	}
	switch {
	case o.migration.Standby():
		err = o.removeCondition(ctx, config)
	case o.shared:
		err = o.writeCondition(ctx, config, w.came.Hazards)
	default:
		err = o.writeStatuses(ctx, in, s.release)
	}
	if err != nil {
		return config, err
	}
	if err := o.finishRemoval(ctx, s, w.last); err != nil || w.came.Trouble == "" {
		return config, err
	}
	return config, errors.New(w.came.Trouble)
}

// leaveAlone puts the registry's own objects back into force, if it is certain that the cluster's objects are not for
// this registry. config may be nil.
func (o *Operator) leaveAlone(ctx context.Context, config *unstructured.Unstructured, why error) error {
	if back := notManagedError(""); !errors.As(why, &back) {
		return why
	}
	var came resource.Kubernetes
	if errors.Is(why, errContested) {
		came.Hazards = append([]string{why.Error()}, o.hazards(ctx, config)...)
	}
	return errors.Join(why, o.cfg.Registry.Note(ctx, came), o.publishCA(ctx))
}

// finishRemoval does the last step of a removal, which stops all pods, including this one.
func (o *Operator) finishRemoval(ctx context.Context, s observedState, last *object) error {
	if last != nil {
		o.last = last
	}
	if s.state() != resource.Removed {
		o.last = nil
	}
	if o.last == nil {
		return nil
	}
	o.cfg.Log.WarnContext(ctx, "registry removed; all its pods are stopped, including this one", "workload", o.last.name)
	if err := o.applyOne(ctx, *o.last); err != nil {
		return err
	}
	o.last = nil
	return nil
}

// checkManaged returns the cluster's Config, or nil if there is none yet. It returns a [notManagedError] if the Config
// is not for this registry, and another error while that is unknown. It sets o.shared and o.migration.
func (o *Operator) checkManaged(ctx context.Context) (*unstructured.Unstructured, error) {
	k, _ := resource.KindOf(resource.ConfigKind)
	switch c := o.cfg.Cluster; {
	case c.Lacks(k.Group):
		return nil, notManagedError("it has no " + k.Group)
	case !c.Serves(k.Group):
		return nil, fmt.Errorf("%w: it has not responded yet", kube.ErrUnavailable)
	}
	config, err := o.objects(kindOf(k), "").Get(ctx, resource.SingleName, metav1.GetOptions{})
	if apierrors.IsForbidden(err) {
		return nil, notManagedError("we may not read them: apply packaging/kubernetes/operator.yaml")
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("read %s: %w", k.Short, err)
	}
	// Two registries that follow one object would undo each other's changes forever.
	if err != nil {
		config = nil
	} else if whose := config.GetAnnotations()[registryNote]; whose != "" && whose != o.cfg.Cluster.Home() {
		return nil, notManagedError(fmt.Sprintf("they are for the registry in namespace %s (annotation %s)",
			whose, registryNote))
	}
	if o.migration, err = o.cfg.Standby.Read(ctx); err != nil {
		return nil, err
	}
	o.shared, err = o.checkShared(ctx, config)
	return config, err
}

// wait returns after the pause, or when the Config has changed or has a question of another node.
func (o *Operator) wait(ctx context.Context, pause time.Duration, config *unstructured.Unstructured) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	if config != nil {
		k, _ := resource.KindOf(resource.ConfigKind)
		w, err := o.objects(kindOf(k), "").Watch(ctx, metav1.ListOptions{
			FieldSelector: "metadata.name=" + resource.SingleName, ResourceVersion: config.GetResourceVersion(),
		})
		if err == nil {
			defer w.Stop()
			for e := range w.ResultChan() {
				now, is := e.Object.(*unstructured.Unstructured)
				if !is || e.Type == watch.Error {
					break // out of the watch, and wait for the rest of the pause
				}
				if e.Type == watch.Deleted || now.GetGeneration() != config.GetGeneration() || asks(now) {
					return
				}
			}
		}
	}
	<-ctx.Done()
}
