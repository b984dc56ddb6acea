package objects_test

import (
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// setTag gives a repository the tag 1.
func (n *node) setTag(repo meta.RepoName, actor string) {
	n.t.Helper()
	index := []byte(`{"schemaVersion":2,"manifests":[]}`)
	n.must(n.Meta.PutManifest(n.t.Context(), meta.PutManifest{
		Repo: repo, Digest: digest.FromBytes(index), MediaType: ocispec.MediaTypeImageIndex, Payload: index,
		Tags: []meta.Tag{"1"}, Actor: actor,
	}))
}

// storeOldPolicy stores a policy for the repository app without any check, as an earlier release did.
func (n *node) storeOldPolicy(keep string) {
	n.t.Helper()
	stored, _ := n.Meta.Resource(resource.RetentionKind, "", "old") // absent at first
	stored.Kind, stored.Name = resource.RetentionKind, "old"
	stored.Doc = []byte(object(resource.RetentionKind, "old", `{"rules":[{"repositories":["app"],"keep":`+keep+`}]}`))
	_, err := n.Meta.PutResource(n.t.Context(), stored)
	n.must(err)
}

func (n *node) policyIsSuspended() bool {
	n.t.Helper()
	n.must(n.SuspendUnconfirmedPolicies(n.t.Context()))
	stored, err := n.Meta.Resource(resource.RetentionKind, "", "old")
	n.must(err)
	var policy resource.RetentionObject
	n.must(resource.Unmarshal(stored.Doc, &policy))
	return policy.Spec.Suspend
}

func TestAnUnconfirmedPolicyIsSuspendedOnce(t *testing.T) {
	const count, age = `{"mostRecentlyPushedCount":1}`, `{"pushedWithin":"24h"}`
	const early, late = `{"creationTimestamp":"1990-01-01T00:00:00Z"}`, `{"creationTimestamp":"2990-01-01T00:00:00Z"}`
	for name, c := range map[string]struct {
		record, keep, actor string
		suspended           bool
	}{
		"a count of imports":         {"", count, "import", true},
		"a count of pushes":          {"", count, "ann", false},
		"an age":                     {"", age, "import", false},
		"imports before the upgrade": {late, count, "import", true},
		"imports after the upgrade":  {early, count, "import", false},
		"a confirmed upgrade":        {"{}", count, "import", false},
		"stopped retention":          {`{"stopped":true}`, age, "ann", true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.setTag("app", c.actor)
			n.setTag("other", "import")
			n.storeOldPolicy(c.keep)
			if c.record != "" {
				record := meta.Resource{Kind: "RetentionUpgrade", Name: resource.SingleName, Doc: []byte(c.record)}
				_, err := n.Meta.PutResource(t.Context(), record)
				n.must(err)
			}

			if got := n.policyIsSuspended(); got != c.suspended {
				t.Errorf("suspended: %t", got)
			}

			n.storeOldPolicy(c.keep)
			if n.policyIsSuspended() {
				t.Error("the resumed policy was suspended again")
			}
		})
	}
}

func TestOnlyAValueResumesAnUnconfirmedPolicy(t *testing.T) {
	const rules = `"rules":[{"repositories":["app"],"keep":{"mostRecentlyPushedCount":1}}]`
	for spec, suspended := range map[string]bool{
		`{` + rules + `}`: true, `{"suspend":null,` + rules + `}`: true, `{"suspend":false,` + rules + `}`: false,
	} {
		n := newNode(t)
		n.setTag("app", "import")
		n.storeOldPolicy(`{"mostRecentlyPushedCount":1}`)
		n.policyIsSuspended()
		n.apply(resource.RetentionKind, "old", `{"suspend":true,`+rules+`}`)

		for range 2 {
			n.apply(resource.RetentionKind, "old", spec)
			if problems, err := n.UnconfirmedProblems(); err != nil || (problems != nil) != suspended {
				t.Errorf("after %s, the problems are %v: %v", spec, problems, err)
			}
			if got := n.policyIsSuspended(); got != suspended {
				t.Errorf("after %s, suspended: %t", spec, got)
			}
		}
	}
}
