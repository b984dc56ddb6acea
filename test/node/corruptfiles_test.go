package node_test

import (
	"bytes"
	"encoding/pem"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func (f *corruptibleNode) readFile(name string) []byte {
	b, err := os.ReadFile(filepath.Join(f.cfg.Data, name))
	f.must(err)
	return b
}

// wantCheckNames checks the stopped node, and expects a problem or an error with the name of a file.
func (f *corruptibleNode) wantCheckNames(name string) {
	f.t.Helper()
	var found string
	err := appliance.Check(f.t.Context(), f.cfg.Data, config.Storage{}, slog.New(slog.DiscardHandler),
		func(p meta.Problem) { found += p.Where + p.What })
	if err != nil {
		found += err.Error()
	}
	if !strings.Contains(found, "/"+name) {
		f.t.Errorf("the check does not name %s: %q", name, found)
	}
}

func TestCorruptIdentityFilesAreRepaired(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	f := all[0]
	if _, err := os.Stat(filepath.Join(f.cfg.Data, datadir.Member)); err != nil { // the founder
		f = all[1]
	}
	intact := map[string][]byte{"node-id": f.readFile("node-id"), "member": f.readFile("member")}
	for fault, corrupt := range map[string]func([]byte){
		"bit":   func(b []byte) { b[len(b)-3] ^= 1 },
		"zeros": func(b []byte) { clear(b) },
	} {
		f.stop()
		for name, content := range intact {
			b := bytes.Clone(content)
			corrupt(b)
			f.writeFile(name, b)
			f.wantCheckNames(name)
		}
		f.start()
		f.push(fault)
		for name, want := range intact {
			if have := f.readFile(name); !bytes.Equal(have, want) {
				t.Errorf("%s: %s has %q, want %q", fault, name, have, want)
			}
		}
	}
}

func TestFilesThatCannotBeRepairedStopTheStartWithARemedy(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	wantRefused := func(name, remedy string) {
		t.Helper()
		a, err := appliance.Open(t.Context(), forTest(f.cfg), slog.New(slog.DiscardHandler))
		if err == nil {
			f.must(a.Close())
		}
		if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), remedy) {
			t.Errorf("start with a corrupt %s: %v", name, err)
		}
		f.wantCheckNames(name)
	}
	cert, _ := pem.Decode(f.readFile("tls/ca.crt"))
	cert.Bytes[20] ^= 1 // in the serial number
	id := strings.TrimSpace(string(f.readFile("node-id")))
	for name, c := range map[string]struct{ content, remedy string }{
		"tls/ca.crt": {string(pem.EncodeToMemory(cert)), "another node or a backup"},
		"tls/ca.key": {"\x00\x00", "another node or a backup"},
		"node-id":    {"other." + strings.Repeat("a", 26), id},
	} {
		intact := f.readFile(name)
		f.writeFile(name, []byte(c.content))
		wantRefused(name, c.remedy)
		f.writeFile(name, intact)
	}
	f.remove("raft/vote") // with it, the copy of the ID
	f.writeFile("node-id", []byte(id+"x"))
	wantRefused("node-id", "write that ID")
	f.remove("node-id")
	wantRefused("node-id", "put back")
}

func TestSingleNodeWithALostEntryServesStalePulls(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	restoreCheckpoint := f.save("meta")
	f.cfg.LogSegmentBytes = mib // so that the log is not truncated
	f.start()
	f.push("intact")
	f.push("doomed")
	f.stop()
	restoreCheckpoint()
	f.flip("raft/*.wal", "doomed")
	f.start()
	f.reports("LogCorrupt")
	local := socketClient(f.cfg.Data).HTTP
	for tag, want := range map[string]int{"intact": http.StatusOK, "doomed": http.StatusNotFound} {
		resp, err := local.Head("http://local/v2/a/b/manifests/" + tag)
		f.must(err)
		if resp.StatusCode != want || !strings.HasPrefix(resp.Header.Get("Warning"), "110 ") {
			t.Errorf("%s: status %d, headers %v", tag, resp.StatusCode, resp.Header)
		}
	}
	status, body := f.local(http.MethodPut, "/v2/a/b/manifests/new", manifestOf([]byte("intact")))
	if status != http.StatusServiceUnavailable {
		t.Errorf("push: status %d, %s", status, body)
	}
}

// The chart gives a single pod a list of peers, too.
func TestASingleNodeWithPeerSettingsServesPullsWithoutItsLog(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	f.cfg.Peers = config.Peers{Addresses: []string{f.cfg.Listen}, Expect: 1, Secret: config.NewClusterSecret()}
	f.remove("raft")
	f.start()
	f.pull("precious")
	f.reports("--salvage")
}

func TestHaltedNodeDoesNotReportALostQuorum(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	f := all[2]
	f.stop()
	f.writeFile("raft/vote", make([]byte, 8192))
	f.start()
	all[0].reports("Remove the node")
	f.pull("precious")
	_, body := f.local(http.MethodGet, api.Prefix+"/status", nil)
	if !strings.Contains(body, "LogCorrupt") || strings.Contains(body, "NoQuorum") {
		t.Errorf("status %s", body)
	}
}

func TestTheCheckReportsTheLostDatabaseFileOfARunningNode(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	check := func() (found string) {
		f.must(socketClient(f.cfg.Data).Check(t.Context(), func(p meta.Problem) { found += p.What }))
		return found
	}
	f.remove("meta/db-00000001.db")
	if found := check(); !strings.Contains(found, "the database file is missing") {
		t.Errorf("the check found %q", found)
	}
	f.reports("MetadataUnverified")
	f.push("later")
	f.stop()
	f.start()
	f.pull("later")
	if found := check(); found != "" {
		t.Errorf("after the restart, the check found %q", found)
	}
}
