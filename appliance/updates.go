package appliance

import (
	"cmp"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/access/admission"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/kube/resource"
)

// newUpdates returns the update service for OpenShift.
func (a *Appliance) newUpdates() *updates.Service {
	return updates.New(updates.Config{
		Meta: a.meta.DB, Stat: a.storage.Glance, Read: a.storage.ReadBlob, Admit: a.access.AdmitAnonymous,
		Now: a.cluster.Clock.Now, Log: a.log,
	})
}

// releaseVerifier is [updates.Service.Verifier] for the parts that open before the service.
func (a *Appliance) releaseVerifier() (func([]byte, digest.Digest) bool, error) {
	return a.updates.Verifier()
}

// checkObject returns an error if a part cannot use an object that a user applies.
func (a *Appliance) checkObject(d resource.Document) error {
	return cmp.Or(admission.Check(a.meta, d), updates.CheckObject(d), a.access.CheckDirectory(d))
}
