package nodeconfig

import (
	"encoding/pem"
	"fmt"
	"strings"
)

const (
	userBundle = "user-ca-bundle"
	proxyPatch = `oc patch proxy cluster --type merge -p '{"spec": {"trustedCA": {"name": "` + userBundle + `"}}}'`
)

// Updates describes the update service of a site, and what an OpenShift cluster trusts.
type Updates struct {
	On bool
	// Known is true if the next two fields were read from the cluster.
	Known bool
	// ProxyCA has the certificates in the ConfigMap that proxy/cluster names. UserCA has those in user-ca-bundle.
	ProxyCA, UserCA string
}

// updates returns the objects and the notes that make a cluster ask the site for updates. The Cluster Version Operator
// trusts only the ConfigMap that proxy/cluster names.
func (s Site) updates() (objects []object, notes []string) {
	u := s.Updates
	if !u.On {
		return nil, nil
	}
	notes = []string{fmt.Sprintf(`to get updates from this registry, run oc patch clusterversion version --type merge `+
		`-p '{"spec": {"upstream": "%s/api/upgrades_info/graph"}}' once`, s.Endpoints[0].URL())}
	switch {
	case s.CA == nil || s.Endpoints[0].Plain || hasAll(u.ProxyCA, s.CA):
		return nil, notes
	case !u.Known:
		return nil, append(notes, "for updates, also add the CA to the key ca-bundle.crt of configmap/"+userBundle+
			" in openshift-config, and keep its other certificates. Then run "+proxyPatch+" unless the proxy names a ConfigMap")
	case u.ProxyCA != "" && u.ProxyCA != u.UserCA:
		return nil, append(notes, "for updates, also add the CA to the key ca-bundle.crt of the ConfigMap that "+
			"proxy/cluster names in spec.trustedCA")
	case u.ProxyCA == "":
		notes = append(notes, "for updates, the cluster must trust the CA: run "+proxyPatch+" once")
	}
	if hasAll(u.UserCA, s.CA) {
		return nil, notes
	}
	o := newObject("v1", "ConfigMap", "openshift-config", userBundle)
	o.Data = map[string]string{"ca-bundle.crt": strings.TrimLeft(strings.TrimSpace(u.UserCA)+"\n", "\n") + string(s.CA)}
	return []object{o}, append(notes, userBundle+" has the certificates of the cluster to which the registry is "+
		"connected. Do not apply it to another cluster")
}

// hasAll reports whether a text in PEM has each certificate of ca.
func hasAll(text string, ca []byte) bool {
	has := map[string]bool{}
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		has[string(block.Bytes)] = true
	}
	for block, rest := pem.Decode(ca); block != nil; block, rest = pem.Decode(rest) {
		if !has[string(block.Bytes)] {
			return false
		}
	}
	return len(has) > 0
}
