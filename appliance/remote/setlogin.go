package remote

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/google/go-containerregistry/pkg/authn"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

// WithLogin returns the data of a pull secret with a new login for the registry host. An empty user removes the login.
// The entries of other registries, of patterns and of single repositories are kept. secret may be nil.
func WithLogin(secret map[string][]byte, host, user, password string) (next map[string][]byte, err error) {
	next = map[string][]byte{}
	maps.Copy(next, secret)
	if len(secret[dockerConfigJSON]) == 0 && len(secret[dockerConfig]) > 0 {
		next[dockerConfig], err = withEntry(secret[dockerConfig], host, user, password)
		return next, err
	}
	file, err := rawFields(secret[dockerConfigJSON])
	if err != nil {
		return nil, err
	}
	if file["auths"], err = withEntry(file["auths"], host, user, password); err != nil {
		return nil, err
	}
	next[dockerConfigJSON], err = json.Marshal(file)
	return next, err
}

// Fingerprint returns a salted hash of the login that [WithLogin] would replace for host, or "" if there is none.
func (k Keyring) Fingerprint(host, salt string) string {
	var logins []byte
	for _, key := range k {
		if key.host == naming.Host(host) && key.path == "" {
			auth := key.login.auth
			logins = fmt.Appendf(logins, "%q", []string{auth.Username, auth.Password, auth.IdentityToken, auth.RegistryToken})
		}
	}

	if logins == nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(append(logins, salt...)))
}

// withEntry replaces the entries for all spellings of host in a JSON object.
func withEntry(auths []byte, host, user, password string) ([]byte, error) {
	entries, err := rawFields(auths)
	if err != nil {
		return nil, err
	}
	host = naming.Host(host)
	maps.DeleteFunc(entries, func(at string, _ json.RawMessage) bool {
		k := newKeyringEntry(at, authn.AuthConfig{})
		return k.host == host && k.path == ""
	})
	if user != "" {
		if entries[host], err = json.Marshal(authn.AuthConfig{Username: user, Password: password}); err != nil {
			return nil, err
		}
	}
	return json.Marshal(entries)
}

// rawFields returns the fields of a JSON object, which may be absent or null. The map is never nil.
func rawFields(text []byte) (fields map[string]json.RawMessage, err error) {
	if len(text) > 0 {
		err = plain.UnmarshalJSON(text, &fields)
	}
	if fields == nil {
		fields = map[string]json.RawMessage{}
	}
	return fields, err
}
