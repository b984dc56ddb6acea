package trigger

import "testing"

// An annotation names only containers that the workload has, and tags with all their parts.
func FuzzAnnotation(f *testing.F) {
	for _, seed := range []string{
		one(webProd, byName), one(webProd, byIndex+`, "paused": "x"`), "[null]", "{}", "",
		one(webProd, `"fieldPath": "spec.template.spec.containers[9999].image"`),
	} {
		f.Add(seed)
	}
	has := map[string]string{"first": "initContainers", "side": "containers", "app": "containers"}
	f.Fuzz(func(t *testing.T, annotation string) {
		for _, c := range kinds()[0].read(deployment(annotation)).containers {
			if has[c.name] != c.list || c.tag.repo == "" || c.tag.name == "" {
				t.Errorf("got %+v", c)
			}
		}
	})
}
