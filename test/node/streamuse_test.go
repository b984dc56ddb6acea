package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// The registry repeats each of its tags in an image stream. Only a tag that a person has made there is a use.
func TestAnImageStreamThatRepeatsATagDoesNotKeepIt(t *testing.T) {
	faketime.Parallel(t)
	tags := []string{"removed", "old", "runs", "promoted", "newest"}
	of := func(tag string) digest.Digest { return digest.FromBytes(manifestOf([]byte(tag))) }
	stream := func(name, spec string, tags ...string) string {
		var status []string
		for _, tag := range tags {
			status = append(status, fmt.Sprintf(`{"tag": %q, "items": [{"image": %q}]}`, tag, of(tag)))
		}
		return fmt.Sprintf(`{"kind": "ImageStream", "apiVersion": "image.openshift.io/v1", "spec": {"tags": [%s]},
			"metadata": {"name": %q, "namespace": "team"}, "status": {"tags": [%s]}}`, spec, name, strings.Join(status, ","))
	}
	promoted := `{"name": "promoted", "from": {"kind": "ImageStreamImage", "name": "app@` + of("promoted").String() + `"}}`
	url := fakeKubernetes(t, "team/app:runs", stream("app", "", tags...), stream("live", promoted, "promoted"))
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, url)})
	for _, tag := range tags {
		n.push("team/app", tag, []byte(tag))
	}
	q := api.ImagesRequest{Images: []string{"team/app:removed", "team/app:runs", "team/app:promoted"}}
	var r api.ImagesReport
	succeeds(t, "the first read of the cluster", func() (err error) {
		r, err = n.client().DeleteImages(t.Context(), q, silent)
		return err
	})
	if got := editSummary(r); len(r.Refused) != 2 || !strings.Contains(got, "team/app[removed]") {
		t.Errorf("deleted %s", got)
	}
	n.apply(retentionHead + `  - {repositories: ["*"], keep: {mostRecentlyPushedCount: 1}}`)
	if got := retentionTags(n.retain(false), true); !slices.Equal(got, []string{"team/app:old"}) {
		t.Errorf("retention deleted %v", got)
	}
}
