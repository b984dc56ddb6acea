// Package auth authenticates requests, and decides which actions their senders may perform.
//
//	request ──▶ Authenticate ──▶ Principal ──▶ Allow(action, repository)
//	              │ Basic:  account and password, robot and its secret, an issuer's token
//	              │ Bearer: a token of /token, a robot's secret, an issuer's token
//	              │ a verified client certificate
//	              └ nothing: anonymous, with the permissions of system:unauthenticated
//
// An [Authority] reads accounts, tokens and role bindings, but never writes them. It compiles them into an immutable
// policy, which is valid for one generation of the metadata. So a change applies from the next request on, and other
// requests need no transaction. The Authority caches the result of expensive checks, such as of a password or a
// signature. The permissions always come from the current policy.
//
// Passwords that people choose are stored as bcrypt hashes, or as PBKDF2 in FIPS mode. Secrets that Skerry generates
// have 130 random bits, so a fast hash is safe for them (ADR 11).
// A wrong password takes the same time whether its account exists or not.
//
// Failed logins of other clients do not lock out a client with the right credentials. Generated secrets and signatures
// are cheap to check, so they are checked before any limit applies. The limits count guesses by address and by account.
// A guess is a new wrong password, so a client that repeats an outdated password makes only one guess. The limits never
// delay a password that was right from the same address before, even after a restart (see [Authority.Proofs]).
//
// The tokens of /token follow the distribution token specification. Such a token can only narrow permissions, because
// the policy is checked again at each use (ADR 11).
//
// [Directories] check the passwords of names that no local account has. The account of such a user has a [Member] in
// place of a hash. Only its directory gives the groups that begin with the name of that directory (ADR 92).
//
// The session of a browser or of oc is a token, too. The only records that an Authority writes are those that end
// sessions and codes (ADR 53, 98 and 116).
//
// The package handles HTTP credentials, accounts and roles. It does not know the contents of repositories, or the
// errors of package registry.
package auth
