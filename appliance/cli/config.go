package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/config/setting"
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
				Flags:  append(serveFlags(), outputFlag()),
				Action: configShow,
			},
			{
				Name:      "validate",
				Usage:     "check a configuration file, the flags and the variables",
				ArgsUsage: "[FILE]",
				Description: "Prints each mistake as FILE:LINE:COLUMN with its reason, and exits with 1. Without FILE, it\n" +
					"reads the file that skerry serve reads. It also checks the files and addresses that the settings\n" +
					"name, so run it on the machine of the node. As root, it checks them as the user of the\n" +
					"registry, and against the sandbox of the systemd service. The registry does not have to run.",
				Flags:  serveFlags(),
				Action: configValidate,
			},
			{
				Name:      "reference",
				Usage:     "list every setting with its default and meaning",
				ArgsUsage: " ",
				Flags:     []cli.Flag{outputFlag("markdown")},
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

// shownSetting is one setting as it is printed.
type shownSetting struct {
	Key   string `json:"key"`
	Value any    `json:"value"` // a string or a []string
	From  string `json:"from"`
}

func configShow(c *cli.Context) error {
	conf, err := load(c)
	if err != nil {
		return err
	}
	conf.warn(c.App.ErrWriter)
	if c.String("output") == "yaml" {
		b, err := conf.table.YAML(conf.resolved.Origins)
		if err != nil {
			return err
		}
		_, err = c.App.Writer.Write(b)
		return err
	}
	shown := make([]shownSetting, len(conf.table))
	for i, s := range conf.table {
		shown[i] = shownSetting{s.Key, s.Shown(), conf.resolved.Origins[s.Key].Where}
		if s.Value.Shape() == setting.Many {
			shown[i].Value = s.Value.Texts()
		}
	}
	return show(c, shown, conf.rows)
}

// rows writes a table of all settings. Secret values are left out.
func (conf *configuration) rows(w io.Writer) {
	row(w, "KEY", "VALUE", "FROM")
	for _, s := range conf.table {
		row(w, s.Key, s.Shown(), conf.resolved.Origins[s.Key].Where)
	}
}

func (conf *configuration) warn(w io.Writer) {
	for _, text := range conf.resolved.Warnings {
		_, _ = fmt.Fprintf(w, "warning: %s\n", text)
	}
}

func configValidate(c *cli.Context) error {
	if c.NArg() > 1 {
		return usagef("%s wants one file at most", c.Command.FullName())
	}
	conf, err := (*configuration)(nil), error(nil)
	if file := c.Args().First(); file != "" {
		conf, err = loadFile(c, file, true, given(c))
	} else {
		conf, err = load(c)
	}
	conf.warn(c.App.ErrWriter)
	var mistakes setting.Mistakes
	if err == nil || errors.As(err, &mistakes) && !mistakes.About("") {
		err = conf.checkMachine(c.Context, c.App.ErrWriter, err)
	}
	if errors.As(err, &mistakes) {
		return invalidError{mistakes}
	}
	if err != nil {
		return err
	}
	what := conf.file
	if what == "" {
		what = "no configuration file; the rest"
	}
	_, err = fmt.Fprintf(c.App.Writer, "%s: valid\n", what)
	return err
}

// checkMachine adds to the mistakes in found what the registry could not use on this machine.
func (conf *configuration) checkMachine(ctx context.Context, warnings io.Writer, found error) error {
	unit, err := conf.actAsRegistry(ctx)
	if err != nil {
		return errors.Join(found, err)
	}
	if strings.Contains(unit.Get("Environment"), "SKERRY_") || unit.Get("EnvironmentFiles") != "" {
		_, _ = fmt.Fprintln(warnings, "warning: the variables in the unit are not checked; set them for this command, too")
	}
	if absolute(conf.file) == configDefault && found == nil { // any other file may be a draft
		if err := unit.CheckRead(configDefault); err != nil {
			return err
		}
	}
	found = conf.conflicts(found, conf.pathConflicts(unit))
	return conf.conflicts(found, conf.startConflicts(ctx))
}

// startConflicts returns the problems that would prevent a start on this machine, apart from the mistakes that load
// finds.
func (conf *configuration) startConflicts(ctx context.Context) []config.Conflict {
	data, mounts := conf.values.Data, datadir.Mounts{Notes: mountNotes()}
	if err := cmp.Or(mounts.CheckStart(data), datadir.CheckRestored(data)); err != nil {
		return []config.Conflict{{Keys: []string{"data"}, Text: err.Error()}}
	}
	return append(conf.values.StartConflicts(ctx), cluster.JoinConflicts(conf.values.Config)...)
}

// checkStart returns the startConflicts as an error. This is not a usage error, because a supervisor must try again: a
// missing file or address may appear later.
func (conf *configuration) checkStart(ctx context.Context) error {
	errs := []error{conf.checkVisible()}
	for _, x := range conf.startConflicts(ctx) {
		errs = append(errs, fmt.Errorf("%s: %s", x.Keys[0], x.Text))
	}
	return errors.Join(errs...)
}

// An invalidError has the mistakes that skerry config validate found. The exit code is 1 even if all mistakes are in
// flags, because checking the flags is the job of that command.
type invalidError struct{ setting.Mistakes }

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
	v := defaultValues()
	table := settings(&v)
	if c.String("output") == "markdown" {
		table.Markdown(c.App.Writer)
		return nil
	}
	rows := make([]referenceRow, len(table))
	for i, s := range table {
		rows[i] = referenceRow{s.Key, s.Flag(), s.Variable(), s.Shown(), s.Live, s.Meaning}
	}
	return show(c, rows, func(w io.Writer) {
		row(w, "KEY", "DEFAULT", "RELOAD", "MEANING")
		for _, r := range rows {
			row(w, r.Key, r.Default, yes(r.Reload), r.Meaning)
		}
	})
}

const exampleHead = `# What can be set for this machine; "skerry config validate" finds every mistake.
# Keys that are commented out show their default. Each is also a flag of "skerry
# serve" and a variable (SKERRY_...), which have precedence. What a reload applies
# is applied by "skerry reload"; everything else waits for a restart.
`

func configExample(c *cli.Context) error {
	v := defaultValues()
	table := settings(&v)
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
