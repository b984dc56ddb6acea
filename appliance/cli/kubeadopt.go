package cli

import (
	"cmp"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// formerShown is how many former projects the table of skerry kube status lists.
const formerShown = 20

func kubeAdoptCommand() *cli.Command {
	return &cli.Command{
		Name: "adopt", Usage: "give a project the repositories of an earlier project of its name", ArgsUsage: "[NAMESPACE]",
		Description: "Run the command after a project was restored or created again for the same team. Its members can\n" +
			"then pull all these images. The exit code is 3 if a project did not get all repositories.",
		Flags: cmdutil.ConnectFlags(
			&cli.BoolFlag{Name: "all", Usage: "adopt for every project, for example in a new cluster"},
			&cli.StringFlag{Name: "from", Usage: "choose the earlier project by its `UID`, if the name has had several"},
			&cli.BoolFlag{
				Name:  "empty",
				Usage: "retire the locked repositories instead, so that the project starts empty",
			},
			&cli.BoolFlag{Name: "dry-run", Usage: "only list the projects"},
			cmdutil.OutputFlag(),
		),
		Action: kubeAdopt,
	}
}

func kubeAdopt(c *cli.Context) error {
	q := api.AdoptRequest{
		Namespace: c.Args().First(), All: c.Bool("all"), From: c.String("from"), Empty: c.Bool("empty"),
		DryRun: c.Bool("dry-run"),
	}
	if c.NArg() > 1 || q.All == (q.Namespace != "") {
		return cmdutil.Usagef("give either one namespace or --all")
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	all, err := client.Adopt(c.Context, q)
	if err != nil {
		return err
	}
	err = cmdutil.Show(c, all, func(w io.Writer) { adoptionRows(w, q, all) })
	if err == nil && slices.ContainsFunc(all, func(a api.Adoption) bool { return a.Error != "" }) {
		return cmdutil.ErrFound
	}
	return err
}

func adoptionRows(w io.Writer, q api.AdoptRequest, all []api.Adoption) {
	done := "adopted"
	if q.Empty {
		done = "retired"
	}
	if len(all) == 0 {
		cmdutil.Row(w, "No repository needs to be "+done+".")
		return
	}
	if q.DryRun {
		done = "would be " + done
	}
	cmdutil.Row(w, "PROJECT", "FORMER UID", "REPOSITORIES", "RESULT")
	for _, a := range all {
		repositories := a.Locked
		if !q.Empty {
			repositories += a.Retired
		}
		cmdutil.Row(w, a.Namespace, a.UID, repositories, cmp.Or(a.Error, done))
	}
	if !q.Empty && !q.DryRun {
		cmdutil.Row(w)
		cmdutil.Row(w, "Tags that were deleted with a project stay deleted; see skerry deleted and skerry undelete.")
	}
}

// formerRows lists former projects. Those that block a present project come first.
func formerRows(w io.Writer, all []api.FormerProject) {
	if len(all) == 0 {
		return
	}
	blocks := func(p api.FormerProject) bool { return p.Blocks }
	harmless := slices.DeleteFunc(slices.Clone(all), blocks)
	all = append(slices.DeleteFunc(slices.Clone(all), func(p api.FormerProject) bool { return !blocks(p) }), harmless...)
	cmdutil.Row(w)
	cmdutil.Row(w, "FORMER PROJECT", "UID", "LOCKED", "RETIRED", "TO DO")
	for _, p := range all[:min(len(all), formerShown)] {
		advice := "nothing"
		if p.Blocks {
			advice = "skerry kube adopt " + p.Namespace + ", with --empty if the project has another team now"
		}
		cmdutil.Row(w, p.Namespace, p.UID, p.Locked, p.Retired, advice)
	}
	if len(all) > formerShown {
		cmdutil.Row(w, "and "+cmdutil.Count(len(all)-formerShown, "further project")+"; --output json lists all")
	}
}
