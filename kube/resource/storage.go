package resource

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/tls/certfile"
)

// Storage is the location of the blobs that spec.storage asks for.
type Storage struct {
	// Kind is the name of the storage type in OpenShift, such as PVC or S3. "" means that spec.storage names none, which
	// is the same as PVC.
	Kind string
	// Settings are those of the driver. Their Kind is "" if the storage type has no driver. [Storage.With] adds the
	// credentials, and [Storage.Trusting] the certificates.
	Settings backend.Settings
	// Missing lists what must be given before the storage can be used.
	Missing []string
	// Encrypted is set if the object store encrypts the blobs.
	Encrypted bool
	// TrustedCA names the ConfigMap in [ConfigMapNamespace] with the authorities of the object store. "" means the
	// authorities of the system.
	TrustedCA string
	// Managed is spec.storage.managementState.
	Managed string
}

// CAKey is the key of the certificates in the ConfigMap that TrustedCA names.
const CAKey = "ca-bundle.crt"

// PullSecret is the Secret in [SecretNamespace] with the credentials for other registries. All repositories use it.
const PullSecret = "installation-pull-secrets"

// ImagePolicy is the ConfigMap in [ConfigMapNamespace] that lists the signatures that images must have.
const ImagePolicy = "image-policy"

// StorageSecret is the Secret in [SecretNamespace] with the credentials for the object store.
const StorageSecret = "image-registry-private-configuration-user"

// CloudSecret is the Secret in [SecretNamespace] with the credentials that OpenShift has created for its registry. It
// is used if there is no [StorageSecret].
const CloudSecret = "installer-cloud-credentials"

// storageOf translates a valid spec.storage, which names one storage type at most.
func storageOf(spec storageSpec) Storage {
	s := Storage{Settings: backend.Settings{Kind: backend.Local}, Managed: spec.ManagementState}
	for _, k := range storageKinds(spec) {
		if !k.given {
			continue
		}
		s.Kind, s.Settings.Kind = k.name, k.driver
		if k.read != nil {
			k.read(&s, spec)
		}
		if k.driver == "" {
			s.Missing = []string{"a storage driver for " + k.name + ": spec.storage.s3 works with its S3 interface; " +
				"for volumes, replace spec.storage." + strings.ToLower(k.name) + " with pvc: {}"}
		}
		s.Encrypted = k.encrypts || s.Settings.Encrypt
		break
	}
	return s
}

// StorageInUse describes an object store that is in use, for the status. It leaves out the credentials.
func StorageInUse(kind, trustedCA string, s backend.Settings) Storage {
	s.KeyID = ""
	s.Key = ""
	s.Identity = backend.Identity{}
	return Storage{Kind: kind, Settings: s, TrustedCA: trustedCA, Encrypted: storageKindNamed(kind).encrypts || s.Encrypt}
}

// Local reports whether the blobs are in the data directory.
func (s Storage) Local() bool { return s.Settings.Kind == backend.Local }

// HasEndpoint reports whether spec.storage determines the endpoint. Otherwise the settings of the node may set it.
func (s Storage) HasEndpoint() bool { return storageKindNamed(s.Kind).endpoint }

// Lacks returns a message with everything that is missing, or "" if the storage can be used.
func (s Storage) Lacks() string {
	if len(s.Missing) == 0 {
		return ""
	}
	return fmt.Sprintf("spec.storage asks for %s, and this is missing: %s", s.Kind, strings.Join(s.Missing, ", "))
}

// Trusting adds the certificates in data, the content of the ConfigMap that TrustedCA names. data is nil if the
// ConfigMap does not exist.
func (s Storage) Trusting(data map[string][]byte) Storage {
	if s.TrustedCA == "" {
		return s
	}
	certs, err := certfile.File{Name: CAKey, Content: data[CAKey]}.Authorities()
	if err != nil {
		s.Missing = append(slices.Clip(s.Missing), fmt.Sprintf("ConfigMap %s with certificates, PEM, under %s",
			s.TrustedCA, CAKey))
	}
	s.Settings.CA = string(certfile.PEM(certs...))
	return s
}

// With adds the credentials in secret, the content of the [StorageSecret]. secret is nil if the Secret does not exist.
func (s Storage) With(secret map[string][]byte) Storage {
	kind := storageKindNamed(s.Kind)
	if len(kind.keys) == 0 {
		return s
	}
	missing := "Secret " + StorageSecret + " with " +
		strings.Join(kind.keys[0].lacking(secret), " and ")
	if kind.keysFrom != "" {
		missing += " (copy them from " + kind.keysFrom + ")"
	}
	if kind.cloud != nil && kind.keys[0].lacking(secret) != nil { // the keys of the administrator come first
		found, lacks := kind.cloud(secret, &s.Settings)
		if found {
			return s
		}
		if lacks != nil {
			missing += " (or " + CloudSecret + " with " + strings.Join(lacks, " and ") + ")"
		}
	}
	for _, k := range kind.keys {
		if k.lacking(secret) == nil {
			s.Settings.KeyID = plain.Secret(secret[k.id])
			s.Settings.Key = plain.Secret(secret[k.key])
			return s
		}
	}
	s.Missing = append(slices.Clip(s.Missing), missing)
	return s
}

// secretKeys are the keys in a Secret that hold KeyID and Key of [backend.Settings]. id is "" if there is no KeyID.
type secretKeys struct{ id, key string }

// lacking returns the keys that have no value in secret.
func (k secretKeys) lacking(secret map[string][]byte) (names []string) {
	for _, name := range []string{k.id, k.key} {
		if name != "" && len(secret[name]) == 0 {
			names = append(names, name)
		}
	}
	return names
}

// need returns v, the value of the required field at path. If v is "", it records the field as missing.
func (s *Storage) need(path, v string) string {
	if v == "" {
		s.Missing = append(s.Missing, path)
	}
	return v
}

// validateStorage checks spec.storage against the patterns of its CRD.
func validateStorage(spec storageSpec, p *problems) {
	oneOf(p, "spec.storage.managementState", spec.ManagementState, "", "Managed", "Unmanaged")
	given := slices.DeleteFunc(storageKinds(spec), func(k storageKind) bool { return !k.given })
	if len(given) > 1 {
		var names []string
		for _, k := range given {
			names = append(names, k.name)
		}
		p.add("spec.storage", "exactly one storage type should be configured at the same time, got %d: [%s]",
			len(names), strings.Join(names, " "))
	}
	for _, k := range given {
		if k.validate != nil {
			k.validate(spec, p)
		}
	}
}
