package backend

// A Kind is a kind of storage, as the setting "storage" spells it. Each driver defines its own.
type Kind string

// Local is the data directory. It has no driver.
const Local Kind = "local"

// Settings are the location of the blobs, with the credentials. The names in parentheses are those of OpenShift's
// spec.storage.
//
// Settings are saved in the metadata by the names of their fields, so the names must not change.
type Settings struct {
	Kind Kind
	// Bucket is the name of an existing bucket, or of a container in Azure.
	Bucket string
	// Prefix is the directory in the bucket for all objects of this registry; "" means no directory.
	Prefix string
	// Region is the region of S3. Endpoint is the URL of a service that is not the provider's own (regionEndpoint). S3
	// needs one of them.
	Region, Endpoint string
	// Account is the storage account of Azure (accountName). Realm is the domain of its cloud (cloudName); "" means the
	// public cloud.
	Account, Realm string
	// KeyID and Key are the access key of S3 and its secret. For Azure, Key is the account key. For GCS, Key is the key of
	// a service account in JSON. Without any credentials here, they come from the environment or the machine.
	KeyID, Key string
	// KeyFile is a file with credentials, which is used if Key is "". See [Driver.ReadsKeyFile].
	KeyFile string
	// Identity, if it is not zero, is used in the place of a key.
	Identity Identity `json:",omitzero"`
	// CA has the PEM certificates of the authorities that S3 connections trust (trustedCA). If CA is "", they are read
	// from CAFile. If both are "", the authorities of the system are trusted.
	CAFile, CA string
	// VirtualHosted puts the bucket of S3 into the host name instead of the path (virtualHostedStyle).
	VirtualHosted bool
	// Encrypt asks S3 to encrypt the blobs (encrypt). KMSKey is the ID of the key (keyID); it is optional.
	Encrypt bool
	KMSKey  string
	// ChunkMiB is the size of one request for a large blob (chunkSizeMiB). Requests are larger if the blob would have
	// too many parts. With GCS, each blob that is being sent needs as much memory. 0 means 10.
	ChunkMiB int
	// DisableRedirect sends all bytes through the registry, for clients that cannot reach the object store
	// (spec.disableRedirect). Drivers ignore it.
	DisableRedirect bool
}

// An Identity is an account of a cloud that gets temporary credentials, as OpenShift creates it for its registry. It
// has either a TokenFile or a Secret.
type Identity struct {
	// Name is the ARN of a role in AWS, or the ID of a client in Azure.
	Name string
	// TokenFile has a token of Kubernetes that the cloud trusts. Its content changes.
	TokenFile string
	// The rest is for Azure. Subscription and ResourceGroup are those of the storage account, and are optional.
	Tenant, Secret, Subscription, ResourceGroup string
}

// ChunkBytes returns ChunkMiB in bytes.
func (s Settings) ChunkBytes() int64 { return int64(s.ChunkMiB) << 20 }

// Root returns Prefix in the form that the drivers of distribution expect: "", or with a leading slash.
func (s Settings) Root() string {
	if s.Prefix == "" {
		return ""
	}
	return "/" + s.Prefix
}
