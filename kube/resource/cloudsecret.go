package resource

import (
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/object/backend"
)

// readAzureIdentity reads the client in a [CloudSecret] for Azure into to, and reports whether it is complete. If the
// Secret has only a part of a client, lacks names the rest. As in OpenShift's operator, a token file takes precedence
// over a secret.
func readAzureIdentity(secret map[string][]byte, to *backend.Settings) (found bool, lacks []string) {
	value := func(key string) string { return plain.Secret(secret["azure_"+key]) }
	id := backend.Identity{Name: value("client_id"), Tenant: value("tenant_id"), TokenFile: value("federated_token_file")}
	if id.TokenFile == "" {
		id.Secret = value("client_secret")
		id.Subscription = value("subscription_id")
		id.ResourceGroup = value("resourcegroup")
	}
	if id == (backend.Identity{}) {
		return false, nil
	}
	if id.Name == "" {
		lacks = append(lacks, "azure_client_id")
	}
	if id.Tenant == "" {
		lacks = append(lacks, "azure_tenant_id")
	}
	if id.Secret == "" && id.TokenFile == "" {
		lacks = append(lacks, "azure_client_secret or azure_federated_token_file")
	}
	if lacks == nil {
		to.Identity = id
	}
	return lacks == nil, lacks
}

// readAWSProfile is readAzureIdentity for AWS. The key "credentials" has a file in the format of the AWS tools. The SDK
// does not get that file, because a profile can name a program to run (credential_process).
func readAWSProfile(secret map[string][]byte, to *backend.Settings) (found bool, lacks []string) {
	if len(secret["credentials"]) == 0 {
		return false, nil
	}
	p := defaultProfile(plain.Secret(secret["credentials"]))
	role := backend.Identity{Name: p["role_arn"], TokenFile: p["web_identity_token_file"]}
	id := p["aws_access_key_id"]
	key := p["aws_secret_access_key"]
	switch {
	case role.Name != "" && role.TokenFile != "":
		to.Identity = role
	case role.Name == "" && id != "" && key != "" && p["aws_session_token"] == "":
		to.KeyID, to.Key = id, key
	default:
		return false, []string{
			"credentials whose profile [default] has either a permanent access key, or role_arn and web_identity_token_file",
		}
	}
	return true, nil
}

// defaultProfile returns the values in the section [default] of a file of the AWS tools.
func defaultProfile(file string) map[string]string {
	values, inside := map[string]string{}, false
	for line := range strings.Lines(file) {
		line, _, _ = strings.Cut(line, " #")
		line, _, _ = strings.Cut(line, " ;")
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			inside = strings.Trim(line, "[] ") == "default"
		} else if key, value, is := strings.Cut(line, "="); is && inside {
			values[strings.ToLower(strings.TrimSpace(key))] = strings.Trim(value, " \t\"'")
		}
	}
	return values
}
