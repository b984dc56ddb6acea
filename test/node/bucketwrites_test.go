package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

func TestTheStatusNamesABucketThatRefusesWrites(t *testing.T) {
	faketime.Parallel(t)
	s3 := openS3(t)
	n := start(t, appliance.Config{Data: t.TempDir(), Storage: config.Storage{
		Kind: "s3", Bucket: "images", Endpoint: s3.url, KeyID: "good", Key: "secret",
	}})
	n.push("team/app", "1", []byte("1"))
	s3.ReadOnly.Store(true)
	if code, _ := n.putBlob("team/app", []byte("2")); code == http.StatusCreated {
		t.Fatal("the blob was accepted")
	}
	got := n.verdict()
	for _, want := range []string{"BucketWritesFail", "AccessDenied", "check the right to write", "pushes can fail"} {
		if !strings.Contains(got, want) {
			t.Errorf("the status lacks %q: %s", want, got)
		}
	}
	s3.ReadOnly.Store(false)
	n.push("team/app", "2", []byte("2"))
	if got := n.verdict(); strings.Contains(got, "pushes can fail") {
		t.Errorf("after a push: %s", got)
	}
}
