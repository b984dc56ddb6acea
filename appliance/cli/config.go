package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/daemon/settings"
)

func configCommand() *cli.Command {
	return &cli.Command{
		Name:  "config",
		Usage: "show and check the configuration of this machine",
		Subcommands: []*cli.Command{
			{
				Name:      "show",
				Usage:     "show each setting with its value and where it comes from",
				ArgsUsage: " ",
				Description: "Shows what skerry serve would use here with the same flags. If the registry was started with\n" +
					"flags, repeat them. -o yaml prints a configuration file. Secrets are never printed. The\n" +
					"registry does not have to run.",
				Flags:  append(serveFlags(), cmdutil.OutputFlag()),
				Action: configShow,
			},
			{
				Name:      "validate",
				Usage:     "check a configuration file, the flags and the variables",
				ArgsUsage: "[FILE]",
				Description: "Prints each error as FILE:LINE:COLUMN with its reason, and exits with 1. Without FILE, it\n" +
					"reads the file that skerry serve reads. It also checks the files and addresses that the settings\n" +
					"name, so run it on the machine of the node. As root, it checks them as the user of the\n" +
					"registry, and against the sandbox of the systemd service. The registry does not have to run.",
				Flags:  append(serveFlags(), cmdutil.OutputFlag()),
				Action: configValidate,
			},
			{
				Name:      "reference",
				Usage:     "list every setting with its default and meaning",
				ArgsUsage: " ",
				Flags:     []cli.Flag{cmdutil.OutputFlag("markdown")},
				Action:    configReference,
			},
			{
				Name:      "example",
				Usage:     "print an example configuration file with all settings",
				ArgsUsage: " ",
				Description: "Flags of skerry serve set values in the example. All other settings are commented out. The\n" +
					"command does not read the configuration file and the variables of this machine.",
				Flags:  serveFlags(),
				Action: configExample,
			},
		},
	}
}

// settingRow is one setting as it is printed.
type settingRow struct {
	Key   string `json:"key"`
	Value any    `json:"value"` // a string or a []string
	From  string `json:"from"`
}

func configShow(c *cli.Context) error {
	conf, err := settings.Load(settingSources(c))
	if err != nil {
		return err
	}
	conf.WriteWarnings(c.App.ErrWriter)
	if c.String("output") == "yaml" {
		b, err := conf.Table.YAML(conf.Resolved.Origins)
		if err != nil {
			return err
		}
		_, err = c.App.Writer.Write(b)
		return err
	}
	shown := make([]settingRow, len(conf.Table))
	for i, s := range conf.Table {
		shown[i] = settingRow{s.Key, s.Shown(), conf.Resolved.Origins[s.Key].Where}
		if s.Value.Shape() == setting.Many {
			shown[i].Value = s.Value.Texts()
		}
	}
	return cmdutil.Show(c, shown, conf.WriteRows)
}

// A validation is the result of skerry config validate.
type validation struct {
	Valid  bool     `json:"valid"`
	Errors []string `json:"errors"`
}

func configValidate(c *cli.Context) error {
	if c.NArg() > 1 {
		return cmdutil.Usagef("%s takes at most one file", c.Command.FullName())
	}
	from := settingSources(c)
	from.File = cmp.Or(c.Args().First(), from.File)
	conf, err := settings.Load(from)
	conf.WriteWarnings(c.App.ErrWriter)
	var mistakes setting.Mistakes
	if err == nil || errors.As(err, &mistakes) && !mistakes.About("") {
		err = conf.CheckMachine(c.Context, c.App.ErrWriter, err)
	}
	if errors.As(err, &mistakes) {
		var result validation
		for _, m := range mistakes {
			result.Errors = append(result.Errors, m.Error())
		}
		return errors.Join(settings.InvalidError{Mistakes: mistakes}, cmdutil.ShowText(c, result, ""))
	}
	if err != nil {
		return err
	}
	what := conf.File
	if what == "" {
		what = "no configuration file; the rest"
	}
	return cmdutil.ShowDone(c, validation{Valid: true}, "%s: valid", what)
}

// referenceRow is one setting as the reference prints it.
type referenceRow struct {
	Key      string `json:"key"`
	Flag     string `json:"flag"`
	Variable string `json:"variable"`
	Default  string `json:"default"`
	Reload   bool   `json:"reload"`
	Meaning  string `json:"meaning"`
}

func configReference(c *cli.Context) error {
	v := settings.Defaults()
	table := settings.Table(&v)
	if c.String("output") == "markdown" {
		table.Markdown(c.App.Writer)
		return nil
	}
	rows := make([]referenceRow, len(table))
	for i, s := range table {
		rows[i] = referenceRow{s.Key, s.Flag(), s.Variable(), s.Shown(), s.Live, s.Meaning}
	}
	return cmdutil.Show(c, rows, func(w io.Writer) {
		cmdutil.Row(w, "KEY", "DEFAULT", "RELOAD", "MEANING")
		for _, r := range rows {
			cmdutil.Row(w, r.Key, r.Default, yes(r.Reload), r.Meaning)
		}
	})
}

const exampleHead = `# What can be set for this machine; "skerry config validate" finds every error.
# Keys that are commented out show their default. Each is also a flag of "skerry
# serve" and a variable (SKERRY_...), which have precedence. What a reload applies
# is applied by "skerry reload"; everything else waits for a restart.
`

func configExample(c *cli.Context) error {
	v := settings.Defaults()
	table := settings.Table(&v)
	flags := given(c)
	resolved, err := table.Resolve(setting.Sources{Flags: flags})
	if err != nil {
		return err
	}
	if _, err := fmt.Fprint(c.App.Writer, exampleHead); err != nil {
		return err
	}
	return table.Example(c.App.Writer, func(key string) bool { return resolved.Origins[key].Source == setting.Flag })
}
