package line

import (
	"encoding/base64"
	"fmt"
)

// Login is what "skerry apply" takes to make a registry log in to the upstream at addr.
func Login(addr, user, password string) string {
	encode := base64.StdEncoding.EncodeToString
	logins := fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, addr, encode([]byte(user+":"+password)))
	return fmt.Sprintf(`apiVersion: v1
kind: Secret
metadata: {name: installation-pull-secrets, namespace: openshift-image-registry}
data: {.dockerconfigjson: %s}
`, encode(logins))
}
