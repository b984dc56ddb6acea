package usage_test

import (
	"encoding/json"
	"net/http"
	"reflect"
	"testing"

	"skerry.dev/skerry/kube/usage"
)

func TestSubscriptionsAreReadWithTheirCatalogs(t *testing.T) {
	const v0, v1 = "/apis/operators.coreos.com/v1alpha1/", "/apis/olm.operatorframework.io/v1/"
	w := newWorld(t, "operators.coreos.com", "olm.operatorframework.io")
	add := func(path, name, fields string) {
		var o map[string]any
		text := `{"kind":"K","apiVersion":"v1","metadata":{"namespace":"n","name":"` + name + `"},` + fields + `}`
		if err := json.Unmarshal([]byte(text), &o); err != nil {
			t.Fatal(err)
		}
		w.change(func() { w.objects[path] = append(w.objects[path], o) })
	}
	add(v0+"catalogsources", "c", `"spec":{"image":"index:0","secrets":["s"]}`)
	add(v0+"subscriptions", "a", `"spec":{"name":"a","channel":"s","source":"c","sourceNamespace":"n","startingCSV":"a.0"},
		"status":{"installedCSV":"a.1"}`)
	add(v0+"subscriptions", "b", `"spec":{"source":"c","sourceNamespace":"other","startingCSV":"b.0",
		"installPlanApproval":"Manual"}`)
	add(v1+"clustercatalogs", "one", `"spec":{"source":{"image":{"ref":"index:1"}}}`)
	add(v1+"clustercatalogs", "two", `"spec":{"priority":-5,"source":{"image":{"ref":"index:2"}}}`)
	add(v1+"clusterextensions", "c", `"spec":{"source":{"catalog":{"packageName":"c","version":"1.x"}}}`)
	add(v1+"clusterextensions", "d", `"status":{"install":{"bundle":{"name":"d.1","version":"1.0.0"}}},
		"spec":{"source":{"catalog":{"selector":{"matchLabels":{"olm.operatorframework.io/metadata.name":"two"}}}}}`)

	one, two := usage.Catalog{Image: "index:1"}, usage.Catalog{Image: "index:2", Priority: -5}
	want := []usage.Subscription{
		{
			Name: "subscription n/a", Catalogs: []usage.Catalog{{Image: "index:0", HasSecrets: true}}, Package: "a",
			Channels: []string{"s"}, Installed: "a.1",
		},
		{Name: "subscription n/b", AbsentSource: "c", Start: "b.0", Manual: true},
		{Name: "clusterextension c", Extension: true, Catalogs: []usage.Catalog{one, two}, Package: "c", Range: "1.x"},
		{Name: "clusterextension d", Extension: true, Catalogs: []usage.Catalog{two}, Installed: "d.1", Version: "1.0.0"},
	}
	got := usage.ReadSetup(t.Context(), w.cluster)
	if got.SubscriptionsUnread != nil || !reflect.DeepEqual(got.Subscriptions, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}

	w.change(func() { w.status[v0+"subscriptions"] = http.StatusForbidden })
	got = usage.ReadSetup(t.Context(), w.cluster)
	if got.SubscriptionsUnread == nil || !reflect.DeepEqual(got.Subscriptions, want[2:]) {
		t.Errorf("without the permission for subscriptions: %+v", got)
	}
}
