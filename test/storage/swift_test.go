//go:build storage

package storage

import (
	"flag"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/test/await"
)

var onlySwift = flag.Bool("swift", false, "use OpenStack Swift in place of the other stores; see make swift")

const (
	debianPython = "/usr/bin/python3" // only this one finds Debian's modules
	swiftScript  = "testdata/openstack.py"
)

// openSwift makes a bucket in the Swift of all tests. Requests go to its S3 interface, and Keystone checks them.
func openSwift(t *testing.T) *place {
	t.Helper()
	swift.begin(t, func(dir string) (end func() string) { return runSwift(t, dir) })
	name := secretName()
	openstack(t, "bucket", swift.admin, swift.url, name)
	p := startProxy(t, swift.url, nil)
	return &place{proxy: p, cfg: object.Config{Settings: backend.Settings{
		Kind: "s3", Bucket: name, Endpoint: p.url, KeyID: accessKey, Key: secretKey,
	}}}
}

// runSwift starts Keystone and the four servers of Swift.
func runSwift(t *testing.T, dir string) (end func() string) {
	t.Helper()
	servers := []string{"keystone", "proxy", "account", "container", "object"}
	addresses := await.OwnAddresses(t, len(servers))
	host, firstPort, _ := net.SplitHostPort(addresses[0])
	openstack(t, "configure", dir, host, firstPort)
	var ends []func() string
	for i, name := range servers {
		config := filepath.Join(dir, name+".conf")
		ends = append(ends, launch(t, addresses[i], debianPython, swiftScript, "serve", config, addresses[i]))
	}
	openstack(t, "credentials", "http://"+addresses[0], accessKey, secretKey)
	swift.admin, swift.url = "http://"+addresses[0], "http://"+addresses[1]
	return func() string {
		var logs strings.Builder
		for _, end := range ends {
			logs.WriteString(end())
		}
		return logs.String()
	}
}

func openstack(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), debianPython, append([]string{swiftScript}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", swiftScript, args[0], err, out)
	}
}
