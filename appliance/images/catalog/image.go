package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// configPatience is how long an image may wait for the configurations of its platforms.
	configPatience = 5 * time.Second
	// configsBytesMax is how many bytes of configurations are read for all platforms of an image.
	configsBytesMax = 2 * manifest.ConfigBytesMax
)

// What [api.Image.InUse] may be.
const (
	used    = "yes"
	unused  = "no"
	unsure  = "unknown"
	latest  = meta.Tag("latest")
	notHere = "%w: there is no image %s in repository %s"
)

// Image implements [api.ImagesOperator]. Without a reference, it describes the tag latest.
func (c *Catalog) Image(ctx context.Context, v api.Viewer, repo meta.RepoName, reference string) (api.Image, error) {
	i := api.Image{Repository: repo}
	m, err := c.findVisible(ctx, v, &i, reference)
	if err != nil {
		return i, err
	}
	o, err := c.outline(ctx, repo, m)
	if err != nil {
		return i, fmt.Errorf("read image %s in %s: %w", m.Digest, repo, err)
	}
	i.Digest = m.Digest
	i.MediaType = m.MediaType
	i.Pushed = m.Pushed
	i.PushedBy = actor(v, m.Actor)
	i.Type, i.Bytes, i.Platforms = o.kind, o.bytes(), o.platforms
	i.Kind = cmp.Or(o.label, api.ArtifactKind(i.Tag, "", nil))
	p, err := c.Meta.ImagePulls(repo, i.Tag, i.Digest)
	if err != nil {
		return i, err
	}
	i.LastPulled = p.Last
	i.Pulls = p.Count
	i.Uncounted = c.uncounted()
	c.configure(ctx, repo, i.Platforms, o.configs)
	if err := c.addTagged(v, &i); err != nil {
		return i, err
	}
	if i.Referrers, err = c.referrers(ctx, repo, m.Digest); err != nil {
		return i, err
	}
	if v.Admin && !c.Shared() {
		if i.Nodes, err = c.nodes(o); err != nil {
			return i, err
		}
	}
	if c.PolicyVerdict != nil {
		i.Policy = c.PolicyVerdict(ctx, repo, i.Tag, m)
	}
	if i.Policy.State == api.PolicyUnknown && !v.Admin {
		i.Policy.Reason = "its signatures cannot be read here" // the error may name files and nodes
	}
	if i.Policy.State == api.PolicyRejected && v.Anonymous {
		i.Policy.Reason = "log in to see the reason" // it may name the signers that the policy requires
	}

	i.InUse = c.inUse(ctx, i, o)
	if reasons := c.keepReasons(ctx, v, repo); reasons != nil {
		i.Kept = reasons(i.Tag, append([]digest.Digest{i.Digest}, o.manifests...))
	}
	err = c.addVerdicts(&i)
	return i, err
}

// History implements [api.ImagesOperator].
func (c *Catalog) History(
	ctx context.Context, v api.Viewer, repo meta.RepoName, tag meta.Tag,
) ([]meta.TagEvent, error) {
	if err := checkVisible(ctx, v, repo); err != nil {
		return nil, err
	}
	events, err := c.history(v, repo, tag)
	if errors.Is(err, meta.ErrRepositoryUnknown) {
		err = unknown(v, repo)
	}
	return events, err
}

// history returns the changes of a tag as a viewer sees them.
func (c *Catalog) history(v api.Viewer, repo meta.RepoName, tag meta.Tag) ([]meta.TagEvent, error) {
	events, err := c.Meta.History(repo, tag)
	if err != nil {
		return nil, err
	}
	for i, e := range events {
		events[i].Actor = actor(v, e.Actor)
		if events[i].Denied, err = c.checker.Denial(repo, e.Digest); err != nil {
			return nil, err
		}
	}
	return events, nil
}

// configure reads the configurations of images. If one cannot be read, the rest of the answer is still useful.
func (c *Catalog) configure(
	ctx context.Context, repo meta.RepoName, platforms []api.Platform, configs []digest.Digest,
) {
	ctx, cancel := context.WithTimeout(ctx, configPatience)
	defer cancel()
	left := configsBytesMax
	for i := range platforms {
		if configs[i] == "" || left <= 0 || ctx.Err() != nil {
			continue
		}
		image, text, err := c.readConfig(ctx, repo, configs[i])
		left -= len(text)
		if err != nil {
			c.Log.WarnContext(ctx, "cannot read image configuration", "digest", configs[i], "err", err)
			continue
		}
		describe(&platforms[i], &image.Platform)
		run := image.Config
		config := api.ImageConfig{
			User: run.User, Entrypoint: run.Entrypoint, Cmd: run.Cmd, WorkingDir: run.WorkingDir, Env: run.Env,
			ExposedPorts: slices.Sorted(maps.Keys(run.ExposedPorts)), Labels: run.Labels,
		}
		if image.Created != nil {
			config.Created = *image.Created
		}
		platforms[i].Config = &config
	}
}

