package updates

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

var documentBegins = regexp.MustCompile(`(?m)^---`)

// A policy has the ClusterImagePolicy objects of a release. The zero value wants no signatures.
type policy struct {
	*trust.Policy
	id  digest.Digest // of its text
	err error         // why the objects cannot be read; then no signature is good enough
}

// clusterImagePolicy has the fields of that kind. Keys and certificates are in base64, as in a policy.json.
type clusterImagePolicy struct {
	Kind     string
	Metadata struct{ Annotations map[string]string }
	Spec     struct {
		Scopes []string
		Policy struct {
			RootOfTrust struct {
				PublicKey         *struct{ KeyData, RekorKeyData []byte }
				FulcioCAWithRekor *struct {
					FulcioCAData, RekorKeyData []byte
					FulcioSubject              struct{ OIDCIssuer, SignedEmail string }
				}
				PKI *struct {
					CARootsData, CAIntermediatesData []byte
					PKICertificateSubject            struct{ Email, Hostname string }
				}
			}
			SignedIdentity struct {
				MatchPolicy     string
				ExactRepository struct{ Repository string }
				RemapIdentity   struct{ Prefix, SignedPrefix string }
			}
		}
	}
}

type object = map[string]any

// parsePolicy translates the policies in some files into a policy.json, as the Machine Config Operator does. It leaves
// out the policies that a cluster with the default feature set does not get.
func parsePolicy(files [][]byte) policy {
	scopes := map[string][]object{}
	for _, file := range files {
		for _, text := range documentBegins.Split(string(file), -1) {
			if !strings.Contains(text, "ClusterImagePolicy") {
				continue
			}
			c, err := readPolicy([]byte(text))
			if err != nil {
				return policy{err: err}
			}
			for _, scope := range c.Spec.Scopes {
				scopes[scope] = append(scopes[scope], c.requirement())
			}
		}
	}
	if len(scopes) == 0 {
		return policy{}
	}
	text, _ := json.Marshal(object{ // these types always encode
		"default": []object{{"type": "insecureAcceptAnything"}}, "transports": object{"docker": scopes},
	})
	p, err := trust.Parse(text, func(string) ([]byte, error) { return nil, errors.ErrUnsupported })
	return policy{p, digest.FromBytes(text), err}
}

// readPolicy parses a document. The result has no scopes if the document is no policy that applies.
func readPolicy(text []byte) (c clusterImagePolicy, err error) {
	if err = plain.CheckYAML(text); err == nil {
		err = yaml.Unmarshal(text, &c)
	}
	sets, limited := c.Metadata.Annotations["release.openshift.io/feature-set"]
	if c.Kind != "ClusterImagePolicy" || limited && !slices.Contains(strings.Split(sets, ","), "Default") {
		c.Spec.Scopes = nil
	}
	return c, err
}

// requirement returns the policy in the form of a policy.json.
func (c clusterImagePolicy) requirement() object {
	r := object{"type": "sigstoreSigned"}
	root := c.Spec.Policy.RootOfTrust
	identity := c.Spec.Policy.SignedIdentity
	if k := root.PublicKey; k != nil {
		r["keyData"] = k.KeyData
		r["rekorPublicKeyData"] = k.RekorKeyData
	}
	if f := root.FulcioCAWithRekor; f != nil {
		r["rekorPublicKeyData"] = f.RekorKeyData
		r["fulcio"] = object{
			"caData": f.FulcioCAData, "oidcIssuer": f.FulcioSubject.OIDCIssuer, "subjectEmail": f.FulcioSubject.SignedEmail,
		}
	}
	if p := root.PKI; p != nil {
		r["pki"] = object{
			"caRootsData": p.CARootsData, "caIntermediatesData": p.CAIntermediatesData,
			"subjectEmail": p.PKICertificateSubject.Email, "subjectHostname": p.PKICertificateSubject.Hostname,
		}
	}
	switch remap := identity.RemapIdentity; identity.MatchPolicy {
	case "MatchRepository":
		r["signedIdentity"] = object{"type": "matchRepository"}
	case "ExactRepository":
		r["signedIdentity"] = object{"type": "exactRepository", "dockerRepository": identity.ExactRepository.Repository}
	case "RemapIdentity":
		r["signedIdentity"] = object{"type": "remapIdentity", "prefix": remap.Prefix, "signedPrefix": remap.SignedPrefix}
	}
	return r
}

// covers reports whether an image needs a signature.
func (p policy) covers(name string, d digest.Digest) bool {
	if name == "" || p.Policy == nil || p.err != nil {
		return p.err != nil
	}
	_, err := p.Check(trust.Image{Repository: name, Digest: d}, nil, time.Time{})
	return err != nil
}

// sigstore returns why the policy of a release refuses an image in a repository, or "". Of an index, machines check the
// image for their architecture, and not the index.
func (v *View) sigstore(ctx context.Context, r *Release, n need, repo meta.RepoName) (string, error) {
	p := r.facts.policy
	if p.err != nil {
		return fmt.Sprintf("the ClusterImagePolicy of the release cannot be read: %.300s; update Skerry", p.err), nil
	}
	images, _, err := v.images(repo, n.digest)
	for _, i := range images {
		if i.architecture != "" && !slices.Contains(r.architectures, i.architecture) {
			continue
		}
		if why, err := v.signedBy(ctx, p, repo, trust.Image{Repository: n.name, Digest: i.digest}); why != "" || err != nil {
			return why, err
		}
	}
	return "", err
}

// signedBy returns why a policy refuses one manifest, or "". Machines read only the signatures under the tag that ends
// with .sig.
func (v *View) signedBy(ctx context.Context, p policy, repo meta.RepoName, i trust.Image) (why string, err error) {
	m, err := v.s.cfg.Meta.TagManifest(repo, meta.Tag(trust.Tag(i.Digest)))
	if meta.Absent(err) {
		return whole.Absent, nil
	}
	if err == nil {
		why, err = v.Image(ctx, repo, m.Digest, nil)
	}
	key := sha256.Sum256(fmt.Append(nil, p.id, " ", i.Repository, " ", i.Digest, " ", m.Digest))
	if _, accepted := v.s.accepted.Get(key); accepted || why != "" || err != nil {
		return why, err
	}
	signatures, err := trust.Read(m.Payload, func(b ocispec.Descriptor) ([]byte, error) {
		text, _, err := v.read(ctx, repo, b.Digest, int(b.Size)) // without its text, a signature is not valid
		return text, err
	})
	if err != nil {
		return "", err
	}
	_, err = p.Check(i, signatures, v.s.cfg.Now())
	if refused := new(*trust.RefusedError); errors.As(err, refused) {
		return (*refused).Reason, nil
	}
	if err == nil {
		v.s.accepted.Add(key, struct{}{})
	}
	return "", err
}
