package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/daemon/settings"
)

func configFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "config", EnvVars: env("CONFIG"),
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

// otherVariables returns the environment variables that commands read apart from the settings, so that they are not
// reported as unknown settings.
func otherVariables(commands []*cli.Command) []string {
	names := []string{"SKERRY_PASSWORD", "SKERRY_CONTEXTS"}
	for _, c := range commands {
		for _, f := range c.Flags {
			if f, ok := f.(cli.DocGenerationFlag); ok {
				names = append(names, f.GetEnvVars()...)
			}
		}
		names = append(names, otherVariables(c.Subcommands)...)
	}
	return names
}

// env returns the environment variable of a flag. It returns nil if the variable is set but empty. An empty variable
// counts as not set, but urfave/cli would use its value.
func env(name string) []string {
	name = "SKERRY_" + name
	if value, set := os.LookupEnv(name); set && value == "" {
		return nil
	}
	return []string{name}
}

// dataDir returns the data directory for a command: the value of --data or SKERRY_DATA, or else the one in the
// configuration file. So the administrator of an installed service needs no flag. dataDir ignores mistakes in other
// keys, because the command does not use them.
func dataDir(c *cli.Context) (string, error) {
	if c.IsSet("data") {
		return c.String("data"), settings.CheckDataPath(c.String("data"))
	}
	conf, err := machineConfig(c)
	var mistakes setting.Mistakes
	if err != nil && (!errors.As(err, &mistakes) || mistakes.About("data") || mistakes.About("")) {
		return "", fmt.Errorf("find the data directory (--data sets it): %w", err)
	}
	return conf.Values.Data, settings.CheckDataPath(conf.Values.Data)
}

// storage returns the storage settings from the variables and the configuration file. It is for commands that open the
// blobs without a running registry.
func storage(c *cli.Context) (config.Storage, error) {
	conf, err := machineConfig(c)
	if err != nil {
		return config.Storage{}, fmt.Errorf("find the blobs: %w", err)
	}
	return conf.Values.Storage, nil
}

// settingSources returns the sources of the configuration for a command that has [serveFlags].
func settingSources(c *cli.Context) settings.Sources {
	return settings.Sources{File: c.String("config"), Flags: given(c), OtherVariables: otherVariables(c.App.Commands)}
}

// machineConfig reads the configuration from the variables and the file only. It is for commands that do not have
// [serveFlags].
func machineConfig(c *cli.Context) (*settings.Configuration, error) {
	return settings.Read(settings.Sources{
		File: os.Getenv("SKERRY_CONFIG"), OtherVariables: otherVariables(c.App.Commands),
	})
}
