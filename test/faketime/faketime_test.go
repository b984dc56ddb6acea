package faketime_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/test/faketime"
)

func TestMain(m *testing.M) {
	faketime.Prepare(m)
	m.Run()
}

func TestParallelRunsItsTestInFakeTime(t *testing.T) {
	faketime.Parallel(t)
	synctest.Sleep(time.Hour) // panics in real time
}

// The same steps run on both networks, so that the one in memory stays like the real one.
func TestBothNetworksBehaveAlike(t *testing.T) {
	if faketime.Active() {
		t.Fatal("real time counts as fake")
	}
	t.Run("system", checkNetwork)
	faketime.Run(t, "memory", checkNetwork)
}

func checkNetwork(t *testing.T) {
	want := func(step string, err, target error) {
		t.Helper()
		if !errors.Is(err, target) {
			t.Fatalf("%s: %v, want %v", step, err, target)
		}
	}
	network := sockets.OrSystem(faketime.Network())

	first, err := network.Listen(t.Context(), "tcp", "127.0.0.1:0")
	want("listen", err, nil)
	address := first.Addr().String()
	_, err = network.Listen(t.Context(), "tcp", address)
	want("listen twice", err, syscall.EADDRINUSE)

	second, err := network.Duplicate(first)
	want("duplicate", err, nil)
	want("close the first listener", first.Close(), nil)
	_, err = first.Accept()
	want("accept after close", err, net.ErrClosed)

	reject := func(string, string, syscall.RawConn) error { return os.ErrPermission }
	_, err = network.Dial(t.Context(), &net.Dialer{Control: reject}, "tcp", address)
	want("dial a rejected address", err, os.ErrPermission)

	client, err := faketime.Dial(t.Context(), "tcp", address)
	want("dial", err, nil)
	_, err = io.WriteString(client, "hello")
	want("write before accept", err, nil)
	server, err := second.Accept()
	want("accept", err, nil)

	want("set a deadline", client.SetReadDeadline(time.Now().Add(time.Millisecond)), nil)
	_, err = client.Read(make([]byte, 1))
	want("read from a silent server", err, os.ErrDeadlineExceeded)

	want("close the client", client.Close(), nil)
	if got, err := io.ReadAll(server); err != nil || string(got) != "hello" {
		t.Errorf("the server has read %q: %v", got, err)
	}
	want("close the server", errors.Join(server.Close(), second.Close()), nil)
}
