package imageset

import (
	"context"
	"fmt"
	"io"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/trust"
)

// requireSignatures makes the bundle check images against the ClusterImagePolicy objects in their release.
func (s *Set) requireSignatures(ctx context.Context, files Files, releaseImage string, images []string) error {
	var r payload.Release
	err := files(ctx, releaseImage, nil, releaseFolder, func(name string, content io.Reader) error {
		if name == payload.References {
			return layer.ErrLastLayer
		}
		return r.AddPolicy(name, content)
	})
	if err != nil {
		return fmt.Errorf("mirror.platform: %s: %w", releaseImage, err)
	}
	switch p := release.ParsePolicy(r.Policies); {
	case p.Err != nil:
		s.Lacking = append(s.Lacking, fmt.Sprintf("the check of the sigstore signatures of %s: its ClusterImagePolicy "+
			"cannot be read: %.300s; update Skerry", releaseImage, p.Err))
	case p.Policy != nil:
		if s.Policies == nil {
			s.Policies = map[string][]*trust.Policy{}
		}
		for _, image := range images {
			s.Policies[image] = append(s.Policies[image], p.Policy)
		}
	}
	return nil
}
