package chart

import (
	"strings"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/strvals"
)

// Merge returns values in which those of more override those of base, as with two files for helm --values.
func Merge(base, more map[string]any) map[string]any { return loader.MergeMaps(base, more) }

// Set changes values as helm --set NAME=VALUE does, or as --set-string does. Commas only separate the items of {a,b}.
func Set(values map[string]any, name, value string, asString bool) error {
	if !strings.HasPrefix(value, "{") {
		value = strings.NewReplacer(`\,`, `\,`, ",", `\,`).Replace(value)
	}
	if asString {
		return strvals.ParseIntoString(name+"="+value, values)
	}
	return strvals.ParseInto(name+"="+value, values)
}
