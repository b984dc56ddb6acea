package azure

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"skerry.dev/skerry/blobstore/object/backend"
)

// cloudEndpoints has the addresses of a cloud of Azure: for logins, and for the Resource Manager.
type cloudEndpoints struct{ login, manager string }

// servicesOf returns the services of the cloud that has the storage accounts of a realm.
func servicesOf(realm string) cloudEndpoints {
	switch realm {
	case "core.usgovcloudapi.net":
		return cloudEndpoints{"https://login.microsoftonline.us/", "https://management.usgovcloudapi.net"}
	case "core.chinacloudapi.cn":
		return cloudEndpoints{"https://login.chinacloudapi.cn/", "https://management.chinacloudapi.cn"}
	case "core.cloudapi.de":
		return cloudEndpoints{"https://login.microsoftonline.de/", "https://management.microsoftazure.de"}
	}
	return cloudEndpoints{"https://login.microsoftonline.com/", "https://management.azure.com"}
}

// loginAt returns the options for a login with a secret in the cloud of a realm.
func loginAt(realm string) *azidentity.ClientSecretCredentialOptions {
	o := new(azidentity.ClientSecretCredentialOptions)
	o.Cloud.ActiveDirectoryAuthorityHost = servicesOf(realm).login
	return o
}

// environment is locked while a client is created, because the SDK reads the variables of exportIdentity then.
//
//nolint:gochecknoglobals // it guards state of the whole process
var environment sync.Mutex

// exportIdentity puts cfg.Identity into the environment until undo is called. The driver of distribution accepts
// neither a token file nor a cloud as parameters, so OpenShift's operator also uses these variables.
func exportIdentity(cfg backend.Settings) (undo func(), err error) {
	id := cfg.Identity
	var variables map[string]string
	if id.Name != "" {
		// The SDK would skip an invalid identity in the environment, and use the identity of the machine.
		if _, err := azidentity.NewClientSecretCredential(id.Tenant, id.Name, "unused", loginAt(cfg.Realm)); err != nil {
			return nil, fmt.Errorf("tenant %q: %w", id.Tenant, err)
		}
		variables = map[string]string{
			"AZURE_AUTHORITY_HOST": servicesOf(cfg.Realm).login, "AZURE_TENANT_ID": id.Tenant, "AZURE_CLIENT_ID": id.Name,
			"AZURE_FEDERATED_TOKEN_FILE": id.TokenFile, "AZURE_CLIENT_SECRET": id.Secret,
			"AZURE_CLIENT_CERTIFICATE_PATH": "", "AZURE_USERNAME": "", // these would take precedence
		}
	}
	environment.Lock()
	before := map[string]string{}
	undo = func() {
		for name, value := range before {
			_ = export(name, value) // the value came from the environment, so it is valid
		}
		environment.Unlock()
	}
	for name, value := range variables {
		before[name] = os.Getenv(name)
		if err := export(name, value); err != nil {
			undo()
			return nil, fmt.Errorf("the value for %s: %w", name, err)
		}
	}
	return undo, nil
}

// export sets a variable of the environment, or removes it if value is "".
func export(name, value string) error {
	if value == "" {
		return os.Unsetenv(name)
	}
	return os.Setenv(name, value)
}

// loginStatus is [backend.Client.Status] for a failed login. The text of the SDK has some 20 lines.
func loginStatus(err *azidentity.AuthenticationFailedError) (code int, text string) {
	if err.RawResponse == nil {
		return 0, err.Error()
	}
	var answer struct {
		Description string `json:"error_description"`
	}
	if body, err := runtime.Payload(err.RawResponse); err == nil {
		_ = json.Unmarshal(body, &answer) // without a description, the status is the text
	}
	text = cmp.Or(answer.Description, err.RawResponse.Status)
	if code = err.RawResponse.StatusCode; code < http.StatusBadRequest {
		code = http.StatusServiceUnavailable
	}
	return code, "log in: " + text
}
