package node_test

import (
	"testing"

	"skerry.dev/skerry/test/fakes3"
	"skerry.dev/skerry/test/faketime"
)

// A fakeS3 is an object store that runs until the end of its test.
type fakeS3 struct {
	*fakes3.Store
	url string
}

func openS3(t *testing.T) *fakeS3 {
	t.Helper()
	store := fakes3.New()
	srv := faketime.NewServer(store)
	atEnd(t, srv.Close)
	return &fakeS3{store, srv.URL}
}
