package node_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func (n *node) countsAsUnused() bool {
	n.t.Helper()
	hello, err := n.a.Parts().Cluster.Hello(n.t.Context())
	n.noError(err)
	return hello.Unused
}

func TestLookingAtARegistryIsNoUse(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), ObjectsDir: t.TempDir()}
	const object = "{apiVersion: imageregistry.operator.openshift.io/v1, kind: ImagePruner, metadata: {name: cluster}, " +
		"spec: {keepTagRevisions: 7}}"
	if err := os.WriteFile(filepath.Join(cfg.ObjectsDir, "pruner.yaml"), []byte("---\n"+object), 0o600); err != nil {
		t.Fatal(err)
	}
	n := start(t, cfg)
	_, err := n.a.ReloadObjects(t.Context())
	n.noError(err)
	n.status()
	for _, path := range []string{"/v2/_catalog", "/metrics", "/readyz/writes", "/console/", "/v2/a/b/manifests/1"} {
		n.do(http.MethodGet, path, "", nil)
	}
	n.stop()
	if !start(t, cfg).countsAsUnused() {
		t.Error("the registry counts as used")
	}
}

func TestWhatCountsAsAUse(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*node){
		"a blob": func(n *node) { n.putBlob("team/app", []byte("one")) },
		"a change": func(n *node) {
			n.noError(n.a.Parts().Meta.PutAccount(n.t.Context(), meta.Account{Name: "ann", Secret: rand.Text()}))
		},
		"automatic content": func(n *node) {
			d := imageOfBlob(nil).Digest
			n.noError(n.a.Parts().Meta.LinkBlob(cluster.Automatic(n.t.Context()), "team/app", d, 1, ""))
		},
		"a restore": func(n *node) {
			var archive bytes.Buffer
			n.noError(n.client().Backup(n.t.Context(), &archive))
			n.data = restored(n.t, archive.Bytes())
			n.noError(os.WriteFile(filepath.Join(n.data, datadir.AdminPassword), nil, 0o600))
		},
		"a moved log": func(n *node) {
			n.stop()
			log, elsewhere := filepath.Join(n.data, datadir.Raft), filepath.Join(n.t.TempDir(), "log")
			n.noError(errors.Join(os.Rename(log, elsewhere), os.Symlink(elsewhere, log)))
		},
	} {
		faketime.Run(t, name, func(t *testing.T) {
			n := start(t, appliance.Config{Data: t.TempDir()})
			use(n)
			n.stop()
			if start(t, appliance.Config{Data: n.data}).countsAsUnused() {
				t.Error("the registry counts as unused")
			}
		})
	}
}

func TestAnUnusedRegistryIsSetAsideOnlyForAValidToken(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	s := startCluster(t, addresses[:1])
	joining := s.next(addresses[1])
	alone := joining
	alone.Join, alone.Token = "", ""
	runNode(t, alone)()
	wantAside := func(want int) {
		t.Helper()
		if found, _ := filepath.Glob(filepath.Join(alone.Data, "unused-*", datadir.AdminPassword)); len(found) != want {
			t.Errorf("set aside: %v, want %d", found, want)
		}
	}

	wrong, parts := joining, strings.Split(joining.Token, ".")
	parts[2] = strings.Repeat("a", len(parts[2]))
	wrong.Token = strings.Join(parts, ".")
	if a, err := appliance.Open(t.Context(), forTest(wrong), discardLogger()); err == nil {
		t.Fatal("a wrong token is accepted", a.Close())
	}
	wantAside(0)
	runNode(t, joining)
	s.recorded(addresses)
	wantAside(1)
}

func TestARegistryThatIsGivenUpAcknowledgesNothing(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	older := startCluster(t, addresses[:1])
	older.stopAll()
	used := startCluster(t, addresses[1:])
	used.takesPush(0, "one")
	used.move(addresses[1:])

	cfg := older.cfgs[0]
	cfg.Node, cfg.Peers = "older", config.Peers{Addresses: addresses, Secret: used.cfgs[0].Peers.Secret}
	a, err := appliance.Open(t.Context(), forTest(cfg), discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	running, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	if err := a.Run(running); !errors.Is(err, appliance.ErrReopen) {
		t.Errorf("the run ends with %v", err)
	}
	for _, ctx := range []context.Context{t.Context(), cluster.Automatic(t.Context())} {
		if err := a.Parts().Meta.PutSecret(ctx, "late", nil); !errors.Is(err, cluster.ErrGivenUp) {
			t.Errorf("a late change gets %v", err)
		}
	}
	if a, err = a.Reopen(t.Context()); err != nil {
		t.Fatal(err)
	}
	stats, err := a.Parts().Meta.Stats()
	if err := errors.Join(err, a.Close()); err != nil || stats.Manifests != 1 {
		t.Errorf("after the join, the node has %d images: %v", stats.Manifests, err)
	}
}

func TestTwoUsedRegistriesShowTheirImages(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 2)
	s, other := startCluster(t, addresses[:1]), startCluster(t, addresses[1:])
	s.takesPush(0, "one")
	other.takesPush(0, "two")
	other.takesPush(0, "three")
	other.cfgs[0].Node = "n1"
	s.cfgs, s.stops = append(s.cfgs, other.cfgs...), append(s.stops, other.stops...)
	s.move(addresses)
	s.reports(1, "TwoRegistries", "n0 has 1 image; n1 has 2 images")
}
