package appliance

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// Reload applies the settings that can change at run time: ReadOnly, Rates, Grace, CollectEvery, ScrubPeriod,
// MaintenanceWindows, UploadTTL, DrainTimeout, MinPasswordLength, Storage.DisableRedirect, and those for
// [Appliance.ReloadObjects]. All other fields must stay the same.
//
// Reload also calls [Appliance.ReopenFiles]. If it returns an error, no setting has changed. Requests go on meanwhile.
// Only one call may run at a time.
func (a *Appliance) Reload(cfg config.Config) error {
	a.ReopenFiles()
	cfg, err := cfg.WithDefaults()
	if err != nil {
		return err
	}
	a.live.Set(cfg.In(a.cfg))
	a.meta.SetGrace(cfg.Grace)
	return nil
}

// ChangedFiles reads the cluster secret again. It returns that change, and the changes in files that only a restart
// reads. It returns an error if the file of the cluster secret is unusable.
func (a *Appliance) ChangedFiles(ctx context.Context) ([]setting.Change, error) {
	changes, err := a.cluster.ReloadSecret(ctx)
	return slices.Concat(changes, a.startFiles.Changed(), a.access.ChangedIssuerFiles()), err
}

// ReopenFiles reads the certificate files again, and reopens the audit file so that logrotate can move it. The status
// reports failures.
func (a *Appliance) ReopenFiles() {
	a.access.ReopenAudit()
	a.reloadTLS()
}

// Reload implements [api.Operator].
func (o operator) Reload(ctx context.Context) (api.ReloadReport, error) {
	if o.a.cfg.Reread == nil {
		return api.ReloadReport{}, fmt.Errorf("%w: this process cannot read its configuration again; restart it",
			api.ErrInvalid)
	}
	return o.a.cfg.Reread(ctx)
}
