package node_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/faketime"
)

// holdLargeTransfers forwards connections. Each passes only its first 256 KiB to the target until release.
func holdLargeTransfers(t *testing.T, address, target string) (release func()) {
	t.Helper()
	l, err := faketime.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })

	released := make(chan struct{})
	forward := func(in net.Conn) {
		defer in.Close()
		out, err := faketime.Dial(t.Context(), "tcp", target)
		if err != nil {
			return
		}
		go func() { // ends with either connection, after release
			defer out.Close()
			if _, err := io.CopyN(out, in, 256<<10); err == nil {
				<-released
				_, _ = io.Copy(out, in)
			}
		}()
		_, _ = io.Copy(in, out)
	}
	go func() { // ends with l
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go forward(in)
		}
	}()
	return sync.OnceFunc(func() { close(released) })
}

func TestPushesWorkWhileANewNodeCatchesUp(t *testing.T) {
	faketime.Parallel(t)
	at := freeAddresses(t, 3)
	s := startCluster(t, at[:1])
	s.takesPush(0, "first")
	n := s.public(0)
	var padding strings.Builder
	for padding.Len() < 1<<20 {
		padding.WriteString(rand.Text())
	}
	large := fmt.Appendf(nil, `{"annotations":{"padding":%q},%s`, &padding, manifestOf([]byte("first"))[1:])
	n.want(http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/large", manifestType, large)

	second := s.next(at[1])
	second.Advertise = at[2]
	release := holdLargeTransfers(t, at[2], at[1])
	var joining sync.WaitGroup
	joining.Go(func() { runNode(t, second) })
	defer joining.Wait()
	defer release()
	succeeds(t, "the node catches up", func() error {
		members, err := s.local(0).Members(t.Context())
		if err == nil && !strings.Contains(fmt.Sprint(members), "catching up") {
			return fmt.Errorf("members %+v", members)
		}
		return err
	})

	push := func(name string) {
		t.Helper()
		n.putBlob("team/app", []byte(name))
		n.want(http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/"+name, manifestType, manifestOf([]byte(name)))
	}
	copied := func(name string) error {
		sum := digest.FromString(name).Encoded()
		_, err := os.Stat(filepath.Join(second.Data, "storage", "blobs", "sha256", sum[:2], sum))
		return err
	}
	push("during")

	release()
	joining.Wait()
	s.recorded([]string{at[0], at[2]})
	push("after")
	if err := copied("after"); err != nil {
		t.Errorf("a push after the join has one copy: %v", err)
	}
	succeeds(t, "the earlier push gets its second copy", func() error { return copied("during") })
}
