package certfile

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"runtime"
)

// UnknownAuthority reports whether a connection has failed because the CA of the server is not trusted.
func UnknownAuthority(err error) bool { return unknownAuthority(runtime.GOOS, err) }

func unknownAuthority(system string, err error) bool {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return true
	}
	if system != "darwin" || !errors.As(err, new(*cryptotls.CertificateVerificationError)) {
		return false
	}

	// Apple's verifier gives most refusals no type, and a text in the user's language. A CA file avoids that verifier.
	return !errors.As(err, new(x509.HostnameError)) && !errors.As(err, new(x509.CertificateInvalidError))
}
