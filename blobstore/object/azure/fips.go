package azure

import (
	"encoding/base64"
	"os"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/blobstore/object/backend"
)

// thumbprints is a login for which the SDK identifies a certificate by its SHA-1 sum.
const thumbprints fips.Feature = "an Azure login with the SHA-1 thumbprint of a certificate"

// checkFIPS returns an error for credentials with which the SDK would panic in the present FIPS mode.
func checkFIPS(cfg backend.Settings) error {
	if key, err := base64.StdEncoding.DecodeString(cfg.Key); err == nil && cfg.Key != "" {
		return fips.CheckHMACKey("an Azure account key", len(key))
	}
	if cfg.Key == "" && os.Getenv("AZURE_CLIENT_CERTIFICATE_PATH")+os.Getenv("IDENTITY_SERVER_THUMBPRINT") != "" {
		return thumbprints.Check("use an account key, a client secret or a workload identity")
	}
	return nil
}
