package operator

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube/resource"
)

// A keepFlag is a flag of oc adm prune images. The higher its value is, the more the command keeps.
type keepFlag struct {
	name    string
	unset   string // the default of oc
	minimum string // the value of the ImagePruner
	parse   func(string) (int64, error)
}

// keepFlags returns the flags for the numbers of an ImagePruner. Its other fields may be invalid.
func keepFlags(pruner *unstructured.Unstructured) ([]keepFlag, error) {
	spec := map[string]any{}
	for _, field := range []string{"keepTagRevisions", "keepYoungerThan", "keepYoungerThanDuration"} {
		spec[field], _, _ = unstructured.NestedFieldNoCopy(pruner.Object, "spec", field)
	}
	doc, err := json.Marshal(map[string]any{"spec": spec})
	if err != nil {
		return nil, err
	}
	p, err := resource.ReadPruner(doc)
	if err != nil {
		return nil, err
	}
	number := func(s string) (int64, error) { return strconv.ParseInt(s, 0, 64) }
	duration := func(s string) (int64, error) {
		d, err := time.ParseDuration(s)
		return int64(d), err
	}
	return []keepFlag{
		{name: "--keep-tag-revisions", unset: "3", minimum: strconv.Itoa(p.KeepTagRevisions), parse: number},
		{name: "--keep-younger-than", unset: "60m", minimum: p.KeepYoungerThan.String(), parse: duration},
	}, nil
}

// raiseContainers changes the containers of the CronJob so that they keep at least as much as the ImagePruner. It never
// lowers a number, because users edit the CronJob. After an error, the job may prune too much.
func raiseContainers(containers []any, pruner *unstructured.Unstructured) error {
	flags, err := keepFlags(pruner)
	if err != nil {
		return err
	}
	found := false
	for _, c := range containers {
		container, _ := c.(map[string]any)
		command, _, _ := unstructured.NestedStringSlice(container, "command")
		args, _, _ := unstructured.NestedStringSlice(container, "args")
		words := slices.Concat(command, args)
		if !slices.Contains(words, "prune") || !slices.Contains(words, "images") {
			continue
		}
		found = true
		for _, f := range flags {
			if words, err = f.raise(words); err != nil {
				return err
			}
		}
		setWords(container, "command", words[:len(command)])
		setWords(container, "args", words[len(command):])
	}
	if !found {
		return errors.New("no container has the arguments adm, prune and images; run oc without a script")
	}
	return nil
}

func setWords(container map[string]any, field string, words []string) {
	if len(words) > 0 {
		_ = unstructured.SetNestedStringSlice(container, words, field) // only a longer path can fail
	}
}

// raise returns a command line in which the flag has at least its minimum. It may change words.
func (f keepFlag) raise(words []string) ([]string, error) {
	value, at, prefix := f.unset, -1, f.name+"="
	for i, word := range words { // the last value counts
		name, rest, joined := strings.Cut(word, "=")
		switch {
		case strings.ReplaceAll(name, "_", "-") != f.name: // oc accepts both spellings
		case joined || i == len(words)-1:
			value, at, prefix = rest, i, f.name+"="
		default:
			value, at, prefix = words[i+1], i+1, ""
		}
	}
	have, err := f.parse(value)
	if err != nil {
		return nil, fmt.Errorf("cannot compare %s=%s with the ImagePruner; set it to %s", f.name, value, f.minimum)
	}
	if minimum, err := f.parse(f.minimum); err != nil || have >= minimum {
		return words, err
	}
	if at < 0 {
		return append(words, prefix+f.minimum), nil
	}
	words[at] = prefix + f.minimum
	return words, nil
}
