package settings

import (
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// storageSettings returns the settings for the location of the blobs.
func storageSettings(s *config.Storage) setting.Table {
	kinds, text := config.StorageKinds()
	return setting.Table{
		{
			Key: "storage",
			Meaning: "store blobs in `MEDIUM`: " + text + "; with local, the Config object can name an object " +
				"store, otherwise the data directory is used",
			Value: setting.Choice(&s.Kind, kinds...),
		},
		{
			Key: "storage-bucket", Value: setting.Text(&s.Bucket),
			Meaning: "store blobs in `BUCKET`, an existing bucket or Azure container",
		},
		{
			Key: "storage-prefix", Value: setting.Text(&s.Prefix),
			Meaning: "store blobs under the prefix `DIR` in the bucket; no other program may use this prefix",
		},
		{
			Key: "storage-region", Value: setting.Text(&s.Region),
			Meaning: "use the S3 `REGION`",
		},
		{
			Key: "storage-endpoint", Value: setting.Text(&s.Endpoint), Default: "the provider's own",
			Meaning: "reach the object store at `URL`",
		},
		{
			Key: "storage-account", Value: setting.Text(&s.Account),
			Meaning: "use this storage `ACCOUNT` of Azure",
		},
		{
			Key: "storage-key-id", Value: setting.Text(&s.KeyID), Default: "the credentials of the machine or its environment",
			Meaning: "log in to S3 with this access key `ID`",
		},
		{
			Key: "storage-key", Value: setting.Text(&s.Key), Secret: true,
			Meaning: "log in with this `KEY`: the secret access key of S3 or the account key of Azure",
		},
		{
			Key: "storage-key-file", Value: setting.Path(&s.KeyFile),
			Meaning: "read storage-key from `FILE`; for GCS, the JSON key of the service account",
		},
		{
			Key: "storage-ca-file", Value: setting.Path(&s.CAFile), Default: "what the system trusts",
			Meaning: "trust the CA certificates in `FILE` for the connection to S3",
		},
		{
			Key: "storage-virtual-hosted", Value: setting.OnOff(&s.VirtualHosted),
			Meaning: "put the S3 bucket in the host name instead of the path",
		},
		{
			Key: "storage-encrypt", Value: setting.OnOff(&s.Encrypt),
			Meaning: "ask S3 to encrypt the blobs",
		},
		{
			Key: "storage-kms-key", Value: setting.Text(&s.KMSKey), Default: "the default key of S3",
			Meaning: "let S3 encrypt with the KMS key `ID`",
		},
		{
			Key: "storage-chunk-mib", Value: setting.Number(&s.ChunkMiB), Default: "10", Rare: true,
			Meaning: "upload large blobs in parts of at least `MIB` MiB (while a blob arrives, the default is 5); " +
				"with gcs, up to 40 parts are in memory at a time",
		},
		{
			Key: "storage-disable-redirect", Value: setting.OnOff(&s.DisableRedirect), Live: true,
			Meaning: "send blobs through the registry instead of redirecting clients to the object store",
		},
	}
}
