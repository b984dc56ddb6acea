package problem

// These are the reasons about certificates.
//
//nolint:gochecknoglobals // never changed
var (
	CertificateDegraded = row("CertificateDegraded", Warning, Certificates, ends(ByRepair),
		"A certificate has a problem.",
		"Correct the reported cause before the next restart, and run `skerry reload`. Usual causes are an [invalid "+
			"certificate](certificates.md#invalid-certificates), a missing intermediate certificate and a wrong "+
			"clock. If a file cannot be written, free space, or give `tls/` and `trust/` back to the registry's "+
			"user. If an ACME server reports `externalAccountRequired`, set `acme-eab-id` and `acme-eab-key-file`. "+
			"If a DNS update fails, set `acme-dns-server` to the zone's primary server. Allow the key of "+
			"`acme-dns-key-file` to change TXT records there.", Degrades)
	CertificateExpired = row("CertificateExpired", Critical, Certificates, ends(ByRepair, "CertificateDegraded"),
		"The certificate has expired.",
		"Replace the certificate, and run `skerry reload` on the reported node. If the certificate is still valid, "+
			"[correct the clock](node-repair.md#the-clock-is-wrong).", Local)
	CertificateEnds = row("CertificateEnds", Warning, Certificates, ends(ByRepair, "CertificateDegraded"),
		"A certificate expires soon.",
		"Replace the certificate, and run `skerry reload`.", Local)
	RouteDegraded = row("RouteDegraded", Warning, Certificates, ends(ByRepair),
		"A route does not work.",
		"Correct the reported cause. If the certificate is [invalid](certificates.md#invalid-certificates), replace "+
			"it in the Secret of the route.", Degrades)
	CAFileExpires = row("CAFileExpires", Warning, Certificates, ends(ByRepair),
		"The clients' copy of the CA certificate expires.",
		"[Give the clients the renewed CA certificate](certificates.md#when-the-ca-certificate-expires), and "+
			"confirm that.")
	TLSProblem = row("TLSProblem", Warning, Certificates, ends(ByRepair),
		"Clients may get a wrong address or certificate.",
		"Set [`public-url`](proxies.md) to the address that clients use.", Local)
	TrustedCAsInvalid = row("ImageRegistryCertificatesControllerDegraded", Warning, Certificates, ends(ByRepair),
		"The trusted CAs cannot be used.",
		"Create or correct the ConfigMap of "+
			"[`additionalTrustedCA`](caches.md#upstream-credentials-and-certificates). If a permission is missing, "+
			"apply `packaging/openshift/trust.yaml`.")
)

// These are the reasons about logins.
//
//nolint:gochecknoglobals // never changed
var (
	LDAPRefused = row("LDAPRefused", Warning, Logins, ends(ByRepair, "LDAPAway"),
		"A directory rejects the registry's bind credentials.",
		"Users who were removed from the directory keep their tokens meanwhile. Enable the bind account, or store "+
			"its new password: `skerry secret create generic NAME --from-file bindPassword=FILE --replace`.", Degrades)
	LDAPAway = row("LDAPAway", Warning, Logins, ends(ByRepair),
		"A directory cannot be used.",
		"Check the LDAP servers, `spec.url` and `spec.ca`. Create the Secret or the ConfigMap if it is missing. "+
			"Then run `skerry user test NAME`.", Local)
	LDAPFails = row("LDAPFails", Warning, Logins, ends(ByRestart, "LDAPRefused", "LDAPAway"),
		"Logins with a directory fail.",
		"An LDAP search returns an error. Correct the reported base DN, or the permissions of `spec.bindDN`.",
		Local)
	LDAPCheck = row("LDAPCheck", Warning, Logins, ends(ByRepair),
		"Some users or roles are out of sync with a directory.",
		"Follow the remedy in the message. Check a user with `skerry user test NAME`.")
	LDAPInsecure = row("LDAPInsecure", Warning, Logins, ends(ByRepair),
		"Passwords go to a directory in clear text.",
		"Remove `spec.insecure` from the [LDAP object](ldap.md).")
	OIDCFails = row("OIDCFails", Warning, Logins, ends(ByRepair),
		"Logins with an OIDC issuer can fail.",
		"Check the [issuer's URL and CA](oidc.md#add-an-issuer), and the network.", Local)
	OIDCRuleLiteral = row("OIDCRuleLiteral", Warning, Logins, ends(ByRepair),
		"A required claim probably matches no token.",
		"Correct the [required claim](oidc.md#add-an-issuer), and restart.", Local)
	OIDCGroupOverage = row("OIDCGroupOverage", Warning, Logins, ends(ByTime),
		"An OIDC issuer omits the groups of a user.",
		"Let the issuer send [fewer groups](oidc.md#keycloak-and-entra-id).", Local)
)

// These are the reasons about tokens.
//
//nolint:gochecknoglobals // never changed
var (
	TokenExpiring = row("TokenExpiring", Warning, Tokens, ends(ByRepair, "TokenExpired"),
		"A token expires soon.",
		"Run `skerry token renew NAME`, and give the new secret to the clients. The old secret stops working "+
			"immediately. To avoid that, move the clients to a second token instead. The warning starts at most 14 "+
			"days before the expiry. Tokens that are valid for 14 days or less cause no warning.")
	TokenExpired = row("TokenExpired", Warning, Tokens, ends(ByRepair),
		"A token has expired.",
		"Run `skerry token renew NAME`, and give the new secret to the clients. If the token is unused, delete it. "+
			"The warning ends after 7 days.")
)
