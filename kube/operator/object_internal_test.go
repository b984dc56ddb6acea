package operator

import "testing"

func TestAScaledSetWaitsUntilTheConfigHasItsReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		version string // of the Config, as the round has read it
		applied int
	}{
		"current Config":  {"1", 1},
		"outdated Config": {"0", 0},
	} {
		o := &Operator{cfg: Config{Cluster: newConfigServer(t).cluster}}
		w := desiredState{apply: []object{{kind: statefulSets()}}, follow: map[string]any{}}
		w.followSpec("replicas", 3)
		trouble := o.amend(t.Context(), observedState{set: new(statefulSet), version: c.version}, &w)
		if len(trouble) > 0 || len(w.apply) != c.applied {
			t.Errorf("%s: %d objects to apply, want %d; trouble: %q", name, len(w.apply), c.applied, trouble)
		}
	}
}
