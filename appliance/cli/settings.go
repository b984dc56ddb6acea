package cli

import (
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/daemon/settings"
)

func configFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "config", EnvVars: cmdutil.EnvVars("CONFIG"),
		Usage: "read settings from `FILE` (default: " + settings.DefaultFile + " when it exists)",
	}
}

// serveFlags returns --config and a flag for each setting. The flags of settings have no default and no variable. The
// table resolves both, because it must record where each value came from.
func serveFlags() []cli.Flag {
	v := settings.Defaults()
	flags := []cli.Flag{configFlag()}
	for _, s := range settings.Table(&v) {
		usage := s.Meaning
		if def := s.Shown(); def != "" && s.Value.Shape() != setting.Switch {
			usage += " (default: " + def + ")"
		}
		usage += " [$" + s.Variable() + "]"
		switch s.Value.Shape() {
		case setting.Switch:
			flags = append(flags, &cli.BoolFlag{Name: s.Key, Usage: usage, Hidden: s.Rare, DisableDefaultText: true})
		case setting.Many:
			flags = append(flags, &cli.StringSliceFlag{Name: s.Key, Usage: usage, Hidden: s.Rare})
		default:
			flags = append(flags, &cli.StringFlag{Name: s.Key, Usage: usage, Hidden: s.Rare})
		}
	}
	return flags
}

// given returns a function that looks up the flag of a setting. The function returns the values of the flag, and
// whether the flag is set.
func given(c *cli.Context) func(key string) ([]string, bool) {
	set := c.FlagNames() // c.IsSet is slow for a flag that is not set
	return func(key string) ([]string, bool) {
		if !slices.Contains(set, key) || !c.IsSet(key) {
			return nil, false
		}
		switch v := c.Value(key).(type) {
		case bool:
			if v {
				return []string{"true"}, true
			}
			return []string{"false"}, true
		case cli.StringSlice:
			return v.Value(), true
		}
		return []string{c.String(key)}, true
	}
}

// settingSources returns the sources of the configuration for a command that has [serveFlags].
func settingSources(c *cli.Context) settings.Sources {
	return settings.Sources{
		File: c.String("config"), Flags: given(c), OtherVariables: cmdutil.OtherVariables(c.App.Commands),
	}
}
