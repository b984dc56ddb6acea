package encryption_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"filippo.io/age"

	"skerry.dev/skerry/appliance/trust/encryption"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestTheSizeIsKnownBeforeTheContentIsRead(t *testing.T) {
	key := must(age.GenerateHybridIdentity())
	to := must(encryption.ParseRecipients([]string{key.Recipient().String()}))
	identity := must(encryption.ParseIdentities([]byte("# a comment\r\n" + key.String() + " \r\n")))[0]
	for _, n := range []int{0, 1, 65535, 65536, 65537, 131072} {
		content := strings.Repeat("x", n)
		size, file, err := to.Encrypt(int64(n), strings.NewReader(content))
		var out bytes.Buffer
		must(must(file, err).WriteTo(&out))
		if int64(out.Len()) != size || string(must(io.ReadAll(must(identity.Decrypt(&out))))) != content {
			t.Errorf("%d bytes: wrong size %d, or wrong content", n, size)
		}
	}
}

func TestUnusableRecipientsAreRejectedAndNotQuoted(t *testing.T) {
	const classic = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	key := must(age.GenerateHybridIdentity())
	for text, want := range map[string]string{
		key.String():             "recipient 2 is a private key",
		key.Recipient().String(): "can't mix post-quantum",
		classic[:61] + "q":       "is not a public age key",
		"ssh-ed25519 AAAA":       "SSH keys",
	} {
		_, err := encryption.ParseRecipients([]string{classic, text})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnIndentedIdentityIsAccepted(t *testing.T) {
	key := must(age.GenerateX25519Identity()) //nolint:staticcheck // as age-keygen makes it
	for _, indent := range []string{"", "    ", "\t", "\u00a0"} {
		text := indent + "# created: today\r\n" + indent + "\n" + indent + key.String() + " \n"
		all, err := encryption.ParseIdentities([]byte(text + text))
		if err != nil || len(all) != 2 || all[1].Recipient != key.Recipient().String() {
			t.Errorf("%q: %d keys, %v", indent, len(all), err)
		}
	}
}
