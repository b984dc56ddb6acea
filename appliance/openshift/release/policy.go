package release

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

var documentBegins = lazy.Regexp(`(?m)^---`)

// A Policy has the ClusterImagePolicy objects of a release. The zero value wants no signatures.
type Policy struct {
	*trust.Policy
	ID  digest.Digest // of its text
	Err error         // why the objects cannot be read; then no signature is good enough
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

type jsonObject = map[string]any

// ParsePolicy translates the policies in some files into a policy.json, as the Machine Config Operator does. It leaves
// out the policies that a cluster with the default feature set does not get.
func ParsePolicy(files [][]byte) Policy {
	scopes := map[string][]jsonObject{}
	for _, file := range files {
		for _, text := range documentBegins().Split(string(file), -1) {
			if !strings.Contains(text, "ClusterImagePolicy") {
				continue
			}
			c, err := readPolicy([]byte(text))
			if err != nil {
				return Policy{Err: err}
			}
			for _, scope := range c.Spec.Scopes {
				scopes[scope] = append(scopes[scope], c.requirement())
			}
		}
	}
	if len(scopes) == 0 {
		return Policy{}
	}
	text, _ := json.Marshal(jsonObject{ // these types always encode
		"default": []jsonObject{{"type": "insecureAcceptAnything"}}, "transports": jsonObject{"docker": scopes},
	})
	p, err := trust.Parse(text, func(string) ([]byte, error) { return nil, errors.ErrUnsupported })
	return Policy{p, digest.FromBytes(text), err}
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
func (c clusterImagePolicy) requirement() jsonObject {
	r := jsonObject{"type": "sigstoreSigned"}
	root := c.Spec.Policy.RootOfTrust
	identity := c.Spec.Policy.SignedIdentity
	if k := root.PublicKey; k != nil {
		r["keyData"] = k.KeyData
		r["rekorPublicKeyData"] = k.RekorKeyData
	}
	if f := root.FulcioCAWithRekor; f != nil {
		r["rekorPublicKeyData"] = f.RekorKeyData
		r["fulcio"] = jsonObject{
			"caData": f.FulcioCAData, "oidcIssuer": f.FulcioSubject.OIDCIssuer, "subjectEmail": f.FulcioSubject.SignedEmail,
		}
	}
	if p := root.PKI; p != nil {
		r["pki"] = jsonObject{
			"caRootsData": p.CARootsData, "caIntermediatesData": p.CAIntermediatesData,
			"subjectEmail": p.PKICertificateSubject.Email, "subjectHostname": p.PKICertificateSubject.Hostname,
		}
	}
	switch remap := identity.RemapIdentity; identity.MatchPolicy {
	case "MatchRepository":
		r["signedIdentity"] = jsonObject{"type": "matchRepository"}
	case "ExactRepository":
		r["signedIdentity"] = jsonObject{"type": "exactRepository", "dockerRepository": identity.ExactRepository.Repository}
	case "RemapIdentity":
		r["signedIdentity"] = jsonObject{"type": "remapIdentity", "prefix": remap.Prefix, "signedPrefix": remap.SignedPrefix}
	}
	return r
}

// Covers reports whether an image needs a signature.
func (p Policy) Covers(name string, d digest.Digest) bool {
	if name == "" || p.Policy == nil || p.Err != nil {
		return p.Err != nil
	}
	_, err := p.Check(trust.Image{Repository: name, Digest: d}, nil, time.Time{})
	return err != nil
}
