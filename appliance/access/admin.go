package access

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// AdminName is the name of the account that the first start creates.
const AdminName = auth.AdminName

// InitAdmin creates the administrator's account if there is no account at all, and writes its password to a file in the
// data directory. The file is written first. If the node crashes before the account exists, the next start writes a new
// file. Afterwards there is always an administrator, because the last one cannot be deleted.
func (a *Control) InitAdmin(ctx context.Context) error {
	all, err := a.Meta.Accounts()
	if err != nil || len(all) > 0 {
		return err
	}
	password, hash := auth.NewSecret()
	if err := a.Dir.Write(datadir.AdminPassword, password+"\n"); err != nil {
		return err
	}
	account := meta.Account{Name: AdminName, Secret: hash, Admin: true, Created: time.Now()}
	if err := a.Meta.PutAccount(ctx, account); err != nil {
		return fmt.Errorf("create account %s: %w", AdminName, err)
	}
	a.Log.InfoContext(ctx, "account created", "name", AdminName,
		"password_file", filepath.Join(a.Dir.Origin, datadir.AdminPassword))
	return nil
}
