package imagestream_test

import (
	"context"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
)

func TestMirrorSetsOfEachKindAreRead(t *testing.T) {
	w := newWorld(t)
	w.mirrors = map[string]string{
		"config.openshift.io/v1/imagedigestmirrorsets":              `[{"spec": {"imageDigestMirrors": []}}]`,
		"operator.openshift.io/v1alpha1/imagecontentsourcepolicies": `[{"spec": {"repositoryDigestMirrors": []}}]`,
	}
	cluster, err := kube.Find(kube.Config{Kubeconfig: w.file})
	w.must(err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- cluster.Run(ctx) }()
	defer func() {
		cancel()
		w.must(<-ended)
	}()
	w.until("the cluster is known", func() bool { return cluster.Serves("config.openshift.io") })
	docs, err := imagestream.MirrorSets(t.Context(), cluster)
	w.must(err)
	if len(docs) != 2 || !strings.Contains(string(docs[0]), "imageDigestMirrors") ||
		!strings.Contains(string(docs[1]), "repositoryDigestMirrors") {
		t.Errorf("mirror sets are %s", docs)
	}
}

func TestNothingIsAbsentBeforeTheFirstCheck(t *testing.T) {
	w := newWorld(t)
	s := w.node()
	cluster, err := kube.Find(kube.Config{Kubeconfig: w.file})
	w.must(err)
	s.Cluster = cluster
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := imagestream.MirrorSets(ended, cluster); err == nil {
		t.Error("unknown mirror sets count as none")
	}
	if _, err := s.Secrets(ended, "team/app"); err == nil {
		t.Error("unknown pull secrets count as none")
	}
	if _, err := s.Upstreams(ended, "team/app", digest.FromString("layer")); err == nil {
		t.Error("unknown sources count as none")
	}
	w.start(cluster.Run)
	_, err = imagestream.MirrorSets(t.Context(), cluster) // waits for the check
	w.must(err)
}
