package imagestream

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// The marker is a counter that the leader raises in a ConfigMap, and then in the metadata. If the ConfigMap is behind,
// the cluster was restored from a backup (ADR 168).

const markerKind record.Kind[markerRecord] = "ImageStreamMarker"

// A markerRecord is the registry's side of the marker.
type markerRecord struct {
	Name    string `json:"name"` // of the ConfigMap; random, because registries may share a namespace
	Counter uint64 `json:"counter"`
}

// A marker has both sides, as they were just read.
type marker struct {
	markerRecord
	inCluster uint64 // 0 if the ConfigMap is missing, forbidden or invalid
	version   string // of the ConfigMap; "" if it is missing or forbidden
	forbidden bool
	missing   bool
}

// behind reports whether the cluster may have lost changes that it had accepted.
func (m marker) behind() bool { return m.Counter == 0 || m.inCluster < m.Counter }

func configMaps() kube.Resource { return kube.Resource{Version: "v1", Resource: "configmaps"} }

// checkMarker starts a resync if the cluster was restored during a gap in the watch. It also raises the marker if that
// is due. After an error, the next call decides.
func (t *sender) checkMarker(ctx context.Context) error {
	gap, due := t.relisted.Swap(false), t.untilRaise() <= 0
	if !gap && !due {
		return nil
	}
	if due {
		t.raised = time.Now()
	}
	m, err := t.readMarker(ctx)
	if err == nil && gap {
		err = t.followUnseenDeletions(ctx)
	}
	if err == nil && gap && m.behind() {
		t.Log.InfoContext(ctx, "restoring missing tags of image streams", "marker", m.inCluster, "expected", m.Counter)
		err = t.resync(ctx, nil)
	}
	complete := gap                      // no tag is lost, or a resync restores it
	if err == nil && !gap && m.missing { // the permission may have come after the last gap
		complete, err = t.allListed(ctx)
	}
	switch {
	case err != nil:
		t.relisted.CompareAndSwap(false, gap)
		return err
	case m.behind() && !complete: // the known streams may be older than the restore, so the next list must find it too
		t.unmarked.Store(m.forbidden)
	case m.behind() || due:
		t.unmarked.Store(false)
		if err = t.raiseMarker(ctx, m); err != nil || m.forbidden {
			t.unmarked.Store(true)
		}
	}
	return err
}

// allListed reports whether a new list of the streams has all delivered tags. Then a resync would restore nothing, so
// raising the marker hides no loss.
func (s *Syncer) allListed(ctx context.Context) (bool, error) {
	u := Unlisted{Streams: s.Streams}
	if err := s.Each(ctx, "", u.Note); err != nil {
		return false, err
	}
	all := true
	err := u.Find(ctx, func(meta.RepoName, meta.Tag) { all = false })
	return all, err
}

// untilRaise returns the time until the marker must be raised, at most retryMax.
func (t *sender) untilRaise() time.Duration {
	if !t.unmarked.Load() {
		return retryMax
	}
	return min(retryMax, time.Until(t.raised.Add(t.probe)))
}

func (s *Syncer) readMarker(ctx context.Context) (m marker, err error) {
	if err := markerKind.Load(s.Meta.DB, "", recordName, &m.markerRecord); err != nil {
		return m, err
	}
	if m.Name == "" {
		m.Name = "skerry-marker-" + strings.ToLower(rand.Text()[:10])
		return m, markerKind.Put(ctx, s.Meta, "", recordName, m.markerRecord)
	}
	ctx, cancel := context.WithTimeout(kube.Once(ctx), callMax)
	defer cancel()
	o, err := s.Cluster.Objects(configMaps()).Namespace(s.Cluster.Home()).Get(ctx, m.Name, metav1.GetOptions{})
	m.missing, m.forbidden = apierrors.IsNotFound(err), apierrors.IsForbidden(err)
	if m.missing || m.forbidden {
		return m, nil
	}
	if err != nil {
		return m, fmt.Errorf("read ConfigMap %s/%s: %w", s.Cluster.Home(), m.Name, err)
	}
	text, _, _ := unstructured.NestedString(o.Object, "data", "counter")
	m.inCluster, _ = strconv.ParseUint(text, 10, 63)
	m.version = o.GetResourceVersion()
	return m, nil
}

// raiseMarker raises both counters. A crash in between leaves the cluster ahead, which is harmless. If the cluster
// rejects the change, only the record is raised, because a constant marker would hide every restore.
func (s *Syncer) raiseMarker(ctx context.Context, m marker) error {
	m.Counter = max(m.Counter, m.inCluster) + 1
	err := s.writeMarker(ctx, m)
	if err != nil {
		err = fmt.Errorf("write ConfigMap %s/%s: %w; if a permission is missing, apply access.yaml of this version",
			s.Cluster.Home(), m.Name, err)
		if !refused(err) {
			return err
		}
		s.Log.WarnContext(ctx, "deleted image streams may be created again", "err", err)
	}
	return markerKind.Put(ctx, s.Meta, "", recordName, m.markerRecord)
}

// writeMarker sets the ConfigMap to m.Counter, unless it has changed since it was read.
func (s *Syncer) writeMarker(ctx context.Context, m marker) error {
	ctx, cancel := context.WithTimeout(kube.Once(ctx), callMax)
	defer cancel()
	name := kube.Name{Namespace: s.Cluster.Home(), Name: m.Name}
	if m.version != "" {
		return s.Cluster.Merge(ctx, configMaps(), name,
			fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q}, "data": {"counter": "%d"}}`, m.version, m.Counter))
	}
	o := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": m.Name},
		"data": map[string]any{"counter": strconv.FormatUint(m.Counter, 10)},
	}}
	_, err := s.Cluster.Objects(configMaps()).Namespace(name.Namespace).Create(ctx, o, metav1.CreateOptions{})
	return err
}
