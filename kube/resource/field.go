package resource

import (
	"strings"
)

// A Verdict is the effect of a field in this registry.
type Verdict int

// The verdicts.
const (
	// Honoured means that the field has the same effect as in OpenShift.
	Honoured Verdict = iota
	// NotApplicable means that the field has no effect, because this registry lacks the thing that it configures.
	NotApplicable
	// Waiting means that the field is stored, but needs a feature that this version does not have.
	Waiting
	// Elsewhere means that the field has no effect, and that another condition reports the reason.
	Elsewhere
	// InPods means that the field applies to the pods of the registry. If the registry does not run in pods, the field is
	// not applicable.
	InPods
)

// A Field is a field of a kind with its verdict. Path consists of JSON names, and [] stands for the items of a list.
type Field struct {
	Path    string
	Verdict Verdict
	Why     string // the reason that users see if they set a field that is not honoured
}

// Reasons that several fields share.
const (
	noPods   = "there are no pods to place: this process is the registry"
	noDriver = "there is no driver for it, says the condition StorageExists"
	noFront  = "clients are sent to the bucket itself, not to CloudFront"
	noMaking = "buckets and accounts are not made here: they must exist"
	noJobs   = "the pruner is part of this process, not a job"
	computed = "computed"
)

// Fields returns the verdicts on all fields of spec and status. A test compares them with the Go type.
func (k Kind) Fields() []Field {
	if k.funcs.fields == nil {
		return nil
	}
	return k.funcs.fields()
}

// fields returns the same verdict for several paths below a prefix. White space separates the paths.
func fields(v Verdict, why, prefix, paths string) (all []Field) {
	for path := range strings.FieldsSeq(paths) {
		all = append(all, Field{prefix + path, v, why})
	}
	return all
}

// unmet returns a line with the reason for each field of a document that is set but not honoured. A field with its
// value in defaults counts as not set.
func unmet(all []Field, tree map[string]any, defaults map[string]any) (lines []string) {
	for _, f := range all {
		met := f.Verdict == Honoured || f.Verdict == Elsewhere
		if met || !strings.HasPrefix(f.Path, "spec.") {
			continue
		}
		v := at(tree, f.Path)
		if !zero(v) && v != defaults[f.Path] {
			lines = append(lines, f.Path+": "+f.Why)
		}
	}
	return lines
}

// at returns the value at a path of a tree. If the path leads through a list, at returns the first value that is set.
func at(v any, path string) any {
	for path != "" && v != nil {
		var name string
		name, path, _ = strings.Cut(path, ".")
		name, list := strings.CutSuffix(name, "[]")
		m, _ := v.(map[string]any)
		v = m[name]
		if !list {
			continue
		}
		items, _ := v.([]any)
		for _, item := range items {
			if found := at(item, path); !zero(found) {
				return found
			}
		}
		return nil
	}
	return v
}

// zero reports whether a value from JSON is null, empty, false or 0.
func zero(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case string:
		return v == "" || v == "0s" // a duration
	case bool:
		return !v
	case float64:
		return v == 0
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	return false
}
