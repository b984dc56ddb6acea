package tls

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
)

const accountLock = "select_acme_account"

// selectAccount leaves certmagic only the accounts that are bound to the configured external account. certmagic would
// use any saved account, and registers one only if it finds none. The other accounts are archived until their key ID
// is set again, because many keys work only once. Without an external account, the last account remains in use.
func (g *acmeClient) selectAccount(ctx context.Context) (err error) {
	external := g.issuer.ExternalAccount
	if external == nil {
		return nil
	}
	storage := g.config.Storage
	if err := storage.Lock(ctx, accountLock); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, storage.Unlock(context.WithoutCancel(ctx), accountLock)) }()

	server := path.Join("acme", certmagic.StorageKeys.Safe(g.issuer.IssuerKey()))
	active := path.Join(server, "users")
	archive := func(id string) string { return fmt.Sprintf("%s/archive/%x", server, sha256.Sum256([]byte(id))) }
	err = eachAccount(ctx, storage, active, func(dir string, account acme.Account) error {
		id, known := externalID(account)
		if !known {
			g.log.WarnContext(ctx, "ACME server did not return the external account, so the saved account is kept; "+
				"if you have changed acme-eab-id, also change acme-email", "account", account.Location)
		}
		if !known || id == external.KeyID {
			return nil
		}
		g.log.InfoContext(ctx, "external account changed, ACME account archived", "account", account.Location)
		return moveAccount(ctx, storage, dir, archive(id))
	})
	if err != nil {
		return err
	}
	return eachAccount(ctx, storage, archive(external.KeyID), func(dir string, _ acme.Account) error {
		return moveAccount(ctx, storage, dir, active)
	})
}

// eachAccount calls f with the directory and the registration of each account in parent.
func eachAccount(ctx context.Context, s certmagic.Storage, parent string, f func(string, acme.Account) error) error {
	names, err := s.List(ctx, parent, true)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		if path.Ext(name) != ".json" {
			continue
		}
		doc, err := s.Load(ctx, name)
		if err != nil {
			return err
		}
		var account acme.Account
		if err := json.Unmarshal(doc, &account); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
		if err := f(path.Dir(name), account); err != nil {
			return err
		}
	}
	return nil
}

// externalID returns the key ID with which an account was registered, or "" if it has no external account. known is
// false if the server has replaced the binding in its response.
func externalID(account acme.Account) (id string, known bool) {
	if len(account.ExternalAccountBinding) == 0 {
		return "", true
	}
	var binding struct{ Protected string }
	if json.Unmarshal(account.ExternalAccountBinding, &binding) != nil {
		return "", false
	}
	var header struct{ KID string }
	doc, err := base64.RawURLEncoding.DecodeString(binding.Protected)
	if err != nil || json.Unmarshal(doc, &header) != nil {
		return "", false
	}
	return header.KID, header.KID != ""
}

// moveAccount moves the directory of an account into parent. It copies everything before it deletes anything, and the
// registration (.json) follows the key (.key). So after a crash, the next selectAccount finishes or undoes the move.
func moveAccount(ctx context.Context, s certmagic.Storage, dir, parent string) error {
	names, err := s.List(ctx, dir, true)
	if err != nil {
		return err
	}
	slices.Sort(names)
	slices.Reverse(names)
	for _, name := range names {
		value, err := s.Load(ctx, name)
		if err != nil {
			return err
		}
		if err := s.Store(ctx, path.Join(parent, path.Base(dir), path.Base(name)), value); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := s.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
