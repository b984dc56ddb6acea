package settings

import (
	"cmp"
	"errors"
	"io/fs"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/config/service"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/declare"
)

// objectSettings returns the settings that set up the registry from files.
func objectSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "objects-dir", Value: setting.Path(&c.ObjectsDir), Live: true,
			Meaning: "sync and prune the objects in `DIR` and its subdirectories, at the start and at each reload",
		},
		{
			Key: "objects-prune-kinds", Value: setting.List(&c.ObjectsPruneKinds), Live: true,
			Meaning: "let that sync also delete objects of this `KIND`, such as tagrule (repeatable)",
		},
		{
			Key: "site-join-file", Value: setting.Path(&c.SiteJoinFile), Live: true,
			Meaning: "join a centre once, with the URL and the token in `FILE`",
		},
	}
}

// checkObjectsDir returns an error if the service cannot read the directory, or if a file has a mistake.
func checkObjectsDir(unit service.Unit, dir string) error {
	err := declare.CheckDirectory(dir)
	hidden := unit.Exists() && (datadir.InHome(dir) || datadir.InTemp(dir))
	if errors.Is(err, fs.ErrPermission) && !hidden { // err has the remedy for a whole directory
		return err
	}
	return cmp.Or(unit.CheckRead(dir), err)
}
