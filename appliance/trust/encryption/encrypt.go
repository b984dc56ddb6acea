package encryption

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"

	"skerry.dev/skerry/appliance/fips"
)

const feature fips.Feature = "age encryption of backups (X25519, ChaCha20-Poly1305)"

// The content of a file is encrypted in chunks, each with a tag.
const chunkBytes, tagBytes = 64 << 10, 16

// recipientsMax keeps a list of post-quantum keys, which have 2 KiB each, below 64 KiB.
const recipientsMax = 30

// Recipients are public keys. The zero value has none.
type Recipients struct {
	names []string
	keys  []age.Recipient
}

// ParseRecipients parses public keys as age-keygen prints them. It returns an error if they cannot be used together.
func ParseRecipients(texts []string) (r Recipients, err error) {
	if len(texts) == 0 {
		return r, nil
	}
	if len(texts) > recipientsMax {
		return r, fmt.Errorf("%d recipients are over the limit of %d", len(texts), recipientsMax)
	}
	for i, text := range texts {
		var key age.Recipient
		text = strings.TrimSpace(text)
		feature.Run(func() { key, err = parseRecipient(text) })
		if err != nil {
			return Recipients{}, fmt.Errorf("recipient %d %w", i+1, err)
		}
		r.names = append(r.names, text)
		r.keys = append(r.keys, key)
	}
	_, _, err = r.Encrypt(0, strings.NewReader(""))
	return r, err
}

// parseRecipient parses one key. Its error continues a sentence about the key.
func parseRecipient(text string) (key age.Recipient, err error) {
	const remedy = "give the output of age-keygen -y FILE, which starts with age1"
	switch {
	case strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY"):
		return nil, errors.New("is a private key: keep it off the registry, and " + remedy)
	case strings.HasPrefix(text, "age1pq1"):
		key, err = age.ParseHybridRecipient(text)
	default:
		key, err = age.ParseX25519Recipient(text) //nolint:staticcheck // age before version 1.3 has no other keys
	}
	if err != nil {
		return nil, errors.New("is not a public age key: " + remedy + "; SSH keys and plugins are not supported")
	}
	return key, nil
}

// Empty reports whether there are no recipients.
func (r Recipients) Empty() bool { return len(r.keys) == 0 }

// Names returns the keys as text, sorted and without duplicates.
func (r Recipients) Names() []string { return slices.Compact(slices.Sorted(slices.Values(r.names))) }

// Encrypt returns the encrypted form of size bytes of content, and its size. The result can be written once, and reads
// content only then.
func (r Recipients) Encrypt(size int64, content io.WriterTo) (_ int64, _ io.WriterTo, err error) {
	f := &encryptedFile{content: content}
	f.out.Writer = &f.header
	feature.Run(func() { f.in, err = age.Encrypt(&f.out, r.keys...) })
	if err != nil {
		return 0, nil, fmt.Errorf("cannot encrypt: %w", err)
	}
	chunks := max(1, (size+chunkBytes-1)/chunkBytes)
	f.size = int64(f.header.Len()) + size + chunks*tagBytes
	return f.size, f, nil
}

// An encryptedFile is an encrypted file of which only the header exists so far.
type encryptedFile struct {
	content io.WriterTo
	size    int64
	header  bytes.Buffer
	in      io.WriteCloser      // encrypts to out
	out     struct{ io.Writer } // first the header, then the destination
}

// WriteTo implements [io.WriterTo].
func (f *encryptedFile) WriteTo(w io.Writer) (int64, error) {
	if _, err := f.header.WriteTo(w); err != nil {
		return 0, err
	}
	f.out.Writer = w
	if _, err := f.content.WriteTo(f.in); err != nil {
		return 0, err
	}
	return f.size, f.in.Close()
}
