package config

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/plain"
)

// An issuerFile is the content of one of [OIDC.IssuerFiles].
type issuerFile struct {
	auth.OIDCConfig
	ca string
}

// readIssuer parses the file of an issuer. Its errors name the file.
func readIssuer(path string) (f issuerFile, err error) {
	content, err := plain.ReadFile(path)
	if err != nil {
		return f, fmt.Errorf("read the file of an OIDC issuer: %w", err)
	}
	var required []string
	resolved, err := setting.Table{
		{Key: "name", Value: setting.Text(&f.Name)},
		{Key: "issuer", Value: setting.Text(&f.Issuer)},
		{Key: "audience", Value: setting.Text(&f.Audience)},
		{Key: "username-claim", Value: setting.Text(&f.UsernameClaim)},
		{Key: "groups-claim", Value: setting.Text(&f.GroupsClaim)},
		{Key: "required-claims", Value: setting.List(&required)},
		{Key: "console", Value: setting.OnOff(&f.Console)},
		{Key: "client-secret-file", Value: setting.Path(&f.SecretFile)},
		{Key: "ca", Value: setting.Path(&f.ca)},
	}.Resolve(setting.Sources{Name: path, Content: content})
	switch {
	case err != nil:
		return f, err
	case len(resolved.Doubts) > 0:
		return f, resolved.Doubts
	case f.Name == "":
		return f, errors.New(path + ": name is missing; add a line such as name: github")
	}
	f.RequiredClaims = map[string][]string{}
	for _, pair := range required {
		claim, value, _ := strings.Cut(pair, "=")
		claim, value = strings.TrimSpace(claim), strings.TrimSpace(value)
		if claim == "" || value == "" {
			return f, fmt.Errorf("%s: required-claims: %q: expected CLAIM=VALUE", path, pair)
		}
		f.RequiredClaims[claim] = append(f.RequiredClaims[claim], value)
	}
	f.SecretFile, f.ca = beside(path, f.SecretFile), beside(path, f.ca)
	return f, nil
}

// beside resolves a relative path from the directory of file.
func beside(file, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(file), path)
}

// Open returns the verifiers of all issuers. It does not contact them.
func (c OIDC) Open(log *slog.Logger) (auth.Issuers, error) {
	all, err := c.openUnnamed(log)
	if err != nil {
		return nil, err
	}
	for _, path := range c.IssuerFiles {
		f, err := readIssuer(path)
		if err != nil {
			return nil, err
		}
		f.Log = log
		o, err := openIssuer(f.OIDCConfig, f.ca)
		if err == nil {
			all, err = all.With(o)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return all, nil
}

// IssuerPaths returns IssuerFiles, and the paths in those that are valid.
func (c OIDC) IssuerPaths() (all []string) {
	for _, path := range c.IssuerFiles {
		all = append(all, path)
		if f, err := readIssuer(path); err == nil { // conflicts reports the error
			all = append(all, f.SecretFile, f.ca)
		}
	}
	return slices.DeleteFunc(all, func(path string) bool { return path == "" })
}

// Warnings returns the doubts about the rules in IssuerFiles.
func (c OIDC) Warnings() (all []string) {
	for _, path := range c.IssuerFiles {
		if f, err := readIssuer(path); err == nil { // conflicts reports the error
			for _, doubt := range f.Doubts() {
				all = append(all, path+": "+doubt.Text)
			}
		}
	}
	return all
}

// conflicts returns what is wrong with the issuers.
func (c OIDC) conflicts() []Conflict {
	if _, err := c.openUnnamed(nil); err != nil {
		return []Conflict{{[]string{"oidc-issuer", "oidc-audience", "oidc-client-secret-file", "oidc-ca"}, err.Error()}}
	}
	if _, err := c.Open(nil); err != nil {
		return []Conflict{{[]string{"oidc-issuer-files"}, err.Error()}}
	}
	return nil
}
