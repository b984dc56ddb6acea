//go:build storage

package storage

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/test/await"
)

// openSeaweedFS makes a bucket in the SeaweedFS of all tests.
func openSeaweedFS(t *testing.T) *place {
	t.Helper()
	seaweedFS.begin(t, func(dir string) (end func() string) { return runSeaweedFS(t, dir, &seaweedFS) })
	return seaweedBucket(t, &seaweedFS)
}

// seaweedBucket creates a bucket.
func seaweedBucket(t *testing.T, server *shared) *place {
	t.Helper()
	name := secretName()
	post(t, http.DefaultClient, server.admin+"/buckets/"+name+"/", "")
	p := startProxy(t, server.url, nil)
	return &place{proxy: p, cfg: object.Config{Settings: backend.Settings{
		Kind: "s3", Bucket: name, Endpoint: p.url, KeyID: accessKey, Key: secretKey,
	}}}
}

// runSeaweedFS starts all parts of SeaweedFS in one process. It sends no telemetry.
func runSeaweedFS(t *testing.T, dir string, server *shared, more ...string) (end func() string) {
	t.Helper()
	keys := filepath.Join(dir, "s3.json")
	if err := os.WriteFile(keys, fmt.Appendf(nil,
		`{"identities": [{"name": "skerry", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
		accessKey, secretKey), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := await.OwnAddresses(t, 1)[0]
	host, port, _ := net.SplitHostPort(addr)
	first, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	args := []string{
		"-logtostderr=true", "server", "-dir", dir, "-ip", host, "-ip.bind", host, "-master.telemetry=false",
		"-volume.max=1000", "-s3", "-s3.config", keys, "-s3.port.iceberg=0",
		"-s3.localSocket", filepath.Join(dir, "s3.sock"), "-filer.localSocket", filepath.Join(dir, "filer.sock"),
	}
	var sockets []string // which it leaves behind
	for i, part := range []string{"s3", "filer", "volume", "master"} {
		at := first - 2*i // no other server has this host
		args = append(args, fmt.Sprintf("-%s.port=%d", part, at), fmt.Sprintf("-%s.port.grpc=%d", part, at-1))
		sockets = append(sockets, fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", part, at-1))
	}
	stop := launch(t, addr, "weed", append(args, more...)...)
	waitForSeaweedFS(t, fmt.Sprintf("http://%s:%d/dir/assign", host, first-6))
	server.master = fmt.Sprintf("%s:%d.%d", host, first-6, first-7)
	server.url, server.admin = "http://"+addr, fmt.Sprintf("http://%s:%d", host, first-2)
	return func() string {
		log := stop()
		for _, s := range sockets {
			_ = os.Remove(s)
		}
		return log
	}
}

// waitForSeaweedFS asks the master for room until it gives some twice in a row. A new master gives some once, and then
// none for 15 seconds.
func waitForSeaweedFS(t *testing.T, master string) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	given := 0
	for range 600 {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, master, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		given++
		if resp.StatusCode != http.StatusOK {
			given = 0
		}
		if given == 2 {
			return
		}
		<-tick.C
	}
	t.Fatal("SeaweedFS takes nothing")
}

// openGarage starts Garage with a bucket. Its region is the default one of Garage.
func openGarage(t *testing.T) *place {
	t.Helper()
	const region = "garage"
	id, key := "GK"+strings.Repeat("5", 24), strings.Repeat("6", 64) // it accepts no others
	dir, addr := t.TempDir(), await.OwnAddresses(t, 1)[0]
	host, _, _ := net.SplitHostPort(addr)
	config := filepath.Join(dir, "garage.toml")
	if err := os.WriteFile(config, fmt.Appendf(nil, `
metadata_dir = "%[1]s/metadata"
data_dir = "%[1]s/data"
db_engine = "sqlite"
replication_factor = 1
rpc_secret = "%[2]s"
rpc_bind_addr = "%[3]s:3901"
rpc_public_addr = "%[3]s:3901"
[s3_api]
api_bind_addr = "%[4]s"
s3_region = "%[5]s"
`, dir, key, host, addr, region), 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, addr, "garage", "-c", config, "server")
	garage := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "garage", append([]string{"-c", config}, args...)...)
		var log strings.Builder
		cmd.Stderr = &log
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("garage %s: %v\n%s", strings.Join(args, " "), err, log.String())
		}
		return string(out)
	}
	node, _, _ := strings.Cut(garage("node", "id", "--quiet"), "@")
	garage("layout", "assign", "--zone", "here", "--capacity", "1G", node)
	garage("layout", "apply", "--version", "1")
	garage("bucket", "create", bucket)
	garage("key", "import", "--yes", "-n", "skerry", id, key)
	garage("bucket", "allow", "--read", "--write", bucket, "--key", "skerry")
	p := startProxy(t, "http://"+addr, nil)
	return &place{proxy: p, cfg: object.Config{Settings: backend.Settings{
		Kind: "s3", Bucket: bucket, Region: region, Endpoint: p.url, KeyID: id, Key: key,
	}}}
}
