package auth

import "strings"

// IsGenerated reports whether the secret of an account is the hash of a result of [NewSecret], which cannot be guessed.
func IsGenerated(hash string) bool { return strings.HasPrefix(hash, schemeSHA256+"$") }
