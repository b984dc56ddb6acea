package operator

import (
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestThePrunerThatAnEarlierVersionHasCreatedIsSuspended(t *testing.T) {
	const created = `{"kind":"ImagePruner","apiVersion":"imageregistry.operator.openshift.io/v1",` +
		`"metadata":{"name":"cluster"},"spec":{"schedule":"","suspend":false,"keepTagRevisions":3,` +
		`"successfulJobsHistoryLimit":3,"failedJobsHistoryLimit":3,"ignoreInvalidImageReferences":true,"logLevel":"Normal"}}`
	for name, c := range map[string]struct {
		doc        string
		generation int64
		suspended  bool
	}{
		"untouched":         {created, 1, true},
		"turned off and on": {created, 3, false},
		"labelled":          {strings.Replace(created, `"cluster"`, `"cluster","labels":{"pruner":"on"}`, 1), 1, false},
		"created by a user": {strings.Replace(created, `Revisions":3`, `Revisions":5`, 1), 1, false},
	} {
		p, err := resource.ReadPruner(withoutEarlierDefault([]byte(c.doc), c.generation))
		if err != nil || p.Suspend != c.suspended {
			t.Errorf("%s: suspended is %t (%v)", name, p.Suspend, err)
		}
	}
}
