package remote

import (
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/naming"
)

// withoutAccountMax is how many results of [Client.SentWithoutAccount] are remembered.
const withoutAccountMax = 16384

// A sentManifest is a manifest that a repository has sent.
type sentManifest struct {
	repository string
	digest     digest.Digest
}

// HasAccount reports whether requests to r may use a login. The login of a site at its centre does not count, because
// it unlocks only what the centre has chosen for the site.
func (r Repository) HasAccount() bool {
	host, path, _ := strings.Cut(r.Name, "/")
	return !r.Foreign && len(r.Logins.Of(host, path)) > 0
}

// WithoutAccount returns r without the logins that [Repository.HasAccount] reports.
func (r Repository) WithoutAccount() Repository {
	if !r.Foreign {
		r.Logins = nil
	}
	return r
}

// SentWithoutAccount reports whether a repository has last sent a manifest to a request that had no account. A
// later change of the credentials does not affect the result.
func (c *Client) SentWithoutAccount(repository string, d digest.Digest) bool {
	return c.withoutAccount.Contains(sentManifest{naming.Name(repository), d})
}

// noteSent records a manifest for [Client.SentWithoutAccount]. reference is the tag or the digest of the request.
func (c *Client) noteSent(r Repository, reference string, payload []byte) {
	algorithm := digest.Canonical
	if d, err := digest.Parse(reference); err == nil {
		algorithm = d.Algorithm()
	}

	sent := sentManifest{naming.Name(r.Name), algorithm.FromBytes(payload)}
	if r.HasAccount() { // the manifest may have turned private since an earlier request
		c.withoutAccount.Remove(sent)
	} else {
		c.withoutAccount.Add(sent, struct{}{})
	}
}
