package setup

import (
	"cmp"
	"context"
	"crypto/rand"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta/record"
)

// entriesKind is the kind in the metadata for the entries that were stored for an upstream, by [naming.Host].
const entriesKind record.Kind[ownEntries] = "UpstreamEntries"

// ownEntries are the entries for one registry that a [Setup] has stored.
type ownEntries struct {
	// Login is the fingerprint of the credentials. It no longer matches after a user has replaced them in the Secret.
	Login     string `json:"login,omitempty"`
	Salt      string `json:"salt,omitempty"` // of the fingerprint
	PlainHTTP bool   `json:"plainHTTP,omitempty"`
}

func (s Setup) recorded(host string) (own ownEntries, err error) {
	err = entriesKind.Load(s.Objects.Meta.DB, "", naming.Host(host), &own)
	return own, err
}

// fingerprint returns the fingerprint of the stored credentials for host. It is "" if there are none, or if they cannot
// be read.
func (s Setup) fingerprint(host, salt string) string {
	logins, _ := s.logins(api.UpstreamSetup{}, host)
	return logins.Fingerprint(host, salt)
}

// store makes the edits of q, and records the entries that they have added. After a crash in between, these entries
// count as older ones, which no deletion removes.
func (s Setup) store(
	ctx context.Context, q api.UpstreamSetup, host string, edits []edit, actor string,
) ([]api.Applied, error) {
	was, err := s.recorded(host)
	if err != nil {
		return nil, err
	}
	was.Salt = cmp.Or(was.Salt, rand.Text())
	oldLogin, wasInsecure := s.fingerprint(host, was.Salt), s.isInsecure(host)

	applied, err := s.applyAll(ctx, edits, false, actor)
	if err != nil {
		return nil, err
	}

	own := was
	newLogin := s.fingerprint(host, own.Salt)
	older := oldLogin != "" && oldLogin != was.Login // an edit of its password leaves an entry older
	if newLogin != oldLogin && (q.Create || !older) {
		own.Login = newLogin
	}
	if q.Insecure != nil && *q.Insecure != wasInsecure {
		own.PlainHTTP = *q.Insecure
	}

	if own == was {
		return applied, nil
	}
	return applied, entriesKind.Put(ctx, s.Objects.Meta, "", naming.Host(host), own)
}
