package node_test

import (
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// writeKey writes a file with a key for a bucket.
func writeKey(t *testing.T, file, id string) {
	t.Helper()
	text := "[default]\naws_access_key_id=" + id + "\naws_secret_access_key=x\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAChangedKeyOfTheBucketNeedsNoRestart(t *testing.T) {
	faketime.Parallel(t)
	s3, file := openS3(t), filepath.Join(t.TempDir(), "key")
	writeKey(t, file, "revoked")
	n := start(t, appliance.Config{Data: t.TempDir(), Storage: config.Storage{
		Kind: "s3", Bucket: "images", Endpoint: s3.url, KeyFile: file,
	}})
	writeKey(t, file, "good")
	eventuallySlow(t, "the registry has reopened", n.reopened.Load)
	n.putImage("team/app", "1", []byte("{}"), layer(1, 100))
}
