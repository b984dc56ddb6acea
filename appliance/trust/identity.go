package trust

import (
	"fmt"
	"strings"

	"github.com/distribution/reference"

	"skerry.dev/skerry/appliance/oci/naming"
)

// identityDocument is the field signedIdentity, which determines the name of the image that a signature must have.
type identityDocument struct {
	Type             string `json:"type"`
	DockerReference  string `json:"dockerReference"`
	DockerRepository string `json:"dockerRepository"`
	Prefix           string `json:"prefix"`
	SignedPrefix     string `json:"signedPrefix"`
}

// An identityMatcher reports whether a signature for the name signed is valid for image. If signed is nil, the
// signature has no name, but only a digest.
type identityMatcher func(image, signed reference.Named) bool

// parse returns the identity that the document describes. Without a document it is that of podman's default.
func (d *identityDocument) parse() (identityMatcher, error) {
	if d == nil {
		return sameUnlessDigest, nil
	}
	switch d.Type {
	case "matchExact":
		return matchExact, nil
	case "matchRepoDigestOrExact":
		return sameUnlessDigest, nil
	case "matchRepository":
		return sameRepository, nil
	case "exactReference":
		want, err := parseName(d.DockerReference)
		if err != nil || reference.IsNameOnly(want) {
			return nil, fmt.Errorf("dockerReference: %q must be a repository with a tag or digest", d.DockerReference)
		}
		return func(_, signed reference.Named) bool { return matchExact(want, signed) }, nil
	case "exactRepository":
		want, err := parseName(d.DockerRepository)
		if err != nil || !reference.IsNameOnly(want) {
			return nil, fmt.Errorf("dockerRepository: %q must be a repository without tag and digest", d.DockerRepository)
		}
		return func(_, signed reference.Named) bool { return signed != nil && signed.Name() == want.Name() }, nil
	case "remapIdentity":
		if d.Prefix == "" || d.SignedPrefix == "" {
			return nil, fmt.Errorf("prefix: prefix and signedPrefix are both required")
		}
		d.Prefix = naming.Scope(d.Prefix)
		return d.remapped, nil
	}
	return nil, fmt.Errorf("type: %q is unknown; use matchExact, matchRepoDigestOrExact, matchRepository, "+
		"exactReference, exactRepository or remapIdentity", d.Type)
}

// matchExact implements matchExact.
func matchExact(image, signed reference.Named) bool {
	return signed != nil && !reference.IsNameOnly(signed) && signed.String() == image.String()
}

// sameUnlessDigest implements matchRepoDigestOrExact.
func sameUnlessDigest(image, signed reference.Named) bool {
	if _, tagged := image.(reference.Tagged); tagged {
		return matchExact(image, signed)
	}
	return signed != nil && !reference.IsNameOnly(signed) && signed.Name() == image.Name()
}

// sameRepository implements matchRepository. A signature without a name counts as one for the repository that it is in,
// because cosign 3 creates no others.
func sameRepository(image, signed reference.Named) bool {
	return signed == nil || signed.Name() == image.Name()
}

// remapped implements remapIdentity.
func (d *identityDocument) remapped(image, signed reference.Named) bool {
	rest, is := strings.CutPrefix(image.String(), d.Prefix)
	if name := image.Name(); is && (name == d.Prefix || strings.HasPrefix(name, d.Prefix+"/")) {
		var err error
		if image, err = parseName(d.SignedPrefix + rest); err != nil {
			return false
		}
	}
	return sameUnlessDigest(image, signed)
}
