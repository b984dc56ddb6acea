package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
)

// CheckMachine adds to the mistakes in found what the registry could not use on this machine.
func (conf *Configuration) CheckMachine(ctx context.Context, warnings io.Writer, found error) error {
	unit, err := conf.actAsRegistry(ctx)
	if err != nil {
		return errors.Join(found, err)
	}
	if strings.Contains(unit.Get("Environment"), "SKERRY_") || unit.Get("EnvironmentFiles") != "" {
		_, _ = fmt.Fprintln(warnings, "warning: the variables in the unit are not checked; set them for this command, too")
	}
	if conf.absoluteFile() == DefaultFile && found == nil { // any other file may be a draft
		if err := unit.CheckRead(DefaultFile); err != nil {
			return err
		}
	}
	found = conf.conflicts(found, conf.pathConflicts(unit))
	return conf.conflicts(found, conf.startConflicts(ctx))
}

// startConflicts returns the problems that would prevent a start on this machine, apart from the mistakes that Load
// finds.
func (conf *Configuration) startConflicts(ctx context.Context) []config.Conflict {
	data := conf.Values.Data
	mounts := datadir.Mounts{Notes: MountNotes()}
	if err := cmp.Or(mounts.CheckStart(data), datadir.CheckRestored(data)); err != nil {
		return []config.Conflict{{Keys: []string{"data"}, Text: err.Error()}}
	}
	return append(conf.Values.StartConflicts(ctx), cluster.JoinConflicts(conf.Values.Config)...)
}

// CheckStart returns the startConflicts as an error. This is not a usage error, because a supervisor must try again: a
// missing file or address may appear later.
func (conf *Configuration) CheckStart(ctx context.Context) error {
	errs := []error{conf.checkVisible()}
	for _, x := range conf.startConflicts(ctx) {
		errs = append(errs, fmt.Errorf("%s: %s", x.Keys[0], x.Text))
	}
	return errors.Join(errs...)
}
