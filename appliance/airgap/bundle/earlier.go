package bundle

import (
	"encoding/json"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/olm"
)

// An Earlier is a bundle that takes the place of an inventory, for a far side from which nothing returns.
type Earlier struct {
	// Have has the blobs that the bundle's manifests name, even if it has left them out for its own base. It has no other
	// blobs of older bundles, because the far side may have pruned them.
	Have        Have
	Base        Base
	HasCatalogs bool
}

// ReadEarlier reads the bundle in dir as a base. If trusted has keys, one of them must have signed the bundle.
func ReadEarlier(dir string, trusted Keys) (Earlier, error) {
	b, err := Open(dir, trusted)
	if err != nil {
		return Earlier{}, err
	}
	index, err := json.MarshalIndent(b.Index, "", " ")
	if err != nil {
		return Earlier{}, err
	}
	e := Earlier{Base: Base{Created: b.Made(), Digest: digest.FromBytes(index)}}

	var blobs []digest.Digest
	for _, r := range b.Repositories() {
		manifests, err := readReferences(b, r)
		if err != nil {
			return Earlier{}, err
		}
		for _, m := range manifests {
			e.HasCatalogs = e.HasCatalogs || m.artifact == olm.RecordType
			for _, blob := range m.blobs {
				blobs = append(blobs, blob.Digest)
			}
		}
	}

	slices.Sort(blobs)
	e.Have = Have{Version: version, Created: b.Made(), Blobs: slices.Compact(blobs)}
	return e, nil
}
