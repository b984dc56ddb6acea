package objects

import (
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// readClusterLimits reads a LimitRange of the Kubernetes cluster for the metadata. On OpenShift, the limits for tags
// and images concern the image stream, which counts differently than a repository; see [StreamLimit].
func readClusterLimits(doc []byte) (meta.Quota, error) {
	q, err := resource.ReadLimitRange(doc)
	if resource.LimitsStreams(doc) {
		q.RepositoryTags, q.RepositoryImages = 0, 0
	}
	return q, err
}

// StreamLimit returns the LimitRange of an OpenShift project that allows the fewest images in an image stream. It
// returns a zero Quota if there is none.
func StreamLimit(db *meta.DB, namespace string) (lowest meta.Quota, err error) {
	all, err := db.ResourcesIn(string(ClusterLimitsKind), namespace)
	for _, r := range all {
		q, err := resource.ReadLimitRange(r.Doc)
		if err != nil {
			return lowest, err
		}
		if q.RepositoryImages > 0 && (lowest.RepositoryImages == 0 || q.RepositoryImages < lowest.RepositoryImages) {
			lowest = q
		}
	}
	return lowest, err
}
