package trust

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
)

// requirementDocument is a requirement in a policy.json, with the fields of all types.
type requirementDocument struct {
	Type string `json:"type"`

	KeyPath  string   `json:"keyPath"`
	KeyPaths []string `json:"keyPaths"`
	KeyData  []byte   `json:"keyData"`
	KeyDatas [][]byte `json:"keyDatas"`

	PKI    *pkiDocument    `json:"pki"`
	Fulcio *fulcioDocument `json:"fulcio"`

	RekorPublicKeyPath  string   `json:"rekorPublicKeyPath"`
	RekorPublicKeyPaths []string `json:"rekorPublicKeyPaths"`
	RekorPublicKeyData  []byte   `json:"rekorPublicKeyData"`
	RekorPublicKeyDatas [][]byte `json:"rekorPublicKeyDatas"`

	SignedIdentity *identityDocument `json:"signedIdentity"`

	KeyType string `json:"keyType"` // only for signedBy
}

// A requirement is a condition for an image.
type requirement interface {
	// check returns who signed the image, or an error if the image does not meet the requirement. by is empty if no
	// signature is required.
	check(s subject, all []Signature, now time.Time) (by string, err error)
}

// A subject is the image that signatures must be for.
type subject struct {
	named  reference.Named
	digest digest.Digest
}

// A rejectionError is why an image is refused. It uses the texts of podman, which users search for.
type rejectionError string

// Error implements error.
func (r rejectionError) Error() string { return string(r) }

// reasonf returns a formatted reason.
func reasonf(format string, args ...any) rejectionError {
	return rejectionError(fmt.Sprintf(format, args...))
}

// errRejected is the reason if the policy rejects all images of a scope.
const errRejected = rejectionError("Running image is rejected by policy.")

// parse returns the requirement. If there is an error, the result refuses all images.
func (d requirementDocument) parse(file File) (requirement, error) {
	switch d.Type {
	case "insecureAcceptAnything":
		return acceptRequirement{}, nil
	case "reject":
		return rejectRequirement{}, nil
	case "sigstoreSigned":
		return d.signed(file)
	case "signedBy":
		return rejectRequirement{}, errors.New("type: signedBy (GPG, simple signing) is not supported; " +
			"sign images with cosign or skopeo copy --sign-by-sigstore, and use sigstoreSigned")
	}
	return rejectRequirement{}, fmt.Errorf("type: %q is unknown; use insecureAcceptAnything, reject or sigstoreSigned",
		d.Type)
}

// acceptRequirement implements insecureAcceptAnything.
type acceptRequirement struct{}

func (acceptRequirement) check(subject, []Signature, time.Time) (string, error) { return "", nil }

// rejectRequirement implements reject.
type rejectRequirement struct{}

func (rejectRequirement) check(subject, []Signature, time.Time) (string, error) {
	return "", errRejected
}

// sigstoreRequirement implements sigstoreSigned. The image must be signed with one of the keys, or with a certificate
// of the authority.
type sigstoreRequirement struct {
	keys      []key
	authority *authority
	logs      []key // the keys of logs, of which one must have recorded the signature; empty if no log is required
	identity  identityMatcher
}

// signed returns the requirement of type sigstoreSigned.
func (d requirementDocument) signed(file File) (requirement, error) {
	var r sigstoreRequirement
	keys, err := texts(file, "key", append([]string{d.KeyPath}, d.KeyPaths...), append([][]byte{d.KeyData}, d.KeyDatas...))
	if err != nil {
		return rejectRequirement{}, err
	}
	if r.keys, err = parseKeys(keys); err != nil {
		return rejectRequirement{}, fmt.Errorf("key: %w", err)
	}
	logs, err := texts(file, "rekorPublicKey", append([]string{d.RekorPublicKeyPath}, d.RekorPublicKeyPaths...),
		append([][]byte{d.RekorPublicKeyData}, d.RekorPublicKeyDatas...))
	if err != nil {
		return rejectRequirement{}, err
	}
	if r.logs, err = parseKeys(logs); err != nil {
		return rejectRequirement{}, fmt.Errorf("rekorPublicKey: %w", err)
	}
	given := 0
	if len(r.keys) > 0 {
		given++
	}
	if d.PKI != nil {
		given++
		if r.authority, err = d.PKI.parse(file); err != nil {
			return rejectRequirement{}, fmt.Errorf("pki.%w", err)
		}
	}
	if d.Fulcio != nil {
		given++
		if r.authority, err = d.Fulcio.parse(file); err != nil {
			return rejectRequirement{}, fmt.Errorf("fulcio.%w", err)
		}
		if len(r.logs) == 0 {
			return rejectRequirement{}, errors.New(
				"fulcio: rekorPublicKeyData is missing; only the log tells when an image was signed")
		}
	}
	if given != 1 {
		return rejectRequirement{}, errors.New(
			"keyData: give exactly one of keyPath, keyPaths, keyData, keyDatas, fulcio and pki")
	}
	if r.identity, err = d.SignedIdentity.parse(); err != nil {
		return rejectRequirement{}, fmt.Errorf("signedIdentity.%w", err)
	}
	return r, nil
}

