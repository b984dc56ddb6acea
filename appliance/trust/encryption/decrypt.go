package encryption

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"

	"skerry.dev/skerry/appliance/plain"
)

// An Identity is a private key.
type Identity struct {
	// Recipient is the public key.
	Recipient string

	key age.Identity
}

// ParseIdentities parses a file of age-keygen, which may have several keys.
func ParseIdentities(text []byte) (all []Identity, err error) {
	text = unindented(text)
	if bytes.HasPrefix(text, []byte("age-encryption.org/")) || bytes.HasPrefix(text, []byte("-----BEGIN AGE ")) {
		return nil, errors.New("the file is encrypted: pipe the output of age -d FILE into --identity -")
	}
	feature.Run(func() {
		var keys []age.Identity
		keys, err = age.ParseIdentities(bytes.NewReader(text))
		for _, key := range keys {
			all = append(all, Identity{recipientOf(key), key})
		}
	})
	if err != nil {
		return nil, errors.New("not a private age key: give the file that age-keygen wrote, " +
			"with a line that starts with AGE-SECRET-KEY-")
	}
	return all, nil
}

// unindented removes the spaces around each line, and empty lines. A key is indented if it was copied out of YAML or
// out of a web page.
func unindented(text []byte) (trimmed []byte) {
	for line := range bytes.Lines(text) {
		if line := plain.Trim(string(line)); line != "" {
			trimmed = append(trimmed, line+"\n"...)
		}
	}
	return trimmed
}

func recipientOf(key age.Identity) string {
	switch key := key.(type) {
	case *age.X25519Identity:
		return key.Recipient().String()
	case *age.HybridIdentity:
		return key.Recipient().String()
	}
	return ""
}

// Decrypt returns the content of an encrypted file. The reader returns an error if the file was changed or cut off.
func (i Identity) Decrypt(encrypted io.Reader) (content io.Reader, err error) {
	feature.Run(func() { content, err = age.Decrypt(encrypted, i.key) })
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt: %w", err)
	}
	return content, nil
}
