package certfile

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/url"
	"testing"
)

func TestAnUnknownAuthorityIsRecognizedOnEachSystem(t *testing.T) {
	refused := func(cause error) error {
		return &url.Error{Op: "Get", Err: &cryptotls.CertificateVerificationError{Err: cause}}
	}
	for name, c := range map[string]struct {
		err              error
		onLinux, onMacOS bool
	}{
		"typed":         {refused(x509.UnknownAuthorityError{}), true, true},
		"untyped":       {refused(errors.New("x509: “registry” certificate is not standards compliant")), false, true},
		"another name":  {refused(x509.HostnameError{}), false, false},
		"expired":       {refused(x509.CertificateInvalidError{Reason: x509.Expired}), false, false},
		"a broken line": {io.ErrUnexpectedEOF, false, false},
		"no error":      {nil, false, false},
	} {
		if got := unknownAuthority("linux", c.err); got != c.onLinux {
			t.Errorf("%s on Linux: %v, want %v", name, got, c.onLinux)
		}
		if got := unknownAuthority("darwin", c.err); got != c.onMacOS {
			t.Errorf("%s on macOS: %v, want %v", name, got, c.onMacOS)
		}
	}
}