// addTagged adds what is known of the tag: its history, when and by whom it was pushed, whether it is a local tag
// of a cache, and whether its image stream refuses it.
func (c *Catalog) addTagged(v api.Viewer, i *api.Image) error {
	i.History = []api.TagChange{}
	if i.Tag == "" {
		return nil
	}
	events, err := c.history(v, i.Repository, i.Tag)
	if err != nil && !meta.Absent(err) {
		return err
	}
	if i.StreamError, err = c.Meta.Refused(i.Repository, i.Tag); err != nil {
		return err
	}
	if c.LocalTag != nil {
		if i.LocalTag, err = c.LocalTag(i.Repository, i.Tag); err != nil {
			return err
		}
	}
	for _, e := range events {
		i.History = append(i.History,
			api.TagChange{Change: e.Change, Digest: e.Digest, Time: e.Time, By: e.Actor, Denied: e.Denied})
	}
	last, err := c.Meta.ResolveTag(i.Repository, i.Tag) // the history lacks repeated pushes, and has undeletes
	if meta.Absent(err) {
		return nil // deleted meanwhile
	}
	i.Pushed, i.PushedBy = last.Time, actor(v, last.Actor)
	return err
}

// referrers lists the artifacts that refer to d: by their subject, or by a tag as cosign makes it.
func (c *Catalog) referrers(ctx context.Context, repo meta.RepoName, d digest.Digest) ([]api.Referrer, error) {
	ctx, cancel := context.WithTimeout(ctx, configPatience)
	defer cancel()
	found, _, err := c.Meta.Referrers(repo, d, "", "", graph.ManifestsMax)
	if err != nil {
		return nil, err
	}
	all := make([]api.Referrer, 0, len(found))
	for _, r := range found {
		kind := c.kindOf(ctx, repo, r)
		all = append(all, api.Referrer{Type: r.ArtifactType, Kind: kind, Digest: r.Digest, Bytes: r.Size})
	}
	for _, tag := range meta.AttachedTags(d) {
		kind := api.ArtifactKind(tag, "", nil)
		if kind == "" { // the fallback index
			continue
		}
		info, err := c.Meta.ResolveTag(repo, tag)
		if meta.Absent(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, api.Referrer{Type: kind, Kind: kind, Digest: info.Digest, Tag: tag, Bytes: info.Size})
	}
	return all, nil
}

// nodes counts the blobs of an image on each node; it returns nil on a single node.
func (c *Catalog) nodes(o *manifestTree) (all []api.NodeCopies, err error) {
	nodes := slices.DeleteFunc(c.Meta.Nodes(), meta.Node.Gone)
	if len(nodes) < 2 {
		return nil, nil
	}
	copies, err := c.Meta.Copies(slices.Collect(maps.Keys(o.blobs))...)
	if err != nil {
		return nil, err
	}
	held := map[meta.NodeID]int{}
	for _, b := range copies {
		for _, n := range b.Holders {
			held[n]++
		}
	}
	for _, n := range nodes {
		if n.Role == meta.RoleWitness {
			continue
		}
		all = append(all, api.NodeCopies{Node: n.Name, Blobs: held[n.ID], Of: len(o.blobs)})
	}
	return all, nil
}

// inUse reports whether the Kubernetes cluster names the image by its tag, or by the digest of any of its manifests.
func (c *Catalog) inUse(ctx context.Context, i api.Image, o *manifestTree) string {
	u, err := c.InUse(ctx)
	switch {
	case err != nil:
		c.Log.DebugContext(ctx, "images in use are unknown", "err", err)
		return unsure
	case u == nil:
		return ""
	case i.Tag != "" && u.Tag(i.Repository, i.Tag):
		return used
	}
	for _, d := range append(o.manifests, i.Digest) {
		if u.Manifest(i.Repository, d) {
			return used
		}
	}
	return unused
}
