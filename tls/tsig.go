package tls

import (
	"cmp"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/miekg/dns"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// A tsigKey signs requests. It replaces the signer of the library, which lacks HMAC-MD5. The caller must not show the
// secret.
type tsigKey struct {
	name, algorithm string
	hash            func() hash.Hash
	secret          []byte
}

// readTSIGKey reads the first key of a file. Its errors quote nothing from the file.
func readTSIGKey(path string) (key tsigKey, err error) {
	b, err := plain.ReadFile(path)
	if err != nil {
		return key, fmt.Errorf("read TSIG key: %w", err)
	}
	name, algorithm, secret := parseTSIGKey(filepath.Base(path), string(b))
	key.secret, err = base64.StdEncoding.DecodeString(strings.Join(strings.Fields(secret), ""))
	if _, valid := dns.IsDomainName(name); !valid || err != nil || len(key.secret) == 0 {
		return key, fmt.Errorf("%s has no TSIG key; write the output of tsig-keygen NAME or keymgr -t NAME into it, "+
			"or one line hmac-sha256:NAME:SECRET", path)
	}
	key.name = dns.CanonicalName(name)
	key.algorithm, key.hash = tsigHash(algorithm)
	if key.hash == nil {
		return key, fmt.Errorf("%s: the algorithm of the TSIG key is not supported; create a key with hmac-sha256", path)
	}
	if err := key.checkFIPS(); err != nil {
		return key, fmt.Errorf("%s has %w", path, err)
	}
	return key, nil
}

// checkFIPS returns an error if the FIPS mode does not allow the key.
func (k tsigKey) checkFIPS() error {
	if k.hash().Size() <= sha1.Size {
		return fips.Feature("a TSIG key with MD5 or SHA-1").Check("create a key with hmac-sha256")
	}
	return fips.CheckHMACKey("a TSIG key", len(k.secret))
}

// Generate implements [dns.TsigProvider].
func (k tsigKey) Generate(message []byte, _ *dns.TSIG) ([]byte, error) {
	mac := hmac.New(k.hash, k.secret)
	_, err := mac.Write(message)
	return mac.Sum(nil), err
}

// Verify implements [dns.TsigProvider].
func (k tsigKey) Verify(message []byte, t *dns.TSIG) error {
	want, err := k.Generate(message, t)
	if err != nil {
		return err
	}
	if got, err := hex.DecodeString(t.MAC); err != nil || !hmac.Equal(got, want) {
		return dns.ErrSig
	}
	return nil
}

// The forms of a key.
var (
	// tsigComment also matches strings and words, because base64 can contain two slashes.
	tsigComment = lazy.Regexp(`("[^"]*"|[\w+][\w+/]*)|#.*|//.*|(?s:/\*.*?\*/)`)

	// The key statement of BIND, and the key section of Knot.
	tsigStatement = lazy.Regexp(`(?i)\bkey\s*"?([^"\s{]+)"?\s*\{([^}]*)`)
	tsigSection   = lazy.Regexp(`(?s)-\s+id:\s*"?([^"\s]+)"?(.*)`)
	tsigAlgorithm = lazy.Regexp(`(?i)\balgorithm:?\s*"?([\w.-]+)`)
	tsigSecret    = lazy.Regexp(`(?i)\b(?:secret:?|key:)\s*("[^"]+"|[^\s;]+)`)

	// The argument of nsupdate -y, which keymgr prints as a comment, and the key command of nsupdate.
	tsigLine    = lazy.Regexp(`(?im)^\s*(?:(hmac-[\w.-]+):)?([^:\s#]+):([\w+/=]+)\s*$`)
	tsigCommand = lazy.Regexp(`(?im)^\s*key +(?:(hmac-[\w.-]+):)?([^:\s]+) +([\w+/=]+)\s*$`)
	tsigKeymgr  = lazy.Regexp(`(?im)^[#\s]*(hmac-[\w-]+):([^:\s]+):(\S+)\s*$`)

	// The two files of dnssec-keygen. The private one has the name of the key only in its file name.
	tsigRecord  = lazy.Regexp(`(?m)^([^;\s]+)\s.*KEY\s+\d+\s+\d+\s+(\d+)\s+(.+)`)
	tsigPrivate = lazy.Regexp(`^K(.+)\+(\d+)\+\d+\.private$`)

	tsigBits = lazy.Regexp(`-\d+$`)
)

// parseTSIGKey returns the parts of the first key in the text of a file. Missing parts are "".
func parseTSIGKey(file, text string) (name, algorithm, secret string) {
	code := tsigComment().ReplaceAllString(text, "$1")
	if m := tsigStatement().FindStringSubmatch(code); m != nil {
		return m[1], tsigField(tsigAlgorithm(), m[2]), tsigField(tsigSecret(), m[2])
	}
	for _, form := range []*regexp.Regexp{tsigLine(), tsigCommand(), tsigKeymgr()} {
		if m := form.FindStringSubmatch(text); m != nil {
			if _, known := tsigHash(m[2]); m[1] == "" && known != nil {
				return "", m[2], m[3] // the name is missing, not the algorithm
			}
			return m[2], cmp.Or(m[1], "hmac-md5"), m[3] // the default of nsupdate
		}
	}
	if m := tsigSection().FindStringSubmatch(text); m != nil {
		return m[1], tsigField(tsigAlgorithm(), m[2]), tsigField(tsigSecret(), m[2])
	}
	if m := tsigRecord().FindStringSubmatch(text); m != nil {
		return m[1], m[2], m[3]
	}
	if m := tsigPrivate().FindStringSubmatch(file); m != nil {
		return m[1], m[2], tsigField(tsigSecret(), text)
	}
	return "", "", ""
}

func tsigField(form *regexp.Regexp, text string) string {
	if m := form.FindStringSubmatch(text); m != nil {
		return strings.Trim(m[1], `"`)
	}
	return ""
}

// tsigHash returns the name in requests and the hash of an algorithm, or nil if it is unknown. The numbers are those of
// dnssec-keygen. A length, as in hmac-sha256-128, is a minimum, so the server also accepts a full signature.
func tsigHash(algorithm string) (string, func() hash.Hash) {
	const hmacMD5 = "hmac-md5.sig-alg.reg.int."
	switch dns.CanonicalName(tsigBits().ReplaceAllString(algorithm, "")) {
	case hmacMD5, "hmac-md5.", "157.":
		return hmacMD5, md5.New
	case dns.HmacSHA1, "161.":
		return dns.HmacSHA1, sha1.New
	case dns.HmacSHA224, "162.":
		return dns.HmacSHA224, sha256.New224
	case dns.HmacSHA256, "163.":
		return dns.HmacSHA256, sha256.New
	case dns.HmacSHA384, "164.":
		return dns.HmacSHA384, sha512.New384
	case dns.HmacSHA512, "165.":
		return dns.HmacSHA512, sha512.New
	}
	return "", nil
}
