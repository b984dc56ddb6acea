package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/tls"
)

// startThree runs three nodes of one registry, as change has them, until the end of the test.
func startThree(t *testing.T, change ...func(node int, c *appliance.Config)) (
	all []*appliance.Appliance, client *http.Client, password string,
) {
	t.Helper()
	addresses, secret := freeAddresses(t, 3), config.NewClusterSecret()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()} // they go after what is cleaned up below
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	atEnd(t, func() {
		stop()
		running.Wait()
	})
	all = make([]*appliance.Appliance, len(addresses))
	var opening sync.WaitGroup
	host, _, err := net.SplitHostPort(addresses[0])
	if err != nil {
		t.Fatal(err)
	}
	for i, at := range addresses {
		cfg := appliance.Config{
			Names: []string{host},
			Data:  dirs[i], Listen: at, Node: fmt.Sprint("n", i), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
			Peers: config.Peers{Addresses: addresses, Secret: secret}, SettleTime: time.Millisecond,
			Election: steadyLeader,
		}
		for _, f := range change {
			f(i, &cfg)
		}
		dirs[i] = cfg.Data
		opening.Add(1)
		running.Go(func() { // ends with ctx
			log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("node", cfg.Node)
			a, err := appliance.Open(ctx, smallFiles(cfg), log)
			all[i] = a
			opening.Done()
			if err == nil {
				err = errors.Join(a.Run(ctx), a.Close())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	opening.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for _, dir := range dirs {
		if b, err := os.ReadFile(filepath.Join(dir, "admin-password")); err == nil {
			password = strings.TrimSpace(string(b))
		}
	}
	ca, err := os.ReadFile(filepath.Join(dirs[0], "tls", "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	transport, err := tls.HTTPTransport(ca)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(transport.CloseIdleConnections)
	return all, &http.Client{Transport: transport}, password
}

// Whichever nodes clients ask, a blob of another registry comes once, and has its copies then.
func TestThreeNodesFetchABlobOnce(t *testing.T) {
	t.Parallel()
	far := start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 8<<20)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newLine(t, far)
	nodes, client, password := startThree(t)
	first := &node{t: t, url: "https://" + nodes[0].Addr().String(), password: password, over: client}
	first.giveLogin(l.host, far.password)
	if err := importImage(t, nodes[0], "team/app", "live", l.host+"/org/app", d); err != nil {
		t.Fatal(err)
	}
	get := func(a *appliance.Appliance) error {
		at := "https://" + a.Addr().String() + blobPath("team/app", content)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, at, nil)
		if err != nil {
			return err
		}
		req.SetBasicAuth("admin", password)
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		got, err := io.ReadAll(resp.Body)
		if err == nil && string(got) != string(content) {
			err = fmt.Errorf("status %d and %d bytes", resp.StatusCode, len(got))
		}
		return err
	}
	var clients sync.WaitGroup
	for _, a := range append(nodes, nodes...) {
		clients.Go(func() {
			if err := get(a); err != nil {
				t.Error(err)
			}
		})
	}
	clients.Wait()
	if n := l.gets(blobPath("org/app", content)); n != 1 {
		t.Errorf("it was fetched %d times", n)
	}
	l.cut.Store(true)
	for _, a := range nodes {
		if err := get(a); err != nil {
			t.Errorf("without the other registry: %v", err)
		}
	}
}
