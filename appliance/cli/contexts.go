package cli

import (
	"cmp"
	"io"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

func contextCommand() *cli.Command {
	return &cli.Command{
		Name:  "context",
		Usage: "choose the registry that commands use",
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "list the registries with stored credentials", ArgsUsage: " ",
				Flags: []cli.Flag{cmdutil.OutputFlag()}, Action: contextList,
			},
			{
				Name: "show", Usage: "print the name of the current context", ArgsUsage: " ",
				Flags: []cli.Flag{cmdutil.OutputFlag()},
				Action: func(c *cli.Context) error {
					all, err := cmdutil.ReadContexts()
					if err != nil {
						return err
					}
					return cmdutil.ShowText(c, map[string]string{"name": all.CurrentName()}, all.CurrentName()+"\n")
				},
			},
			{
				Name: "use", Usage: "make a context the current one", ArgsUsage: "NAME",
				Description: "The context default is the registry on this machine. To use another context for one command,\n" +
					"add --context NAME to it.",
				Flags: []cli.Flag{cmdutil.OutputFlag()}, Action: contextUse, BashComplete: completeContexts,
			},
			{
				Name: "delete", Usage: "delete contexts and their credentials", ArgsUsage: "NAME…",
				Flags: []cli.Flag{cmdutil.OutputFlag()}, Action: contextDelete, BashComplete: completeContexts,
			},
		},
	}
}

// A contextRow is a context as it is printed, without its password.
type contextRow struct {
	Name     string `json:"name"`
	Current  bool   `json:"current"`
	Server   string `json:"server,omitempty"`
	Username string `json:"username,omitempty"`
	CA       string `json:"ca,omitempty"`
}

func contextList(c *cli.Context) error {
	all, err := cmdutil.ReadContexts()
	if err != nil {
		return err
	}
	shown := []contextRow{{Name: cmdutil.LocalContext, Current: all.CurrentName() == cmdutil.LocalContext}}
	for _, r := range all.Remotes {
		shown = append(shown, contextRow{r.Name, r.Name == all.Current, r.Server, r.Username, r.CA})
	}
	return cmdutil.Show(c, shown, func(w io.Writer) {
		cmdutil.Row(w, "NAME", "CURRENT", "SERVER", "USER")
		for _, s := range shown {
			server := s.Server
			user := cmp.Or(s.Username, "(token)")
			if s.Name == cmdutil.LocalContext {
				server, user = "this machine", ""
			}
			cmdutil.Row(w, s.Name, yes(s.Current), server, user)
		}
	})
}

func contextUse(c *cli.Context) error {
	args, err := cmdutil.WantArgs(c, "NAME")
	if err != nil {
		return err
	}
	all, err := cmdutil.ReadContexts()
	if err != nil {
		return err
	}
	all.Current = args[0]
	if args[0] == cmdutil.LocalContext {
		all.Current = ""
	} else if _, err := all.Find(args[0]); err != nil {
		return err
	}
	if err := all.Write(); err != nil {
		return err
	}
	return cmdutil.ShowDone(c, resultOf(c, args[0], "current"), "Commands now use the context %s.", args[0])
}

func contextDelete(c *cli.Context) error {
	all, err := cmdutil.ReadContexts()
	if err != nil {
		return err
	}
	return deleteEach(c, "Deleted the context %s.", func(r *changeResult) error {
		if _, err := all.Find(r.Name); err != nil {
			return err
		}
		all.Remove(r.Name)
		return all.Write()
	})
}
