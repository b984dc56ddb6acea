// Package s3 is the driver for Amazon S3 and compatible services. It implements the storage driver of distribution
// with the AWS SDK (ADR 17).
package s3

import "skerry.dev/skerry/blobstore/object/backend"

// Driver returns the driver.
func Driver() backend.Driver {
	return backend.Driver{
		Kind: "s3", Open: open, Conflicts: conflicts,
		// Without a key ID, the file has the format of the AWS tools, and may name a role.
		ReadsKeyFile: func(s backend.Settings) bool { return s.KeyID == "" },
		Identity: []string{
			"AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_SHARED_CREDENTIALS_FILE",
			"AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
		},
	}
}

func conflicts(s backend.Settings) (found []backend.Conflict) {
	report := func(text string, keys ...string) { found = append(found, backend.Conflict{Keys: keys, Text: text}) }
	if s.Region == "" && s.Endpoint == "" {
		report("s3 needs a region, or the endpoint of a service without regions", "storage-region", "storage-endpoint")
	}
	if s.KeyID == "" && s.Key != "" || s.KeyID != "" && s.Key == "" && s.KeyFile == "" {
		report("give both an access key and its secret, or neither", "storage-key-id", "storage-key")
	}
	return found
}
