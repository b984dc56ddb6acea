package imageset

import (
	"errors"
	"path/filepath"

	"skerry.dev/skerry/appliance/lazy"
)

var errValues = errors.New("it looks like the values of a Helm chart, which do not name all images: give the chart's " +
	"directory or .tgz file, or the output of helm template CHART --values FILE")

var (
	valuesName = lazy.Regexp(`(?i)(^|[-_.])values([-_.].*)?\.ya?ml$`)
	// valuesLine matches the keys that helm create writes, and that most charts keep.
	valuesLine = lazy.Regexp(`(?m)^(replicaCount|nameOverride|fullnameOverride|imagePullSecrets|global):|` +
		`^ *image:\s*(#.*\s*)*\{?(registry|repository|tag|pullPolicy):\s`)
	kindLine = lazy.Regexp(`(?m)^kind:`)
)

// isValues guesses whether a file that has none of the known formats has the values of a chart.
func isValues(name string, text []byte) bool {
	if valuesName().MatchString(filepath.Base(name)) {
		return true
	}
	return valuesLine().Match(text) && !kindLine().Match(text)
}
