package access

import (
	"context"
	"errors"
	"os"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// ResetAdmin gives the account [AdminName] a new password, because a stolen disk may have the first one. It returns ""
// if there is no such local account. If this node has the file with the first password, the file gets the new one.
func (a *Control) ResetAdmin(ctx context.Context, actor string) (password string, err error) {
	account, err := a.Meta.Account(AdminName)
	if _, member := auth.MemberOf(account); member || errors.Is(err, meta.ErrNotFound) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if password, err = (accountOperator{a}).SetPassword(ctx, AdminName, api.PasswordRequest{}, actor); err != nil {
		return "", err
	}
	if _, err := os.Stat(a.Dir.Join(datadir.AdminPassword)); err == nil {
		if err := a.Dir.Write(datadir.AdminPassword, password+"\n"); err != nil {
			a.Log.WarnContext(ctx, "cannot save the new password of admin", "err", err)
		}
	}
	return password, nil
}