// texts returns the texts that a policy contains or that are in the files that it names. what is the beginning of the
// fields' names, for errors.
func texts(file File, what string, paths []string, datas [][]byte) (all [][]byte, err error) {
	for _, path := range paths {
		if path == "" {
			continue
		}
		text, err := file(path)
		if err != nil {
			return nil, fmt.Errorf("%sPath: %s: %w", what, path, err)
		}
		all = append(all, text)
	}
	for _, data := range datas {
		if len(data) > 0 {
			all = append(all, data)
		}
	}
	return all, nil
}

// check implements requirement. One valid signature is enough.
func (r sigstoreRequirement) check(s subject, all []Signature, now time.Time) (string, error) {
	var reasons []string
	for _, one := range all {
		by, err := r.accept(s, one, now)
		if err == nil {
			return by, nil
		}
		if reason := err.Error(); !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	switch len(reasons) {
	case 0:
		return "", rejectionError("A signature was required, but no signature exists")
	case 1:
		return "", rejectionError(reasons[0])
	}
	return "", reasonf("None of the signatures were accepted, reasons: %s", strings.Join(reasons, "; "))
}

// accept returns the signer if the signature is valid for the image. It reads the signed content last, after the signer
// has been verified.
func (r sigstoreRequirement) accept(s subject, one Signature, now time.Time) (by string, err error) {
	if one.err != nil {
		return "", one.err
	}
	signers := r.keys
	var leaf *x509.Certificate
	if r.authority != nil {
		if leaf, err = one.leaf(); err != nil {
			return "", err
		}
		if by, err = r.authority.subject(leaf); err != nil {
			return "", err
		}
		signers = []key{{leaf.PublicKey, leaf.Raw, by}}
	}
	signer, err := one.signer(signers)
	if err != nil {
		return "", err
	}
	if len(r.logs) > 0 {
		if now, err = r.signedAt(one, signer, now); err != nil {
			return "", err
		}
	}
	if r.authority != nil {
		if err := r.authority.verifyCertificate(leaf, one.chain, now); err != nil {
			return "", err
		}
	}
	said, err := one.claim()
	if err != nil {
		return "", err
	}
	return signer.name, r.isFor(s, said)
}

// signedAt returns an error unless one of the logs has the signature. It returns the time at which the certificate must
// be valid: for Fulcio, the time that the log or a timestamp authority has signed, and otherwise now.
func (r sigstoreRequirement) signedAt(one Signature, signer key, now time.Time) (time.Time, error) {
	logged, err := one.logged(r.logs, signer)
	switch {
	case err != nil || r.authority == nil || r.authority.issuer == "":
		return now, err
	case logged.IsZero():
		return one.stamped(r.authority.stampers)
	}
	return logged, nil
}

// isFor returns an error if the signature is for another image.
func (r sigstoreRequirement) isFor(s subject, c claim) error {
	if !c.covers(s.digest) {
		return reasonf("Signature for digest %s does not match", c.digests)
	}
	if c.named != nil {
		var err error
		if c.named, err = parseName(c.named.String()); err != nil {
			return reasonf("Signature has an invalid identity: %v", err)
		}
	}
	if r.identity(s.named, c.named) {
		return nil
	}
	if c.named == nil || reference.IsNameOnly(c.named) {
		return reasonf("Signature for identity %q is not accepted: it has no tag, as those of cosign; "+
			`signedIdentity {"type": "matchRepository"} accepts them`, c.identity())
	}
	return reasonf("Signature for identity %q is not accepted", c.identity())
}
