package operator

import (
	"encoding/json"
	"reflect"
	"testing"

	"skerry.dev/skerry/kube"
)

// The last change of the number of pods counts, and the Config follows. The operator applies the number only to change
// it, or while it is still a manager of the field.
func TestReplicasFollowWhoScaled(t *testing.T) {
	const ours, nothing = `{"f:spec": {"f:replicas": {}}}`, `{"f:spec": {"f:template": {}}}`
	noted := func(number string) func(*statefulSet) {
		return func(s *statefulSet) {
			file(t, kube.Manager, "Apply", nothing)(s)
			s.Metadata.Annotations = map[string]string{agreedNote: number}
		}
	}
	for name, c := range map[string]struct {
		change         func(*statefulSet)
		config         string
		applied, noted string
		follows        bool
	}{
		"a new set of several was made so":          {nil, "5", "", "3", true},
		"a new set of one is what nobody asked for": {func(s *statefulSet) { *s.Spec.Replicas = 1 }, "5", "5", "5", false},
		"nothing has changed":                       {noted("3"), "3", "", "3", false},
		"the Config has changed":                    {noted("3"), "5", "5", "5", false},
		"the set was scaled":                        {noted("5"), "5", "", "3", true},
		"changes of whole fields are not scale":     {file(t, kube.Manager, "Update", nothing), "5", "", "3", true},
		"earlier version: nothing has changed":      {file(t, kube.Manager, "Apply", ours), "3", "3", "3", false},
		"earlier version: the Config has changed":   {file(t, kube.Manager, "Apply", ours), "5", "5", "5", false},
		"earlier version: the set was scaled":       {file(t, kube.Manager, "Apply", nothing), "5", "", "3", true},
	} {
		s := inPods(t, `{"replicas": `+c.config+`}`)
		s.set = setOf(t, 3, c.change)
		w := s.desired()
		got := field(t, w.apply, "StatefulSet", "spec/replicas")
		notes := field(t, w.apply, "StatefulSet", "metadata/annotations")
		if got != c.applied || notes != `{"`+agreedNote+`":"`+c.noted+`"}` || (w.follow["spec"] != nil) != c.follows {
			t.Errorf("%s: applies %q pods and the annotations %s, the Config becomes %v", name, got, notes, w.follow)
		}
	}
	s := inPods(t, `{}`)
	s.set = setOf(t, 0, nil)
	if w := s.desired(); field(t, w.apply, "StatefulSet", "spec") != "" || w.follow["spec"] != nil {
		t.Error("a pod that ends switches the registry on again")
	}
	s = inPods(t, `{"managementState": "Removed"}`)
	s.ended, s.set = true, setOf(t, 3, noted("3"))
	if s.desired().last == nil {
		t.Error("the pods stay if the leader ended before the last step of the removal")
	}
}

func TestAnEmptyConfigTakesOverNoField(t *testing.T) {
	const want = `{"template":{"metadata":{},"spec":{"containers":[{"name":"registry"}]}}}`
	if got := field(t, inPods(t, `{}`).desired().apply, "StatefulSet", "spec"); got != want {
		t.Errorf("the operator applies %s, want %s", got, want)
	}
}

func TestFieldsOfManifestsAreReleased(t *testing.T) {
	const (
		replicas = `"fieldsV1": {"f:spec": {"f:replicas": {}}}`
		theirs   = `{"manager": "helm", "operation": "Apply", ` + replicas + `},
			{"manager": "kubectl-edit", "operation": "Update", ` + replicas + `}`
		applied = `{"manager": "skerry", "operation": "Apply", "fieldsV1": {"f:spec": {"f:template": {}`
	)
	entries := func(list string) (all []any) {
		if err := json.Unmarshal([]byte("["+theirs+","+list+"]"), &all); err != nil {
			t.Fatal(err)
		}
		return all
	}
	for list, changes := range map[string]bool{
		applied + `}}}`:                   false,
		applied + `, "f:replicas": {}}}}`: true,
		applied + `}}}, {"manager": "skerry", "operation": "Update"}`:                          true,
		applied + `}}}, {"manager": "skerry-resume", "operation": "Update"}`:                   true,
		applied + `}}}, {"manager": "kubectl", "operation": "Update", "subresource": "scale"}`: true,
	} {
		if got, changed := released(entries(list)); changed != changes || !reflect.DeepEqual(got, entries(applied+`}}}`)) {
			t.Errorf("%s becomes %v, changed %t", list, got, changed)
		}
	}
}

// A round has given 5 to the Config, and a conflict has kept it from the annotation. Then the user scales back to 3.
func TestAScaleBackToTheNotedNumberIsKept(t *testing.T) {
	s := inPods(t, `{"replicas": 5}`)
	s.set = setOf(t, 3, file(t, kube.Manager, "Apply", `{"f:spec": {"f:template": {}}}`))
	s.set.Metadata.Annotations = map[string]string{agreedNote: "3"}
	scale := setOf(t, 3, file(t, "kubectl", "Update", `{"f:spec": {"f:replicas": {}}}`)).Metadata.ManagedFields
	scale[len(scale)-1].Subresource = "scale"
	s.set.Metadata.ManagedFields = append(s.set.Metadata.ManagedFields, scale[len(scale)-1])
	w := s.desired()
	if got := field(t, w.apply, "StatefulSet", "spec/replicas"); got != "" || w.follow["spec"] == nil {
		t.Errorf("the StatefulSet gets %q replicas, and the Config %v", got, w.follow)
	}
}
