package trust

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/naming"
)

// An Image is a manifest in a registry.
type Image struct {
	Repository string // including the host, for example quay.io/team/app
	Tag        string // the requested tag; empty if the image is requested by its digest
	Digest     digest.Digest
	// Origin is a second name that signatures may have for the repository, or empty. It is the name in the registry that
	// the image came from. The scope of the policy depends on Repository alone.
	Origin string
}

// A Verdict describes why an image was admitted.
type Verdict struct {
	Scope string   // the scope of the policy that applies to the image
	By    []string // the signers, one for each required signature
}

// A RefusedError means that the policy does not admit an image.
type RefusedError struct {
	Image    string
	Scope    string // the scope of the policy that applies to the image
	Reason   string
	Unsigned bool // whether more signatures may change the result
}

// Error implements error. It uses the text of podman, which users search for.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("Source image rejected: %s: %s (image policy, %s)", e.Image, e.Reason, e.Scope)
}

// Refused reports whether err is a [RefusedError].
func Refused(err error) bool { return errors.As(err, new(*RefusedError)) }

// Unsigned reports whether err is a [RefusedError] that further signatures may change.
func Unsigned(err error) bool {
	var e *RefusedError
	return errors.As(err, &e) && e.Unsigned
}

// Check returns who signed an image, or a [*RefusedError] if the policy does not admit it. Certificates must be valid
// at the time now.
func (p *Policy) Check(i Image, all []Signature, now time.Time) (Verdict, error) {
	named, err := i.reference()
	if err != nil {
		return Verdict{}, &RefusedError{Image: i.Repository, Scope: "none", Reason: err.Error()}
	}
	r := p.rulesFor(named)
	if ban, is := p.rejectionOf(named, i.Digest); is {
		r = ban
	}
	if r.err != nil {
		return Verdict{}, &RefusedError{
			Image: named.String(), Scope: r.scope, Reason: "the policy cannot be read: " + r.err.Error(),
		}
	}
	v := Verdict{Scope: r.scope}
	for _, one := range r.all {
		by, err := one.check(subject{named, i.Digest}, all, now)
		if origin, wrong := i.origin(); err != nil && wrong == nil {
			if other, refused := one.check(subject{origin, i.Digest}, all, now); refused == nil {
				by, err = other, nil
			}
		}
		if err != nil {
			return Verdict{}, &RefusedError{
				Image: named.String(), Scope: r.scope, Reason: err.Error(), Unsigned: !errors.Is(err, errRejected),
			}
		}
		if by != "" {
			v.By = append(v.By, by)
		}
	}
	return v, nil
}

// reference returns the name of the image with its tag, or with its digest if there is no tag.
func (i Image) reference() (reference.Named, error) {
	name, err := parseName(i.Repository)
	if err != nil {
		return nil, err
	}
	if i.Tag != "" {
		return reference.WithTag(reference.TrimNamed(name), i.Tag)
	}
	return reference.WithDigest(reference.TrimNamed(name), i.Digest)
}

// parseName parses the name of an image or a repository, and cleans it.
func parseName(name string) (reference.Named, error) {
	return reference.ParseNormalizedNamed(naming.Name(name))
}

// origin returns the name of the image in the registry that it came from, or an error if that is unknown.
func (i Image) origin() (reference.Named, error) {
	i.Repository = i.Origin
	return i.reference()
}

// rulesFor returns the rules of the most specific scope. Scopes are, in this order: the image, its repository, the
// namespaces above it, the registry, its domains, and the default.
//
// If no scope names the registry with its port, a scope of its [naming.PlainTwin] applies in addition.
func (p *Policy) rulesFor(image reference.Named) scopeRules {
	r, named := p.scopeOf(image)
	if named {
		return r
	}
	if other, err := parseName(naming.PlainTwin(image.String())); err == nil {
		if twin, named := p.scopeOf(other); named {
			twin.all = slices.Concat(twin.all, r.all)
			twin.err = cmp.Or(twin.err, r.err)
			return twin
		}
	}
	return r
}

// rejectionOf returns the rules of a scope that rejects a digest in the repository of an image. Podman ignores that
// scope for a pull by tag, but a registry would then store the image, and also serve it by its digest.
func (p *Policy) rejectionOf(image reference.Named, d digest.Digest) (_ scopeRules, found bool) {
	name := image.Name() + "@" + d.String()
	rejects := func(one requirement) bool {
		_, is := one.(rejectRequirement)
		return is
	}
	for _, scope := range []string{name, naming.PlainTwin(name)} {
		if r := p.scopes[scope]; scope != "" && slices.ContainsFunc(r.all, rejects) {
			return r, true
		}
	}
	return scopeRules{}, false
}

// scopeOf returns the rules of the most specific scope of an image, and whether that scope names its registry.
func (p *Policy) scopeOf(image reference.Named) (r scopeRules, named bool) {
	names := []string{image.String()}
	name := image.Name()
	for names = append(names, name); strings.Contains(name, "/"); names = append(names, name) {
		name = name[:strings.LastIndexByte(name, '/')]
	}
	own := len(names)
	host, _ := naming.Split(name)
	for _, domain, more := strings.Cut(host, "."); more; _, domain, more = strings.Cut(domain, ".") {
		names = append(names, "*."+domain)
	}
	names = append(names, "")
	if at := slices.IndexFunc(names, func(n string) bool { _, is := p.scopes[n]; return is }); at >= 0 {
		return p.scopes[names[at]], at < own
	}
	return p.otherwise, false
}
