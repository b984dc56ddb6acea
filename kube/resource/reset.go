package resource

import (
	"fmt"
	"time"

	configv1 "github.com/openshift/api/config/v1"
	registryv1 "github.com/openshift/api/imageregistry/v1"
	operatorv1 "github.com/openshift/api/operator/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AfterDeletion returns the object that replaces a stored one of a [Kind.Single] kind, after its deletion in the
// Kubernetes cluster. A deletion can be a mistake, so a field is kept if its default could do harm (ADR 235). Labels
// and annotations are dropped.
func (k Kind) AfterDeletion(doc []byte, openshift bool) ([]byte, error) {
	object := k.empty()
	if err := Unmarshal(doc, object); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", k.Name, err)
	}
	*metaOf(object) = metav1.ObjectMeta{Name: SingleName}

	switch o := object.(type) {
	case *registryv1.Config:
		o.Spec = resetConfig(o.Spec, openshift)
	case *configv1.Image:
		o.Spec = resetImage(o.Spec)
	case *registryv1.ImagePruner:
		inForce, err := ReadPruner(doc)
		if err != nil {
			return nil, err
		}
		o.Spec = resetPruner(o.Spec, inForce)
	}
	return encode(object)
}

// resetConfig keeps the state, the storage, the number and placement of nodes, and the proxy.
func resetConfig(old registryv1.ImageRegistrySpec, openshift bool) registryv1.ImageRegistrySpec {
	spec := registryv1.ImageRegistrySpec{
		OperatorSpec: operatorv1.OperatorSpec{
			ManagementState:            old.ManagementState,
			LogLevel:                   operatorv1.Normal,
			OperatorLogLevel:           operatorv1.Normal,
			UnsupportedConfigOverrides: old.UnsupportedConfigOverrides, // a runtime class places pods
		},
		Storage:                   old.Storage,
		DisableRedirect:           old.DisableRedirect, // clients may be unable to reach the bucket
		Proxy:                     old.Proxy,
		Replicas:                  old.Replicas,
		NodeSelector:              old.NodeSelector,
		Tolerations:               old.Tolerations,
		Affinity:                  old.Affinity,
		TopologySpreadConstraints: old.TopologySpreadConstraints,
	}
	if openshift { // the field has the cluster's TLS profile
		spec.ObservedConfig = old.ObservedConfig
	}
	return spec
}

// resetImage keeps the restrictions and the CAs.
func resetImage(old configv1.ImageSpec) configv1.ImageSpec {
	return configv1.ImageSpec{
		AdditionalTrustedCA:        old.AdditionalTrustedCA,
		AllowedRegistriesForImport: old.AllowedRegistriesForImport,
		RegistrySources: configv1.RegistrySources{
			AllowedRegistries: old.RegistrySources.AllowedRegistries,
			BlockedRegistries: old.RegistrySources.BlockedRegistries,
		},
	}
}

// resetPruner keeps each setting that deletes less than its default.
func resetPruner(old registryv1.ImagePrunerSpec, inForce Pruner) registryv1.ImagePrunerSpec {
	spec := defaultPrunerSpec(inForce.Suspend)
	spec.IgnoreInvalidImageReferences = old.IgnoreInvalidImageReferences
	if inForce.KeepTagRevisions > prunerKeepTagRevisions {
		spec.KeepTagRevisions = old.KeepTagRevisions
	}
	if inForce.KeepYoungerThan > prunerKeepYoungerThan {
		spec.KeepYoungerThan = old.KeepYoungerThan
		spec.KeepYoungerThanDuration = old.KeepYoungerThanDuration
	}
	if !inForce.runsEveryDay() {
		spec.Schedule = old.Schedule
	}
	return spec
}

// runsEveryDay reports whether the schedule has a run on each day of a leap year, as the default has.
func (p Pruner) runsEveryDay() bool {
	const leapYear = 2024
	for day := time.Date(leapYear, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() == leapYear; day = day.AddDate(0, 0, 1) {
		if next := p.Next(day); next.IsZero() || next.Sub(day) > 24*time.Hour {
			return false
		}
	}
	return true
}
