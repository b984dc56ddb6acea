package backup

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/trust/encryption"
)

// ErrIdentity is returned if no identity can decrypt a backup. Nothing has been written then.
var ErrIdentity = errors.New("the backup is encrypted")

// shownKeyMax is the length of an X25519 recipient. A message cuts longer ones.
const shownKeyMax = 62

// identityAmong returns the identity that decrypts the backup, or nil if the backup is not encrypted.
func (i archiveInfo) identityAmong(all []encryption.Identity) (*encryption.Identity, error) {
	if !i.encrypted() {
		return nil, nil
	}
	for _, identity := range all {
		if slices.Contains(i.Recipients, identity.Recipient) {
			return &identity, nil
		}
	}
	var shown []string
	for _, r := range i.Recipients {
		if len(r) > shownKeyMax {
			r = r[:shownKeyMax] + "..."
		}
		shown = append(shown, r)
	}
	remedy := "give --identity with the private key of " + strings.Join(shown, " or ")
	if len(all) == 0 {
		return nil, fmt.Errorf("%w: %s", ErrIdentity, remedy)
	}
	return nil, fmt.Errorf("%w, and the identity does not match: %s", ErrIdentity, remedy)
}

// Encrypted reports whether the metadata and the keys of the snapshot are encrypted.
func (p Point) Encrypted() bool { return len(p.Recipients) > 0 }

// identityAmong is [archiveInfo.identityAmong] for a snapshot.
func (p Point) identityAmong(all []encryption.Identity) (*encryption.Identity, error) {
	identity, err := p.info.identityAmong(all)
	if err != nil {
		return nil, fmt.Errorf("snapshot %d: %w", p.Number, err)
	}
	return identity, nil
}

// decrypt returns the original name and content of the database, or of a file of the CA.
func (r *restorer) decrypt(name string, content io.Reader) (string, io.Reader, error) {
	if r.identity == nil {
		return name, content, nil
	}
	content, err := r.identity.Decrypt(content)
	return strings.TrimSuffix(name, encryptedSuffix), content, err
}
