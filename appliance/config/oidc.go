package config

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
)

// OIDC configures an issuer of tokens. The fields have the same meaning as the flags --oidc-… of kube-apiserver.
type OIDC struct {
	// Issuer is the https URL of the issuer, in the form that its tokens contain.
	Issuer string
	// Audience is the client ID in the tokens for this registry.
	Audience string
	// UsernameClaim and GroupsClaim are the claims with the user name and the groups. Defaults "sub" and none.
	UsernameClaim, GroupsClaim string
	// UsernamePrefix and GroupsPrefix distinguish the names of this issuer from others. Defaults "ISSUER#", unless the
	// claim is email, and none. "-" means no prefix.
	UsernamePrefix, GroupsPrefix string
	// ClientSecretFile has the secret of the client Audience. People who sign in to the web console need it if the issuer
	// wants one. Default none.
	ClientSecretFile string
	// CAFile is a PEM file with the CA of the issuer's server. Default: the CAs of the system.
	CAFile string

	// IssuerFiles each describe one further issuer, which has a name. The fields above do not apply to them.
	IssuerFiles []string
}

// openUnnamed returns the verifier for Issuer, if that is set.
func (c OIDC) openUnnamed(log *slog.Logger) (auth.Issuers, error) {
	switch {
	case c.Issuer == "" && c.Audience != "":
		return nil, errors.New("an audience needs an issuer; set oidc-issuer")
	case c.Issuer == "":
		return nil, nil
	}
	o, err := openIssuer(auth.OIDCConfig{
		Issuer: c.Issuer, Audience: c.Audience, UsernameClaim: c.UsernameClaim, GroupsClaim: c.GroupsClaim,
		UsernamePrefix: c.UsernamePrefix, GroupsPrefix: c.GroupsPrefix, SecretFile: c.ClientSecretFile, Log: log,
	}, c.CAFile)
	if err != nil {
		return nil, err
	}
	return auth.Issuers{o}, nil
}

// openIssuer returns a verifier that trusts the CA in caFile, or the system's CAs if caFile is "".
func openIssuer(cfg auth.OIDCConfig, caFile string) (*auth.OIDC, error) {
	if cfg.SecretFile != "" {
		if _, err := plain.ReadFile(cfg.SecretFile); err != nil {
			return nil, fmt.Errorf("read the secret for the OIDC issuer: %w", err)
		}
	}
	transport, err := issuerTransport(caFile)
	if err != nil {
		return nil, fmt.Errorf("read the OIDC issuer's CA: %w", err)
	}
	cfg.Client = &http.Client{Transport: transport}
	return auth.NewOIDC(cfg)
}

// issuerTransport returns the transport to an issuer. It follows changes of caFile.
func issuerTransport(caFile string) (http.RoundTripper, error) {
	if caFile == "" {
		return tls.HTTPTransport(nil)
	}
	return tls.FileTransport(caFile)
}
