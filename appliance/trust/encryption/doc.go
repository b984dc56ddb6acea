// Package encryption encrypts files to public keys, in the format of age (https://age-encryption.org/v1). Its errors
// never quote a key, because an operator may give a private key in place of a public one.
package encryption
