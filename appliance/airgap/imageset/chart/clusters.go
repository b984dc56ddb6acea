package chart

import (
	"fmt"
	"slices"
	"strconv"

	"helm.sh/helm/v4/pkg/chart/common"
	helm "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"

	"skerry.dev/skerry/appliance/lazy"
)

// Assumptions are the properties of the cluster that a [Request] has left open. They are zero if it names a version.
type Assumptions struct {
	KubeVersion      string   // that Helm has assumed
	OtherKubeVersion string   // the oldest that the chart accepts, or ""
	AbsentAPIs       []string // that the templates name, and that Helm has assumed to be absent
}

// assumedVersion is the Kubernetes that the released Helm assumes. Helm's library would take the version of Skerry's
// client-go, which can be newer than charts accept.
const assumedVersion = "v1.37.0"

// olderMinors is how far a cluster may be behind the version that Helm assumes.
const olderMinors = 10

// quotedAPI matches an API of an extension in a template, such as "route.openshift.io/v1/Route".
var quotedAPI = lazy.Regexp(`"([a-z0-9-]+(?:\.[a-z0-9-]+)+/v\d\w*(?:/[A-Z]\w*)?)"`)

func (q Request) assumptions(c *helm.Chart) (a Assumptions) {
	if q.KubeVersion != "" {
		return a
	}
	if len(q.APIVersions) == 0 {
		a.AbsentAPIs = slices.DeleteFunc(namedAPIs(c), common.DefaultCapabilities.APIVersions.Has)
	}

	a.KubeVersion = assumedVersion
	assumed, _ := common.ParseKubeVersion(assumedVersion) // a test checks the constant
	minor, _ := strconv.Atoi(assumed.Minor)               // Helm has formatted it
	for other := minor - olderMinors; other <= minor+1; other++ {
		version := fmt.Sprintf("v%s.%d.1", assumed.Major, other)
		if c.Metadata.KubeVersion == "" || chartutil.IsCompatibleRange(c.Metadata.KubeVersion, version) {
			a.OtherKubeVersion = version
			break
		}
	}
	return a
}

// namedAPIs returns the quoted APIs in the templates of a chart and of its subcharts.
func namedAPIs(c *helm.Chart) (all []string) {
	for _, t := range c.Templates {
		for _, found := range quotedAPI().FindAllSubmatch(t.Data, -1) {
			all = append(all, string(found[1]))
		}
	}
	for _, sub := range c.Dependencies() {
		all = append(all, namedAPIs(sub)...)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}
