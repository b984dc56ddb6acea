package resource

import (
	"cmp"
	"strconv"

	registryv1 "github.com/openshift/api/imageregistry/v1"

	"skerry.dev/skerry/blobstore/object/backend"
)

type storageSpec = registryv1.ImageRegistryConfigStorage

// A storageKind connects one storage type of OpenShift's spec.storage with a driver. Its functions may be nil.
type storageKind struct {
	name   string       // as in the messages of OpenShift's operator
	given  bool         // the spec names this type
	driver backend.Kind // "" if there is none

	keys []secretKeys // the alternatives for the credentials; messages name the first
	// keysFrom is where an administrator finds credentials that OpenShift has created, but Skerry does not read.
	keysFrom string
	// cloud reads the credentials of the [CloudSecret] that are no pair of keys; see readAzureIdentity.
	cloud func(secret map[string][]byte, to *backend.Settings) (found bool, lacks []string)

	endpoint bool   // the spec determines the endpoint
	encrypts bool   // the service encrypts without being asked
	exists   string // the reason of the condition StorageExists, as in OpenShift's operator

	validate func(storageSpec, *problems)
	read     func(*Storage, storageSpec) // fills Settings, Missing and TrustedCA
	write    func(Storage) storageSpec   // the reverse of read, for the status
}

// storageKinds returns one row for each storage type, in the order of the messages of OpenShift's operator.
func storageKinds(spec storageSpec) []storageKind {
	s3Keys := secretKeys{"REGISTRY_STORAGE_S3_ACCESSKEY", "REGISTRY_STORAGE_S3_SECRETKEY"}
	return []storageKind{
		{name: "EmptyDir", given: spec.EmptyDir != nil, driver: backend.Local},
		{
			name: "S3", given: spec.S3 != nil, driver: "s3", endpoint: true, exists: "S3 Bucket Exists",
			keys: []secretKeys{s3Keys, {"aws_access_key_id", "aws_secret_access_key"}}, cloud: readAWSProfile,
			validate: validateS3, read: readS3, write: writeS3,
		},
		{name: "Swift", given: spec.Swift != nil},
		{
			name: "GCS", given: spec.GCS != nil, driver: "gcs", encrypts: true, exists: "GCS Bucket Exists",
			keys: []secretKeys{{key: "REGISTRY_STORAGE_GCS_KEYFILE"}, {key: "service_account.json"}},
			read: readGCS, write: writeGCS,
		},
		{
			name: "IBMCOS", given: spec.IBMCOS != nil, driver: "s3", endpoint: true, encrypts: true,
			exists: "IBMCOS Bucket Exists", keys: []secretKeys{s3Keys},
			keysFrom: "the key credentials of OpenShift's Secret image-registry-private-configuration",
			validate: validateIBMCOS, read: readIBMCOS, write: writeIBMCOS,
		},
		{name: "PVC", given: spec.PVC != nil, driver: backend.Local},
		{
			name: "Azure", given: spec.Azure != nil, driver: "azure", encrypts: true, exists: "ContainerExists",
			keys: []secretKeys{{key: "REGISTRY_STORAGE_AZURE_ACCOUNTKEY"}}, cloud: readAzureIdentity,
			validate: validateAzure, read: readAzure, write: writeAzure,
		},
		{name: "OSS", given: spec.OSS != nil, validate: validateOSS},
	}
}

// storageKindNamed returns the row of a storage type. For a driver that OpenShift does not know, name is "", and only
// exists is set.
func storageKindNamed(name string) storageKind {
	for _, k := range storageKinds(storageSpec{}) {
		if k.name == name {
			return k
		}
	}
	return storageKind{exists: "Bucket Exists"}
}

// StorageKindOf returns the first storage type of OpenShift that uses the driver of an object store, or "" if none
// does.
func StorageKindOf(driver backend.Kind) string {
	for _, k := range storageKinds(storageSpec{}) {
		if k.read != nil && k.driver == driver {
			return k.name
		}
	}
	return ""
}

func validateS3(spec storageSpec, p *problems) {
	webAddress(p, "spec.storage.s3.regionEndpoint", spec.S3.RegionEndpoint)
	if c := spec.S3.ChunkSizeMiB; c != 0 && (c < 5 || c > 5120) {
		p.add("spec.storage.s3.chunkSizeMiB", "%d: expected 5 to 5120", c)
	}
	if cf := spec.S3.CloudFront; cf != nil {
		webAddress(p, "spec.storage.s3.cloudFront.baseURL", cf.BaseURL)
	}
}

func readS3(s *Storage, spec storageSpec) {
	o, to := spec.S3, &s.Settings
	to.Bucket = s.need("spec.storage.s3.bucket", o.Bucket)
	s.TrustedCA = o.TrustedCA.Name
	if to.Endpoint = o.RegionEndpoint; to.Endpoint == "" {
		to.Region = s.need("spec.storage.s3.region or regionEndpoint", o.Region)
	} else {
		to.Region = cmp.Or(o.Region, "us-east-1")
	}
	if to.Encrypt = o.Encrypt; to.Encrypt {
		to.KMSKey = o.KeyID
	}
	to.ChunkMiB = max(int(o.ChunkSizeMiB), 0)
	to.VirtualHosted = o.VirtualHostedStyle
}

