package fips

import (
	"crypto/fips140"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
)

// Mode returns "off", "on" or "only".
func Mode() string {
	switch {
	case fips140.Enforced():
		return "only"
	case fips140.Enabled():
		return "on"
	}
	return "off"
}

// WorkerVariable returns the environment variable that passes the mode to a worker process. A worker never gets the
// mode only, because its input decides which checksums its libraries compute.
func WorkerVariable() string {
	if fips140.Enabled() {
		return "GODEBUG=fips140=on"
	}
	return "GODEBUG=fips140=off"
}

// CheckJWT returns an error if go-jose could panic while it parses a token. The library computes the SHA-1 sum of the
// certificate of a key in the header. Skerry never trusts such a key.
func CheckJWT(token string) error {
	if !fips140.Enforced() {
		return nil
	}
	encoded, _, _ := strings.Cut(token, ".")
	text, err := base64.RawURLEncoding.DecodeString(encoded)
	var header map[string]json.RawMessage
	if err != nil || json.Unmarshal(text, &header) != nil || header["jwk"] != nil {
		return errors.New("with fips140=only, a token must have a valid header without a key (jwk)")
	}
	return nil
}
