package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// TestNodesWithOneConfigurationBecomeOneCluster starts three at once.
func TestNodesWithOneConfigurationBecomeOneCluster(t *testing.T) {
	faketime.Parallel(t)
	addresses, secret := freeAddresses(t, 3), config.NewClusterSecret()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	opened, ended := make(chan error, 3), make(chan error, 3)
	var dirs []string
	for i, at := range addresses {
		cfg := appliance.Config{
			Data: t.TempDir(), Listen: at, Node: fmt.Sprint("n", i), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
			Peers: config.Peers{Addresses: addresses, Secret: secret}, SettleTime: time.Millisecond,
			Election: steadyLeader,
		}
		dirs = append(dirs, cfg.Data)
		go func() { // ends with ctx
			log := slog.New(slog.NewTextHandler(t.Output(), nil)).With("node", cfg.Node)
			a, err := appliance.Open(ctx, forTest(cfg), log)
			opened <- err
			if err == nil {
				err = errors.Join(a.Run(ctx), a.Close())
			}
			ended <- err
		}()
	}
	for range addresses {
		select {
		case err := <-opened:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Error("they do not become one")
		}
	}
	stop()
	for range addresses {
		if err := <-ended; err != nil && !t.Failed() {
			t.Error(err)
		}
	}
	first, err := os.ReadFile(filepath.Join(dirs[0], "tls", "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	for i, dir := range dirs {
		ca, err := os.ReadFile(filepath.Join(dir, "tls", "ca.crt"))
		if err != nil || !bytes.Equal(ca, first) {
			t.Errorf("n%d has another authority, %v", i, err)
		}
		if _, err := os.Stat(filepath.Join(dir, "member")); (err == nil) != (i > 0) {
			t.Errorf("n%d: membership: %v", i, err)
		}
	}
}

// TestWhoDecidedToFoundDoesSoAfterACrash has the directory that the decision leaves, and
// nobody to ask: the others may have heard that this node founds, and wait for it.
func TestWhoDecidedToFoundDoesSoAfterACrash(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 3)
	cfg := appliance.Config{
		Data: t.TempDir(), Listen: addresses[0], Node: "n0", DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
		Peers: config.Peers{Addresses: addresses, Secret: config.NewClusterSecret()},
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	if _, err := appliance.Open(ctx, forTest(cfg), log); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("it does not wait for the others: %v", err)
	}
	if err := os.Mkdir(filepath.Join(cfg.Data, "meta"), 0o700); err != nil {
		t.Fatal(err)
	}
	a, err := appliance.Open(t.Context(), forTest(cfg), log)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Close(); err != nil {
		t.Error(err)
	}
}
