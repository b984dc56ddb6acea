package resource_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const quotaHead = "apiVersion: skerry.dev/v1\nkind: ResourceQuota\nmetadata: {name: team}\n"

func TestAQuotaIsReadAndShownAsInKubernetes(t *testing.T) {
	doc := store(t, quotaHead+"spec: {namespace: team, contact: ops@example.com, "+
		"hard: {storage: 1.5Gi, openshift.io/image-tags: 2k, openshift.io/imagestreams: 5}}")
	want := meta.Quota{
		Name: "team", Namespace: "team", Bytes: 3 << 29, Tags: 2000, Repositories: 5, Contact: "ops@example.com",
	}
	if q, err := resource.ReadQuota(doc); err != nil || q != want {
		t.Errorf("got %+v (%v), want %+v", q, err, want)
	}
	shown, err := resource.QuotaWithStatus(doc, meta.Usage{Bytes: 1 << 30, Tags: 7, Repositories: 3}, "later")
	if err != nil {
		t.Fatal(err)
	}
	const status = `"status":{` +
		`"hard":{"openshift.io/image-tags":"2k","openshift.io/imagestreams":"5","storage":"1536Mi"},` +
		`"used":{"openshift.io/image-tags":"7","openshift.io/imagestreams":"3","storage":"1Gi"},"waiting":"later"}`
	if !strings.Contains(string(shown), status) {
		t.Errorf("no %s in %s", status, shown)
	}
	d, err := resource.Decode(shown)
	if err != nil {
		t.Fatal(err)
	}
	if _, changes, err := d.Revise(doc, resource.Stamp{}); err != nil || len(changes) > 0 {
		t.Errorf("applied again as shown, it changes %v (%v)", changes, err)
	}
}

func TestAWrongQuotaIsRefusedWithTheFieldsPath(t *testing.T) {
	for _, c := range [][2]string{
		{
			"{namespace: team, hard: {storage: 10Gbit}}",
			`spec.hard.storage: "10Gbit": expected a size such as 500MB, 10GiB or 10Gi`,
		},
		{
			"{namespace: team, hard: {storage: 0}}",
			"spec.hard.storage: 0: expected an integer from 1 to 1Ei, such as 10Gi or 500",
		},
		{
			"{namespace: team, hard: {storage: 100m}}",
			`spec.hard.storage: "100m": in Kubernetes, m means a thousandth of a byte; write 100M or 100Mi`,
		},
		{
			"{namespace: team, hard: {storage: 2Ei}}",
			"spec.hard.storage: 2Ei: expected an integer from 1 to 1Ei, such as 10Gi or 500",
		},
		{
			"{namespace: team, hard: {pods: 1}}",
			"spec.hard.pods: unknown resource; there are storage, openshift.io/image-tags, openshift.io/imagestreams",
		},
		{
			"{repository: team/app, hard: {openshift.io/imagestreams: 1}}",
			"spec.hard.openshift.io/imagestreams: limits a namespace; give spec.namespace instead of spec.repository",
		},
		{
			"{namespace: team}",
			"spec.hard: expected a limit, such as storage: 10Gi",
		},
		{
			"{hard: {storage: 1}}",
			"spec: expected either namespace or repository",
		},
		{
			"{namespace: a, repository: a/b, hard: {storage: 1}}",
			"spec: expected either namespace or repository",
		},
		{
			"{namespace: a/b, hard: {storage: 1}}",
			`spec.namespace: "a/b": expected the first part of the names of repositories, such as team`,
		},
		{
			"{repository: 'A', hard: {storage: 1}}",
			`spec.repository: "A": expected the name of a repository, such as team/app`,
		},
		{
			"{namespace: team, hard: {openshift.io/image-tags: x}}",
			`spec.hard.openshift.io/image-tags: "x": expected a quantity, such as 10Gi or 500`,
		},
	} {
		spec, want := c[0], c[1]
		if _, err := resource.Decode([]byte(quotaHead + "spec: " + spec)); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", spec, err, want)
		}
	}
}
