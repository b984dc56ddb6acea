package podimages_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/podimages"
)

const newPod = `"resource": {"resource": "pods"}, "namespace": "team", "operation": "CREATE", "object": `

func TestTheLookupsOfAReviewAreLimited(t *testing.T) {
	containers := make([]string, 1001)
	for i := range containers {
		containers[i] = fmt.Sprintf(`{"image": "db:v%d"}`, i)
	}
	got := review(t, newPod+`{"spec": {"containers": [`+strings.Join(containers, ",")+`]}}`)
	if !strings.Contains(got, "limit of 1000") {
		t.Errorf("got %q", got)
	}
}

// A review allows the object, and replaces only images of containers.
func FuzzReview(f *testing.F) {
	for _, seed := range []string{
		newPod + `{"spec": {"containers": [{"image": "app:v1"}], "initContainers": [null, {"image": "a/b/app"}]}}`,
		`"resource": {"group": "batch", "resource": "cronjobs"}, "object": {"spec": {"jobTemplate": null}}`,
		`"resource": {"resource": "pods"}, "operation": "UPDATE", "object": {}, "oldObject": []`,
	} {
		f.Add(seed)
	}
	image := regexp.MustCompile(`^[/a-zA-Z]*/spec/\w*[cC]ontainers/\d+/image$`)
	f.Fuzz(func(t *testing.T, request string) {
		body := `{"apiVersion": "admission.k8s.io/v1", "request": {` + request + `}}`
		result, err := podimages.Review(t.Context(), []byte(body), resolve)
		if err != nil {
			return
		}
		var r struct {
			Response struct {
				Allowed bool
				Patch   []byte
			}
		}
		if text, err := json.Marshal(result); err != nil || json.Unmarshal(text, &r) != nil || !r.Response.Allowed {
			t.Fatalf("the answer is %s, %v", text, err)
		}
		var steps []struct{ Op, Path string }
		if err := json.Unmarshal(r.Response.Patch, &steps); err != nil && r.Response.Patch != nil {
			t.Fatal(err)
		}
		for _, s := range steps {
			if s.Op != "replace" || !image.MatchString(s.Path) {
				t.Errorf("the patch has %+v", s)
			}
		}
	})
}
