package plane

import (
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/test/await"
)

// StartBucket starts an S3 server with one bucket. It returns the endpoint, and the directory with the objects.
func StartBucket(t testing.TB, name, accessKey, secretKey string) (endpoint, dir string) {
	t.Helper()
	root, address := t.TempDir(), await.FreeAddress(t)
	dir = filepath.Join(root, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	launch(t, "versitygw", "--port", address, "--access", accessKey, "--secret", secretKey, "--quiet",
		"posix", "--sidecar", t.TempDir(), root)
	awaitListener(t, "the bucket", address)
	return "http://" + address, dir
}
