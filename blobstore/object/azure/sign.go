package azure

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"
	azuredriver "github.com/distribution/distribution/v3/registry/storage/driver/azure"
)

const (
	// signedFor is how long a signed address is valid.
	signedFor = 20 * time.Minute
	// clockOff is how far the clock of a client of Azure may be wrong. Azure refuses all requests beyond that.
	clockOff = 15 * time.Minute
	// delegatedFor is how long a user delegation key is valid.
	delegatedFor = 48 * time.Hour
)

// A signer signs addresses of blobs in an account. The addresses have no start time. Those of distribution's driver
// begin 10 seconds ago, so Azure refuses them if the clock of this machine is a little fast.
type signer struct {
	client    *service.Client
	key       *service.SharedKeyCredential  // nil with an identity
	delegated atomic.Pointer[delegationKey] // nil until an identity has signed
}

// A delegationKey is a key with which an identity signs addresses until a time.
type delegationKey struct {
	key *service.UserDelegationCredential
	end time.Time
}

// newSigner returns a signer whose client has the settings of the driver's own client, which the driver does not
// export.
func newSigner(p *azuredriver.DriverParameters) (s *signer, err error) {
	s = new(signer)
	if p.AccountKey != "" {
		if s.key, err = service.NewSharedKeyCredential(p.AccountName, p.AccountKey); err != nil {
			return nil, err
		}
		s.client, err = service.NewClientWithSharedKeyCredential(p.ServiceURL, s.key, nil)
		return s, err
	}
	identity, err := azidentity.NewDefaultAzureCredential(nil)
	if err != nil {
		return nil, err
	}
	s.client, err = service.NewClient(p.ServiceURL, identity, nil)
	return s, err
}

// sign returns the address of a blob with the permission to read it.
func (s *signer) sign(ctx context.Context, address string) (string, error) {
	parts, err := sas.ParseURL(address)
	if err != nil {
		return "", err
	}
	values := sas.BlobSignatureValues{
		Protocol: sas.ProtocolHTTPS, Permissions: (&sas.BlobPermissions{Read: true}).String(),
		ContainerName: parts.ContainerName, BlobName: parts.BlobName, ExpiryTime: time.Now().UTC().Add(signedFor),
	}
	if parts.SAS, err = s.signature(ctx, values); err != nil {
		return "", err
	}
	return parts.String(), nil
}

func (s *signer) signature(ctx context.Context, values sas.BlobSignatureValues) (sas.QueryParameters, error) {
	if s.key != nil {
		return values.SignWithSharedKey(s.key)
	}
	d := s.delegated.Load()
	if d == nil || d.end.Before(values.ExpiryTime) { // callers may ask at the same time, and each key is valid
		now := time.Now().UTC()
		d = &delegationKey{end: now.Add(delegatedFor)}
		// a key needs a start
		start := now.Add(-clockOff).Format(sas.TimeFormat)
		end := d.end.Format(sas.TimeFormat)
		key, err := s.client.GetUserDelegationCredential(ctx, service.KeyInfo{Start: &start, Expiry: &end}, nil)
		if err != nil {
			return sas.QueryParameters{}, err
		}
		d.key = key
		s.delegated.Store(d)
	}
	return values.SignWithUserDelegation(d.key)
}
