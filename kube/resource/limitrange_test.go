package resource_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const limitRangeHead = "apiVersion: v1\nkind: LimitRange\n"

// TestALimitRangeIsReadAsInOpenShift reads one that a project of OpenShift has.
func TestALimitRangeIsReadAsInOpenShift(t *testing.T) {
	doc := store(t, limitRangeHead+`
metadata: {name: core, namespace: team, annotations: {skerry.dev/contact: ann}}
spec:
  limits:
  - {type: Container, max: {cpu: "2"}, default: {cpu: 300m}}
  - {type: openshift.io/Image, max: {storage: 1Gi}}
  - {type: openshift.io/ImageStream, max: {openshift.io/image-tags: 20, openshift.io/images: 30}}
  - {type: openshift.io/Image, max: {storage: 1G}}
`)
	want := meta.Quota{
		Name: "core", Namespace: "team", ImageBytes: 1e9, RepositoryTags: 20, RepositoryImages: 30, Contact: "ann",
	}
	if q, err := resource.ReadLimitRange(doc); err != nil || q != want {
		t.Errorf("got %+v (%v), want %+v", q, err, want)
	}
	shown, err := resource.LimitRangeWithStatus(doc, "later")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(shown), `"skerry.dev/waiting":"later"`) {
		t.Errorf("shown is %s", shown)
	}
	lines, err := resource.Warnings(shown)
	if err != nil || len(lines) != 1 || lines[0] != "spec.limits[0]: the type Container does not limit images" {
		t.Errorf("warnings %q (%v)", lines, err)
	}
	d, err := resource.Decode(shown)
	if err != nil {
		t.Fatal(err)
	}
	if _, changes, err := d.Revise(doc, resource.Stamp{}); err != nil || len(changes) > 0 || d.Name != "team/core" {
		t.Errorf("applied again as shown, %s changes %v (%v)", d.Name, changes, err)
	}
}

func TestAWrongLimitRangeIsRefusedWithTheFieldsPath(t *testing.T) {
	for _, c := range [][2]string{
		{"metadata: {name: a}", `metadata.namespace: "": expected the first part of the names of repositories, such as team`},
		{
			"metadata: {name: a, namespace: b}\nspec: {limits: [{type: openshift.io/Image, max: {cpu: 1}}]}",
			"spec.limits[0].max.cpu: unknown resource; there are storage",
		},
		{
			"metadata: {name: a, namespace: b}\n" +
				"spec: {limits: [{type: openshift.io/ImageStream, max: {openshift.io/images: 0}}]}",
			"spec.limits[0].max.openshift.io/images: 0: expected an integer from 1 to 1Ei, such as 10Gi or 500",
		},
	} {
		if _, err := resource.Decode([]byte(limitRangeHead + c[0])); err == nil || err.Error() != c[1] {
			t.Errorf("%s: got %v, want %s", c[0], err, c[1])
		}
	}
}
