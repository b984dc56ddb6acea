package auth

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/bcrypt"

	"skerry.dev/skerry/appliance/lazy"
)

// importCostMax is the highest cost of an imported hash. It takes 16 times the CPU of the default cost, about a second,
// and any client can make the node spend that time with a wrong password.
const importCostMax = 14

// bcryptForm matches the versions of bcrypt that compute the same hash for a password of up to 72 bytes.
var bcryptForm = lazy.Regexp(`^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$`)

// ImportHash returns the hash to store for a bcrypt hash from an htpasswd file. Its error names the kind of any other
// hash, and does not contain the hash.
func ImportHash(hash string) (string, error) {
	const remedy = "hash the password again with htpasswd -B -C 10, or create the account with skerry user create"
	cost, err := bcrypt.Cost([]byte(hash))
	switch {
	case err != nil || !bcryptForm().MatchString(hash):
		return "", errors.New(hashProblem(hash) + "; " + remedy)
	case cost > importCostMax:
		return "", fmt.Errorf("the bcrypt cost %d is over the limit of %d, because each login would take seconds; %s",
			cost, importCostMax, remedy)
	}
	return schemeBcrypt + hash, nil
}

// hashProblem describes a hash that is not one of bcrypt.
func hashProblem(hash string) string {
	for _, kind := range [][2]string{
		{"$apr1$", "MD5"},
		{"$1$", "MD5"},
		{"{SHA}", "SHA-1"},
		{"{SSHA}", "SHA-1"},
		{"$5$", "SHA-256"},
		{"$6$", "SHA-512"},
		{"$y$", "yescrypt"},
		{"$argon2", "Argon2"},
		{"$2x$", "the faulty variant 2x"},
	} {
		if strings.HasPrefix(hash, kind[0]) {
			return "the hash is " + kind[1] + ", not bcrypt"
		}
	}
	switch {
	case strings.HasPrefix(hash, "$$2"):
		return "each $ of the hash is doubled, as in a file of Docker Compose"
	case strings.HasPrefix(hash, "$2"):
		return "the bcrypt hash is corrupt"
	}
	return "the password is plain text or a hash of crypt, not bcrypt"
}

// cheaper reports whether a bcrypt hash has a lower cost than another one.
func cheaper(hash, other string) bool {
	cost, err := bcrypt.Cost([]byte(hash))
	otherCost, otherErr := bcrypt.Cost([]byte(other))
	return err == nil && otherErr == nil && cost < otherCost
}
