package objects

import (
	"errors"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/tls"
)

// An Effective is the configuration that the objects result in, for the request path. It is immutable.
type Effective struct {
	resource.Config
	hosts      []tls.Host
	hostsError string // why the certificates of hosts are not served; "" if they are
	Upstreams  Upstreams
	Zones      Set[*resource.Link] // limits for traffic into zones, by lower-case names
	Webhooks   Set[resource.Webhook]

	DigestMirrors, TagMirrors Set[resource.Mirrors]
}

// Mirrors returns the rules of all mirror sets in a new slice.
func (e *Effective) Mirrors() resource.Mirrors {
	all := make(resource.Mirrors, 0, e.DigestMirrors.Len()+e.TagMirrors.Len())
	for _, sets := range []Set[resource.Mirrors]{e.DigestMirrors, e.TagMirrors} {
		for _, rules := range sets.All() {
			all = append(all, rules...)
		}
	}
	return all
}

// Effective returns the configuration in force. It reads only memory, and never returns nil.
func (o *Objects) Effective() *Effective { return o.effective.Load() }

// ErrRemoved is the reason for refused requests while the Config object has the managementState Removed.
var ErrRemoved = errors.New("the registry is removed by managementState of config.imageregistry/cluster; " +
	"set it to Managed to get the registry back with all data")

// ReadOnly reports whether the settings of this node or the Config object refuse pushes and deletes.
func (o *Objects) ReadOnly() bool { return o.Live.Now().ReadOnly || o.Effective().ReadOnly }

// NotRemoved returns [ErrRemoved] if the Config object removes the registry, and nil otherwise.
func (o *Objects) NotRemoved() error {
	if o.Effective().State == resource.Removed {
		return ErrRemoved
	}
	return nil
}

// Pruner returns the ImagePruner in force.
func (o *Objects) Pruner() (resource.Pruner, error) {
	k, _ := resource.KindOf(resource.PrunerKind)
	r, err := o.Get(k, resource.SingleName)
	if err != nil {
		return resource.Pruner{}, err
	}
	return resource.ReadPruner(r.Doc)
}
