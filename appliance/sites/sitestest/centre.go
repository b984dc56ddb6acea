package sitestest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/centre"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A Centre is a running registry that has sites.
type Centre struct {
	*Registry
	*centre.Centre

	serving sync.Mutex // held during a request of a site, and while the centre is replaced
	objects int        // how many were created
}

func newCentre(w *World) *Centre {
	c := &Centre{Registry: newRegistry(w)}
	c.Restart()
	return c
}

// Restart lets the centre lose all that it has not stored.
func (c *Centre) Restart() {
	c.serving.Lock()
	defer c.serving.Unlock()
	c.stop()
	c.start()
}

// Restore starts the centre from a backup.
func (c *Centre) Restore(b Backup) {
	c.serving.Lock()
	defer c.serving.Unlock()
	c.open(b)
	c.start()
}

func (c *Centre) start() {
	c.Centre = centre.New(centre.Config{
		Meta: c.Meta, Log: slog.New(slog.DiscardHandler), Now: c.w.Now, Latest: c.w.Now, Apply: c.store,
		Term:        func(ctx context.Context) (uint64, error) { return 1, c.confirm(ctx) },
		Fingerprint: func() string { return "" },
		Open:        c.openFile,
	})
	c.run(c.Lead)
}

// store stores an object, without validating it.
func (c *Centre) store(ctx context.Context, doc []byte) error {
	var o struct {
		Kind     string
		Metadata struct{ Name string }
	}
	if err := json.Unmarshal(doc, &o); err != nil {
		return err
	}
	_, err := c.Meta.PutResource(ctx, meta.Resource{Kind: o.Kind, Name: o.Metadata.Name, Doc: doc})
	return err
}

// EditSite changes or creates a Site.
func (c *Centre) EditSite(name string, change func(*resource.SiteObject)) {
	editObject(c, resource.SiteKind, name, change)
}

// EditRollout changes or creates a Rollout.
func (c *Centre) EditRollout(name string, change func(*resource.RolloutSpec)) {
	editObject(c, resource.RolloutKind, name, func(o *resource.RolloutObject) { change(&o.Spec) })
}

func editObject[T any](c *Centre, kind, name string, change func(*T)) {
	stored, err := c.Meta.Resource(kind, "", name)
	if meta.Absent(err) {
		c.objects++
		stored.Doc = fmt.Appendf(nil, `{"kind":%q,"metadata":{"name":%q,"uid":"%d"}}`, kind, name, c.objects)
	}
	object := new(T)
	c.w.Must(json.Unmarshal(stored.Doc, object))
	change(object)
	doc, err := json.Marshal(object)
	c.w.Must(err)
	c.w.Must(c.store(c.w.T.Context(), doc))
}

// answer responds to a request of an agent.
func (c *Centre) answer(r *http.Request, body []byte) ([]byte, error) {
	ctx := r.Context()
	secret := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch last := path.Base(r.URL.Path); last {
	case api.SiteJoin:
		var j sites.Join
		if err := json.Unmarshal(body, &j); err != nil {
			return nil, err
		}
		return encode(c.Join(ctx, j))
	case api.SiteSync:
		q := centre.Sync{Site: sites.SiteOf(secret), Secret: secret}
		if err := json.Unmarshal(body, &q.Report); err != nil {
			return nil, err
		}
		return encode(c.Sync(ctx, q))
	case api.SiteTrust:
		var q sites.TrustRequest
		if err := json.Unmarshal(body, &q); err != nil {
			return nil, err
		}
		return encode(c.Trust(q, nil))
	case api.SiteHeld:
		return encode(struct{}{}, c.KeepReturned(ctx, centre.ReturnedRevision{Secret: secret, Revision: body}))
	default:
		return c.Revision(secret, digest.Digest(last))
	}
}
