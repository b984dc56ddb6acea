package operator

import (
	"slices"
	"testing"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

func TestAnIgnoredConfigDoesNotHideTheOriginOfACopy(t *testing.T) {
	source := Source{Cluster: new(kube.Cluster)}
	origin := resource.Place{Namespace: resource.ConfigMapNamespace, Name: "upstreams"}
	q := resource.Search{Kind: resource.ConfigMapKind, Name: origin.Name}
	if slices.Contains(source.places(q), origin) {
		t.Error("an own object gets a new copy from OpenShift's namespace")
	}

	q.Last = origin
	if !slices.Contains(source.places(q), origin) {
		t.Error("the origin is not read, so it would count as deleted")
	}
}
