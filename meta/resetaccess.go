package meta

import (
	"fmt"
	"maps"
	"slices"
)

// ResetAccess replaces all accounts, tokens and bindings of a restored database. In the same transaction, it stores
// some objects, and an empty secret for each of the names in records. Like [DB.ResetNodes], it is not a command, and
// must be called before the log begins.
func (db *DB) ResetAccess(a Access, objects []Resource, records []string) error {
	values := a.records()
	values[bucketResources] = map[string][]byte{}
	values[bucketSecrets] = map[string][]byte{}

	index, _ := db.Position()
	for _, o := range objects {
		values[bucketResources][string(keyResource(o.Kind, o.Namespace, o.Name))] = encode(resourceRecord{index, o.Doc})
	}
	for _, name := range records {
		values[bucketSecrets][name] = nothing()
	}

	err := db.offLog(func(tx *txn) error {
		for _, name := range []bucketName{bucketAccounts, bucketTokens, bucketBindings} {
			if _, err := emptied(tx, name); err != nil {
				return err
			}
		}
		return putAll(tx, values)
	})
	if err != nil {
		return fmt.Errorf("reset access: %w", err)
	}
	return nil
}

// records returns the stored form of a, by bucket and key.
func (a Access) records() map[bucketName]map[string][]byte {
	values := map[bucketName]map[string][]byte{bucketAccounts: {}, bucketTokens: {}, bucketBindings: {}}
	for _, u := range a.Accounts {
		values[bucketAccounts][u.Name] = encode(accountRecord{u.Secret, u.Admin, u.Created.UnixMilli(), u.Groups})
	}

	for _, t := range a.Tokens {
		rec := tokenRecord{Secret: t.Secret, Created: t.Created.UnixMilli(), Actor: t.Actor}
		if !t.Expires.IsZero() {
			rec.Expires = t.Expires.UnixMilli()
		}
		values[bucketTokens][t.Name] = encode(rec)
	}

	for _, b := range a.Bindings {
		values[bucketBindings][string(keyBinding(b))] = encode(bindingRecord{b.Created.UnixMilli(), b.Actor})
	}
	return values
}

// putAll stores values in the order of their keys, because bbolt is slow with many random keys in one transaction.
func putAll(tx *txn, values map[bucketName]map[string][]byte) error {
	for name, records := range values {
		for _, key := range slices.Sorted(maps.Keys(records)) {
			if err := bucket(tx, name).Put([]byte(key), records[key]); err != nil {
				return err
			}
		}
	}
	return nil
}