func writeS3(s Storage) storageSpec {
	from := s.Settings
	return storageSpec{S3: &registryv1.ImageRegistryConfigStorageS3{
		Bucket: from.Bucket, Region: from.Region, RegionEndpoint: from.Endpoint, VirtualHostedStyle: from.VirtualHosted,
		Encrypt: s.Encrypted, KeyID: from.KMSKey, ChunkSizeMiB: int32(from.ChunkMiB),
		TrustedCA: registryv1.S3TrustedCASource{Name: s.TrustedCA},
	}}
}

func readGCS(s *Storage, spec storageSpec) {
	s.Settings.Bucket = s.need("spec.storage.gcs.bucket", spec.GCS.Bucket)
}

func writeGCS(s Storage) storageSpec {
	return storageSpec{GCS: &registryv1.ImageRegistryConfigStorageGCS{Bucket: s.Settings.Bucket}}
}

func validateIBMCOS(spec storageSpec, p *problems) {
	matches(p, "spec.storage.ibmcos.resourceKeyCRN", spec.IBMCOS.ResourceKeyCRN,
		`^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+:resource-key:.+$`, "the CRN of a resource key")
	matches(p, "spec.storage.ibmcos.serviceInstanceCRN", spec.IBMCOS.ServiceInstanceCRN,
		`^crn:.+:.+:.+:cloud-object-storage:.+:.+:.+::$`, "the CRN of a service instance")
}

func readIBMCOS(s *Storage, spec storageSpec) {
	to := &s.Settings
	to.Bucket = s.need("spec.storage.ibmcos.bucket", spec.IBMCOS.Bucket)
	if to.Region = s.need("spec.storage.ibmcos.location", spec.IBMCOS.Location); to.Region != "" {
		to.Endpoint = "https://s3." + to.Region + ".cloud-object-storage.appdomain.cloud"
	}
}

func writeIBMCOS(s Storage) storageSpec {
	return storageSpec{
		IBMCOS: &registryv1.ImageRegistryConfigStorageIBMCOS{Bucket: s.Settings.Bucket, Location: s.Settings.Region},
	}
}

// azureRealms maps the clouds of Azure to the domains of their services.
func azureRealms() map[string]string {
	return map[string]string{
		azurePublic:              "core.windows.net",
		"AzureUSGovernmentCloud": "core.usgovcloudapi.net",
		"AzureChinaCloud":        "core.chinacloudapi.cn",
		"AzureGermanCloud":       "core.cloudapi.de",
	}
}

// azurePublic is the default of cloudName.
const azurePublic = "AzurePublicCloud"

func validateAzure(spec storageSpec, p *problems) {
	o := spec.Azure
	matches(p, "spec.storage.azure.container", o.Container, `^[0-9a-z]+(-[0-9a-z]+)*$`, "lower case letters, digits and -")
	if n := len(o.Container); n > 0 && (n < 3 || n > 63) {
		p.add("spec.storage.azure.container", "%q: expected 3 to 63 characters", o.Container)
	}
	if n := o.NetworkAccess; n != nil {
		oneOf(p, "spec.storage.azure.networkAccess.type", n.Type, "", "Internal", "External")
		if n.Internal != nil && n.Type != registryv1.AzureNetworkAccessTypeInternal {
			p.add("spec.storage.azure.networkAccess.internal", "internal is forbidden when type is not Internal")
		}
	}
}

func readAzure(s *Storage, spec storageSpec) {
	o, to := spec.Azure, &s.Settings
	to.Account = s.need("spec.storage.azure.accountName", o.AccountName)
	to.Bucket = s.need("spec.storage.azure.container", o.Container)
	to.Realm = s.need("a known spec.storage.azure.cloudName", azureRealms()[cmp.Or(o.CloudName, azurePublic)])
}

func writeAzure(s Storage) storageSpec {
	o := &registryv1.ImageRegistryConfigStorageAzure{AccountName: s.Settings.Account, Container: s.Settings.Bucket}
	for cloud, realm := range azureRealms() {
		if realm == s.Settings.Realm && cloud != azurePublic {
			o.CloudName = cloud
		}
	}
	return storageSpec{Azure: o}
}

func validateOSS(spec storageSpec, p *problems) {
	o := spec.OSS
	matches(p, "spec.storage.oss.bucket", o.Bucket, `^[0-9a-z]+(-[0-9a-z]+)*$`, "lower case letters, digits and -")
	oneOf(p, "spec.storage.oss.endpointAccessibility", o.EndpointAccessibility, "", "Internal", "Public")
}

func itoa(i int) string { return strconv.Itoa(i) }
