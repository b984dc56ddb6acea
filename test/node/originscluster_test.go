package node_test

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// Whichever nodes clients ask, a blob of another registry comes once, and has its copies then.
func TestThreeNodesFetchABlobOnce(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	content := layer(1, 8<<20)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	l := newProxy(t, far)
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
