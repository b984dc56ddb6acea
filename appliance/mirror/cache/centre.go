package cache

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"reflect"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// centreLink is the name of the link to the centre. No upstream has such a name.
const centreLink = "site/centre"

// A Centre is the registry of which this one is a site.
type Centre struct {
	Host   string // "" if there is none
	Plain  bool   // it speaks plain HTTP
	CA     string // in PEM; may be empty
	Secret string // the bearer token of the site
}

// Follow tells this node its centre, and the limits of the link to it. It returns that link.
func (c *Cache) Follow(centre Centre, limits *resource.Link) *remote.Link {
	if before := c.credentials.centre.Swap(&centre); before != nil && before.CA != centre.CA {
		c.Client.LogOut()
	}
	l := c.Links
	l.mu.Lock()
	defer l.mu.Unlock()
	link := l.all[centreLink]
	if !reflect.DeepEqual(link.spec, limits) {
		link.spec = limits
		link.Limit(LimitsOf(limits))
	}
	l.centre = centre.Host
	return link.Link
}

// toCentre returns the link to the centre if host is the centre, and otherwise nil.
func (l *Links) toCentre(host string) *remote.Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.centre == "" || !naming.SameHost(l.centre, host) {
		return nil
	}
	return l.all[centreLink].Link
}

// AtCentre returns the origin of a repository at the centre.
func (c *Cache) AtCentre(repo meta.RepoName) (meta.Origin, error) {
	centre := c.credentials.centre.Load()
	if centre == nil || centre.Host == "" {
		return meta.Origin{}, errors.New("the site has no line to its centre")
	}
	name, err := remote.Parse(centre.Host + "/" + string(repo))
	return meta.Origin{Name: name, Insecure: centre.Plain, Via: repo}, err
}

// Refetch downloads a blob from the centre again, because its file is lost. The blob may have come in any way.
func (c *Cache) Refetch(ctx context.Context, repo meta.RepoName, b meta.Blob) error {
	at, err := c.AtCentre(repo)
	if err != nil {
		return err
	}
	rb := meta.RemoteBlob{Blob: b, Repo: repo, Origin: at}
	d := c.newDownload(ctx, rb, remote.ForMirror)
	d.from.Delta = nil // the lost layer might be offered as its own base
	if !b.Fetched {
		d.from.Kept = func(ctx context.Context) error { return c.Meta.LinkBlob(ctx, repo, b.Digest, b.Size, importer) }
	}
	return d.run(ctx, io.Discard)
}

// centreLogin returns the login of the site if at is the repository of the same name at the centre, and otherwise nil.
// So users who may import into one repository cannot read the other repositories of the site.
func (c *Cache) centreLogin(at meta.Origin) remote.Keyring {
	if own, err := c.AtCentre(at.Via); err != nil || own != at {
		return nil
	}
	centre := c.credentials.centre.Load()
	doc, _ := json.Marshal(map[string]any{"auths": map[string]any{ // never fails for texts
		centre.Host: map[string]string{"registrytoken": centre.Secret},
	}})
	k, _ := remote.ReadKeyring(map[string][]byte{".dockerconfigjson": doc}) // the document is valid
	return k.In("the site's credentials")
}

// centreCA returns the CA of the centre if host is the centre, and otherwise "".
func (l credentials) centreCA(host string) string {
	if centre := l.centre.Load(); centre != nil && centre.Host != "" && naming.SameHost(centre.Host, host) {
		return centre.CA
	}
	return ""
}

// Free evicts cached blobs of so many bytes from the disk of this node, which must be the leader.
func (v *Evictor) Free(ctx context.Context, bytes int64) error {
	if v.cfg.Objects.Effective().Upstreams.Len() == 0 || v.cfg.Bucket {
		return nil
	}
	return v.evictFor(ctx, map[meta.NodeID]peer.Excess{v.cfg.Nodes.Self(): {Bytes: bytes}})
}
