package declare

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// checkOffline returns the mistakes in single items that a plan would find for an empty registry.
func checkOffline(items []item) error {
	var mistakes []error
	for _, i := range items {
		if err := i.checkAlone(); err != nil {
			mistakes = append(mistakes, i.errorAt(err))
		}
	}
	return refusal(mistakes)
}

func (i item) checkAlone() (err error) {
	switch value := i.value.(type) {
	case resource.UserSpec:
		if _, err = readUser(value); err == nil {
			err = access.Declared{}.CheckNames(i.name, value.Groups)
		}
	case resource.TokenSpec:
		if _, err = readToken(value); err == nil {
			err = access.Declared{}.CheckNames(i.name, nil)
		}
	case meta.Binding:
		err = access.Declared{}.CheckGrant(value)
	case resource.NamespaceSpec:
		_, err = access.Declared{}.CheckTeam(api.Team{Name: i.name, Title: value.Title, Description: value.Description})
	case api.OwnedTagRule:
		err = checkRule(value.TagRule)
	case resource.Document:
		err = value.Mistakes()
	}
	return err
}

// readUser validates a User, and returns the hash to store. It returns "" if the stored one stays.
func readUser(spec resource.UserSpec) (hash string, err error) {
	if slices.Contains(spec.Groups, auth.GroupDisabled) {
		return "", mistake("spec.groups: %s is reserved; set spec.disabled instead", auth.GroupDisabled)
	}
	if spec.PasswordHash == "" || spec.PasswordHash == resource.Hidden {
		return "", nil
	}
	// A block of YAML ends with a line break, and so does a value of helm --set-file.
	if hash, err = auth.DeclaredPassword(strings.TrimSpace(spec.PasswordHash)); err != nil {
		return "", mistake("spec.passwordHash: %w", err)
	}
	return hash, nil
}

// readToken is [readUser] for a Token.
func readToken(spec resource.TokenSpec) (hash string, err error) {
	if spec.SecretHash == resource.Hidden {
		return "", nil
	}
	hash = strings.TrimSpace(spec.SecretHash)
	if err := auth.CheckTokenHash(hash); err != nil {
		return "", mistake("spec.secretHash: %w", err)
	}
	return hash, nil
}

func checkRule(rule meta.TagRule) error {
	if max(len(rule.Repositories), len(rule.Tags), len(rule.Except)) > patternMax || rule.Repositories == "" {
		return mistake("a pattern has 1 to %d bytes", patternMax)
	}
	if err := naming.CheckTagRule(rule.Repositories, rule.Tags, rule.Except); err != nil {
		return mistake("%w", err)
	}
	return nil
}
