package cache

import (
	"context"
	"net/http"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
)

// Ping is [remote.Client.Ping] for settings that need not be stored yet. ca has the additional CA certificates. A
// failure neither delays pulls nor shows in the status. A success ends the pause of a rejected password.
func (c *Cache) Ping(ctx context.Context, r remote.Repository, ca []byte) error {
	client, err := c.newClient(func(host string, insecure, sent bool) (http.RoundTripper, error) {
		return c.credentials.transportWithCA(ca, host, insecure, sent)
	})
	if err != nil {
		return err
	}
	if err := client.Ping(ctx, r); err != nil {
		return err
	}
	c.Client.Resume(r)
	c.pinged.Store(naming.Host(r.Name), true)
	return nil
}
