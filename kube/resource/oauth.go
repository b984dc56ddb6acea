package resource

import (
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/lazy"
)

// otherLoginKind marks a provider of an OAuth object that cannot become an object here. See [Part.OtherLogin].
const otherLoginKind = "OAuthIdentityProvider"

// A loginProvider is an entry of spec.identityProviders in OpenShift's OAuth object.
type loginProvider struct {
	Name          string          `json:"name"`
	Type          string          `json:"type"`
	MappingMethod string          `json:"mappingMethod"`
	LDAP          json.RawMessage `json:"ldap"`
}

var notInName = lazy.Regexp(`[^a-z0-9.]+`)

// loginProviders converts OpenShift's OAuth object to one document for each of its providers. For all other objects it
// returns nil.
func loginProviders(doc []byte) (all [][]byte, err error) {
	var head Object
	if json.Unmarshal(doc, &head) != nil || head.Kind != "OAuth" || head.APIVersion != "config.openshift.io/v1" {
		return nil, nil
	}
	var o struct {
		Spec struct {
			Providers []loginProvider `json:"identityProviders"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read OAuth/%s: %w", head.Metadata.Name, err)
	}
	if len(o.Spec.Providers) == 0 {
		return nil, fmt.Errorf("OAuth/%s has no spec.identityProviders, so there is nothing to apply", head.Metadata.Name)
	}
	k, _ := KindOf(LDAPKind)
	named := map[string]string{}
	for _, p := range o.Spec.Providers {
		name := strings.Trim(notInName().ReplaceAllString(strings.ToLower(p.Name), "-"), "-.")
		object := map[string]any{
			"apiVersion": k.APIVersion(), "kind": k.Name, "metadata": map[string]string{"name": name}, "spec": p.LDAP,
		}
		if remedy := p.remedy(); remedy != "" {
			object["kind"] = otherLoginKind
			object["spec"] = fmt.Sprintf("the provider %q %s", p.Name, remedy)
		} else if other, twice := named[name]; twice {
			return nil, fmt.Errorf("the providers %q and %q would both be ldap/%s; rename one", other, p.Name, name)
		} else {
			named[name] = p.Name
		}
		doc, err := encode(object)
		if err != nil {
			return nil, err
		}
		all = append(all, doc)
	}
	return all, nil
}

// remedy says what to use instead of a provider. It returns "" for a provider that becomes an object.
func (p loginProvider) remedy() string {
	switch {
	case p.Type == "LDAP" && p.MappingMethod == "lookup":
		return "has the mappingMethod lookup, but here each user of a directory gets an account; " +
			"limit the users with a filter in the URL, and remove mappingMethod"
	case p.Type == "LDAP":
		return ""
	case p.Type == "HTPasswd":
		return "has the type HTPasswd; create its accounts with skerry user import or skerry user create"
	}
	return fmt.Sprintf("has the type %.40q; set oidc-issuer, or create accounts with skerry user create", p.Type)
}

// OtherLogin reports whether the part is a provider of an OAuth object that this registry cannot use. note has the
// reason and the remedy.
func (p Part) OtherLogin() (note string, is bool) {
	var o struct{ Kind, Spec string }
	if json.Unmarshal(p.Text, &o) != nil || o.Kind != otherLoginKind {
		return "", false
	}
	return o.Spec, true
}

// isBindSecret reports whether o is the Secret of an LDAP provider, in the namespace where OpenShift has it.
func isBindSecret(o metav1.Object) bool {
	s, is := o.(*corev1.Secret)
	return is && s.Namespace == ConfigMapNamespace &&
		(s.Data[BindPasswordKey] != nil || s.StringData[BindPasswordKey] != "")
}
