package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// The headers with the signature. Both have the same value.
const (
	signHeader     = "X-Hub-Signature-256" // as from GitHub
	fluxSignHeader = "X-Signature"         // for the receiver generic-hmac of Flux
)

// ownHeaders are the headers that a Secret cannot set, because they describe the body or the connection.
const ownHeaders = signHeader + " " + fluxSignHeader + ` Connection Content-Encoding Content-Length Content-Type Host
	Keep-Alive Te Trailer Transfer-Encoding Upgrade`

// authenticate adds the signature of body and the headers in the data of a Secret to h. It returns the texts that no
// message may show. Its error continues a sentence that begins with the name of the Secret, and has no values.
func authenticate(h http.Header, body []byte, data map[string][]byte) (secrets []string, err error) {
	others := len(data)
	for _, key := range slices.Sorted(maps.Keys(data)) {
		name, isHeader := strings.CutPrefix(key, resource.HeaderPrefix)
		if !isHeader {
			continue
		}
		others--
		value := strings.TrimSpace(string(plain.Text(data[key]))) // a file ends with a line break
		switch {
		case name == "" || slices.Contains(strings.Fields(ownHeaders), http.CanonicalHeaderKey(name)):
			return nil, fmt.Errorf("has the key %s, but a Secret cannot set this header; remove the key", key)
		case value == "" || strings.ContainsFunc(value, unicode.IsControl):
			return nil, fmt.Errorf("has no single line of text in the key %s; correct the value", key)
		}
		h.Set(name, value)
		secrets = append(secrets, secretsOf(value)...)
	}
	key := data[resource.SigningKey]
	if len(key) == 0 && (len(data) == 0 || others > 0) { // another key may be a misspelled one
		return nil, fmt.Errorf("has no key %s to sign events with; apply one, or only keys such as %sAuthorization",
			resource.SigningKey, resource.HeaderPrefix)
	}
	if len(key) > 0 {
		if err := fips.CheckHMACKey("a webhook key", len(key)); err != nil {
			return nil, fmt.Errorf("has %w", err)
		}
		mac := hmac.New(sha256.New, key)
		_, _ = mac.Write(body) // never fails
		signature := "sha256=" + hex.EncodeToString(mac.Sum(nil))
		h.Set(signHeader, signature)
		h.Set(fluxSignHeader, signature)
	}
	return append(secrets, strings.TrimSpace(string(key)), plain.Secret(key)), nil
}

// keyForms returns the data of a Secret as they are stored. If the key has the marks of an editor, such as a byte order
// mark or a line end, it also returns the data with the bare key.
func keyForms(data map[string][]byte) []map[string][]byte {
	key := data[resource.SigningKey]
	bare := plain.Secret(key)
	if bare == "" || bare == string(key) {
		return []map[string][]byte{data}
	}
	other := maps.Clone(data)
	other[resource.SigningKey] = []byte(bare)
	return []map[string][]byte{data, other}
}

// secretsOf returns the value of a header, and its parts that a program may quote: the token behind a scheme such as
// Bearer, and the password of a Basic login.
func secretsOf(value string) []string {
	_, token, _ := strings.Cut(value, " ")
	_, password, _ := (&http.Request{Header: http.Header{"Authorization": {value}}}).BasicAuth()
	return []string{value, strings.TrimSpace(token), password}
}
