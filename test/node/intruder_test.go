package node_test

import (
	"bytes"
	"crypto/rand"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls"
)

// TestNonsenseOfAMemberHarmsNothing has somebody with the cluster's key speak to the
// agreement, whose protocol is the guest's: noise, lengths that promise gigabytes, half a
// message.
func TestNonsenseOfAMemberHarmsNothing(t *testing.T) {
	faketime.Parallel(t)
	log := new(logBuffer)
	n1 := startMember(t, "n1", 0, appliance.Config{}, log)
	token, err := n1.local.Invite(t.Context(), time.Now().Add(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	n2 := startMember(t, "n2", 0, appliance.Config{Join: n1.url, Token: token}, log)

	authority := make([][]byte, 2)
	for i, name := range []string{"ca.crt", "ca.key"} {
		if authority[i], err = os.ReadFile(filepath.Join(n1.data, "tls", name)); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	if err := tls.InstallAuthority(dir, authority[0], authority[1]); err != nil {
		t.Fatal(err)
	}
	intruder, err := tls.OpenPeers(tls.PeersConfig{Dir: dir, Server: "intruder.disk", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	noise := make([]byte, 100_000)
	_, _ = rand.Read(noise) // never fails
	huge := []byte{0xff, 0xff, 0xff, 0xff}
	before := new(runtime.MemStats)
	runtime.ReadMemStats(before)
	for name, message := range map[string][]byte{
		"noise":                noise,
		"no such message":      {200},
		"a string of 4 GiB":    append([]byte{0, 0x81, 0xdb}, huge...),
		"bytes of 4 GiB":       append([]byte{0, 0x81, 0xa1, 'x', 0xc6}, huge...),
		"4 billion entries":    append([]byte{0, 0x81, 0xa7, 'E', 'n', 't', 'r', 'i', 'e', 's', 0xdd}, huge...),
		"a map of 4 billion":   append([]byte{1, 0xdf}, huge...),
		"half a message":       {1, 0x85, 0xa4, 'T', 'e', 'r'},
		"half a snapshot":      {2, 0x81, 0xa4, 'S', 'i', 'z', 'e', 0xcf, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
		"nothing, and no more": {},
	} {
		for _, to := range []*member{n1, n2} {
			c, err := intruder.Dial(faketime.Context(t.Context()), tls.ProtocolRaft, strings.TrimPrefix(to.url, "https://"), "")
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			_, _ = io.Copy(c, bytes.NewReader(message)) // it may be cut off
			t.Cleanup(func() { _ = c.Close() })         // and keeps the connection until then
		}
	}
	password, err := os.ReadFile(filepath.Join(n1.data, "admin-password"))
	if err != nil {
		t.Fatal(err)
	}
	for _, to := range []*member{n1, n2} {
		status, b := to.do(http.MethodPost, "/v2/team/app/blobs/uploads/", nil,
			func(r *http.Request) { r.SetBasicAuth("admin", strings.TrimSpace(string(password))) })
		if status != http.StatusAccepted {
			t.Errorf("upload: %d %s", status, b)
		}
		none := func([]meta.TagRule) ([]meta.TagRule, error) { return nil, nil }
		if err := to.local.ChangeTagRules(t.Context(), none); err != nil {
			t.Errorf("a change: %v", err)
		}
	}
	after := new(runtime.MemStats)
	runtime.ReadMemStats(after)
	if grown := int64(after.Sys) - int64(before.Sys); grown > 256<<20 {
		t.Errorf("it took %d MiB of memory", grown>>20)
	}
	for _, at := range []string{"n1", "n2"} {
		if all := log.String(); !strings.Contains(all, "node sent nonsense") ||
			!strings.Contains(all, "server=intruder.disk") || !strings.Contains(all, "at="+at) {
			t.Errorf("%s does not say who it was:\n%s", at, all)
		}
	}
}
