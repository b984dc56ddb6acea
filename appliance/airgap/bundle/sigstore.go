package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/trust"
)

// checkSignatures adds a message to c.lacking for each collected image of r that one of its policies rejects.
func (c *repoCollector) checkSignatures(ctx context.Context, r reference) {
	name := cmp.Or(r.from, naming.Origin(r.name))
	if len(r.policies) == 0 || name == "" {
		return
	}
	for _, d := range c.runnable(cmp.Or(r.digest, c.digestOf(r.tag))) {
		if err := c.verifySignatures(ctx, trust.Image{Repository: name, Digest: d}, r.policies); err != nil {
			c.lacking = append(c.lacking, fmt.Sprintf("the sigstore signature of %s@%s, which its release requires: %v; "+
				"fetch the image from a registry that has its signature", name, d, err))
		}
	}
}

// digestOf returns the collected manifest that has a tag, or "".
func (c *repoContent) digestOf(tag string) digest.Digest {
	for _, m := range c.Manifests {
		if slices.Contains(m.Tags, tag) {
			return m.Digest
		}
	}
	return ""
}

// runnable returns the collected images of d whose signatures machines check. They do not check an index.
func (c *repoContent) runnable(d digest.Digest) (all []digest.Digest) {
	if c.payloads[d] == nil {
		return nil
	}
	children := manifest.Stored(c.payloads[d]).Manifests
	if children == nil {
		return []digest.Digest{d}
	}
	for _, child := range children {
		if child.Platform != nil && child.Platform.OS == "linux" && c.payloads[child.Digest] != nil {
			all = append(all, child.Digest)
		}
	}
	return all
}

// verifySignatures returns an error unless all policies accept an image. Machines read only the signatures under the
// tag that ends with .sig.
func (c *repoCollector) verifySignatures(ctx context.Context, image trust.Image, policies []*trust.Policy) (err error) {
	var signatures []trust.Signature
	if payload := c.payloads[c.digestOf(trust.Tag(image.Digest))]; payload != nil {
		signatures, err = trust.Read(payload, func(b ocispec.Descriptor) (content []byte, err error) {
			err = c.from.stream(ctx, c.at, b.Digest, b.Size, 0, func(p []byte) error {
				content = append(content, p...)
				return nil
			})
			return content, err
		})
	}
	for _, p := range policies {
		if err == nil {
			_, err = p.Check(image, signatures, time.Now())
		}
	}
	if refused := new(*trust.RefusedError); errors.As(err, refused) {
		return errors.New((*refused).Reason)
	}
	return err
}
