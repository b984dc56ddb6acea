package main

import (
	"context"
	"encoding/json"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Noise makes images of which no two layers are alike. It is owned by one goroutine.
type Noise struct {
	block []byte
	stamp uint64 // of the last layer
}

// push pushes an image of so many bytes in [cacheLayers] layers, the first of which may be those of another one.
func (n *Noise) push(
	ctx context.Context, c *Client, repo, tag string, bytes int64, layers []ocispec.Descriptor,
) (ocispec.Manifest, error) {
	m := ocispec.Manifest{
		MediaType: ocispec.MediaTypeImageManifest, Layers: layers[:len(layers):len(layers)],
		SchemaVersion: 2,
	}
	var err error
	if m.Config, err = n.blob(ctx, c, repo, ocispec.MediaTypeImageConfig, 4096); err != nil {
		return m, err
	}
	for len(m.Layers) < cacheLayers {
		l, err := n.blob(ctx, c, repo, ocispec.MediaTypeImageLayer, bytes/cacheLayers)
		if err != nil {
			return m, err
		}
		m.Layers = append(m.Layers, l)
	}
	text, err := json.Marshal(m)
	if err != nil {
		return m, err
	}
	return m, c.putManifest(ctx, repo, tag, m.MediaType, text)
}

func (n *Noise) blob(ctx context.Context, c *Client, repo, kind string, size int64) (ocispec.Descriptor, error) {
	n.stamp++
	l := Large{size: size, stamp: n.stamp, block: n.block}
	d, err := l.digest()
	if err == nil {
		err = c.putBlob(ctx, repo, d, l.reader(), size)
	}
	return ocispec.Descriptor{MediaType: kind, Digest: d, Size: size}, err
}
