package azure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/distribution/distribution/v3/registry/storage/driver"

	"skerry.dev/skerry/blobstore/object/backend"
)

const (
	keyLife    = 5 * time.Minute // after that the key is read again, because it may have been replaced
	keyRenewal = 5 * time.Second // how long a request waits for that
)

var errListKeys = errors.New("list the keys of the storage account")

// A listKeysDriver is a storage driver that asks the Resource Manager for the key of the account, as OpenShift's
// operator does for a client with a secret. Such a client usually has the role Contributor, which may list the keys but
// may not read blobs. If the key cannot be read again, the last key stays in use.
type listKeysDriver struct {
	backend.Failing // for the methods that are never called

	cfg     backend.Settings // without Identity
	manager runtime.Pipeline
	address string // lists the keys
	last    atomic.Pointer[keyedDriver]
}

// A keyedDriver is a driver with the key that was read, or tried, at a time.
type keyedDriver struct {
	driver.StorageDriver
	at time.Time
}

func openWithListedKey(cfg backend.Settings) (backend.Client, error) {
	id, manager := cfg.Identity, servicesOf(cfg.Realm).manager
	login, err := azidentity.NewClientSecretCredential(id.Tenant, id.Name, id.Secret, loginAt(cfg.Realm))
	if err != nil {
		return backend.Client{}, fmt.Errorf("tenant %q: %w", id.Tenant, err)
	}
	cfg.Identity = backend.Identity{}
	return backend.Client{Status: status, ChunksMax: blocksMax, StorageDriver: &listKeysDriver{
		Err: errors.ErrUnsupported, cfg: cfg,
		manager: runtime.NewPipeline("skerry", "v1", runtime.PipelineOptions{
			PerRetry: []policy.Policy{runtime.NewBearerTokenPolicy(login, []string{manager + "/.default"}, nil)},
		}, nil),
		address: fmt.Sprintf(
			"%s/subscriptions/%s/resourceGroups/%s/providers/Microsoft.Storage/storageAccounts/%s/listKeys?api-version=%s",
			manager, url.PathEscape(id.Subscription), url.PathEscape(id.ResourceGroup), url.PathEscape(cfg.Account),
			"2023-01-01"),
	}}, nil
}

// current returns the driver with the newest key. If there never was a key, all methods of the driver return the
// reason.
func (l *listKeysDriver) current(ctx context.Context) driver.StorageDriver {
	last := l.last.Load()
	if last != nil {
		// One request renews the key. The others use the last key meanwhile.
		if time.Since(last.at) < keyLife || !l.last.CompareAndSwap(last, &keyedDriver{last.StorageDriver, time.Now()}) {
			return last.StorageDriver
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, keyRenewal)
		defer cancel()
	}
	d, err := l.connect(ctx)
	switch {
	case err == nil:
		l.last.Store(&keyedDriver{d, time.Now()})
		return d
	case last != nil:
		return last.StorageDriver
	}
	return backend.Failing{Err: fmt.Errorf("%w: %w", errListKeys, err)}
}

// connect reads the first key of the account, and returns a driver that uses it.
func (l *listKeysDriver) connect(ctx context.Context) (driver.StorageDriver, error) {
	r, err := runtime.NewRequest(ctx, http.MethodPost, l.address)
	if err != nil {
		return nil, err
	}
	resp, err := l.manager.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, runtime.NewResponseError(resp)
	}
	var list struct{ Keys []struct{ Value string } }
	if err := runtime.UnmarshalAsJSON(resp, &list); err != nil {
		return nil, err
	}
	if len(list.Keys) == 0 || list.Keys[0].Value == "" {
		return nil, errors.New("the response has no key")
	}
	cfg := l.cfg
	cfg.Key = list.Keys[0].Value
	c, err := open(ctx, cfg)
	return c.StorageDriver, err
}

// GetContent implements [driver.StorageDriver].
func (l *listKeysDriver) GetContent(ctx context.Context, path string) ([]byte, error) {
	return l.current(ctx).GetContent(ctx, path)
}

// PutContent implements [driver.StorageDriver].
func (l *listKeysDriver) PutContent(ctx context.Context, path string, content []byte) error {
	return l.current(ctx).PutContent(ctx, path, content)
}

// Reader implements [driver.StorageDriver].
func (l *listKeysDriver) Reader(ctx context.Context, path string, offset int64) (io.ReadCloser, error) {
	return l.current(ctx).Reader(ctx, path, offset)
}

// Writer implements [driver.StorageDriver].
func (l *listKeysDriver) Writer(ctx context.Context, path string, more bool) (driver.FileWriter, error) {
	return l.current(ctx).Writer(ctx, path, more)
}

// Stat implements [driver.StorageDriver].
func (l *listKeysDriver) Stat(ctx context.Context, path string) (driver.FileInfo, error) {
	return l.current(ctx).Stat(ctx, path)
}

// Move implements [driver.StorageDriver].
func (l *listKeysDriver) Move(ctx context.Context, from, to string) error {
	return l.current(ctx).Move(ctx, from, to)
}

// Delete implements [driver.StorageDriver].
func (l *listKeysDriver) Delete(ctx context.Context, path string) error {
	return l.current(ctx).Delete(ctx, path)
}

// RedirectURL implements [driver.StorageDriver].
func (l *listKeysDriver) RedirectURL(r *http.Request, path string) (string, error) {
	return l.current(r.Context()).RedirectURL(r, path)
}

// Walk implements [driver.StorageDriver].
func (l *listKeysDriver) Walk(ctx context.Context, path string, f driver.WalkFn, o ...func(*driver.WalkOptions)) error {
	return l.current(ctx).Walk(ctx, path, f, o...)
}
