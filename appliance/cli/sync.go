package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/declare"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// fileFlags returns the flags that name files with objects.
func fileFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{
			Name: "filename", Aliases: []string{"f"},
			Usage: "read objects from `FILE`, or from a directory of .yaml, .yml and .json files (repeatable)",
		},
		&cli.BoolFlag{
			Name: "recursive", Aliases: []string{"R"}, Usage: "also read subdirectories, except names that begin with a dot",
		},
	}
}

// setFlags returns the flags that apply and diff share.
func setFlags() []cli.Flag {
	return append(fileFlags(),
		&cli.StringFlag{Name: "set", Usage: "sync the objects as the set `NAME`, and keep emergency changes"},
		&cli.BoolFlag{Name: "prune", Usage: "delete the members of the set that the files no longer have"},
		pruneKindFlag(),
		&cli.BoolFlag{Name: "reset", Usage: "end emergency changes to these objects, and restore revoked secrets"},
		&cli.BoolFlag{Name: "adopt", Usage: "move objects from other sets into this set, and keep their emergency changes"},
	)
}

func pruneKindFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: "prune-kind", Usage: "also allow the deletion of objects of this `KIND`, such as tagrule (repeatable)",
	}
}

// syncRequest returns the request for the flags, without its documents.
func syncRequest(c *cli.Context) (api.SyncRequest, error) {
	q := api.SyncRequest{
		Set: c.String("set"), Prune: c.Bool("prune"), PruneKinds: c.StringSlice("prune-kind"), Reset: c.Bool("reset"),
		Delete: c.Command.Name == "delete", DryRun: c.Bool("dry-run") || c.Command.Name == "diff",
		Adopt: c.Bool("adopt"),
	}
	if c.IsSet("set") && q.Set == "" { // an empty variable must not cancel emergency changes
		return q, cmdutil.Usagef("--set needs a name")
	}
	if err := declare.CheckRequest(q); err != nil {
		return q, cmdutil.Usage(err)
	}
	if len(objectFiles(c)) == 0 {
		return q, cmdutil.Usagef("specify the file with the objects, for example skerry %s -f config.yaml", c.Command.Name)
	}
	return q, nil
}

// readFiles returns the objects for the registry in the files of the command. skipped is [cmdutil.ErrFound] if the
// files have a login provider that the registry cannot use. It adds the empty directories to a request that prunes.
func readFiles(c *cli.Context, q *api.SyncRequest) (docs []resource.Part, skipped, err error) {
	files, reader := objectFiles(c), objectReader(c)
	if docs, err = reader.Read(files...); err != nil {
		return nil, nil, err
	}
	if q.Prune {
		q.EmptyDirectories = reader.Empty
	}
	for _, dir := range reader.Skipped {
		if c.Bool("prune") {
			return nil, nil, fmt.Errorf("nothing was changed: --prune would delete the objects of %s; add -R", dir)
		}
		_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: skipped the directory %s; -R reads it\n", dir)
	}
	docs, skipped = withoutOtherLogins(c, docs)
	switch {
	case skipped != nil && c.Bool("prune"):
		return nil, nil, errors.New("nothing was changed: --prune needs all objects; remove the skipped ones from the files")
	case skipped != nil && len(docs) == 0:
		return nil, nil, skipped
	}
	if docs = ownObjects(c, docs, files); len(docs) == 0 {
		return nil, nil, errors.New("nothing was applied: no object is for the registry")
	}
	return docs, skipped, nil
}

func objectReader(c *cli.Context) *declare.Reader {
	return &declare.Reader{
		Recursive: c.Bool("recursive"),
		ReadFile:  func(name string) ([]byte, error) { return cmdutil.ReadFile(c, name) },
	}
}

// sendSync sends all objects in one request. It never falls back to single requests, which keep no emergency change.
func sendSync(c *cli.Context, q api.SyncRequest, docs []resource.Part) (_ []api.Applied, err error) {
	if q.Documents, err = declare.Documents(docs); err != nil {
		return nil, err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return nil, err
	}
	all, err := client.Sync(c.Context, q)
	if api.HasCause(err, problem.CauseAdminsOnly) {
		err = withTeamCommands(err, docs)
	}
	return all, err
}

// withTeamCommands adds to the refusal of a sync what a namespace's administrator can use for the rules among docs.
func withTeamCommands(err error, docs []resource.Part) error {
	kinds := map[string]bool{}
	for _, doc := range docs {
		about, _ := resource.Identify(doc.Text) // an invalid object gets no advice
		kinds[about.Kind] = true
	}
	if kinds[resource.RetentionKind] {
		err = fmt.Errorf("%w\nFor a file with only retention policies, a namespace's administrator can run "+
			"skerry apply -f FILE; --dry-run shows the differences, and skerry retention delete removes a policy", err)
	}
	if kinds[resource.TagRuleKind] {
		err = fmt.Errorf("%w\nInstead of a TagRule, a namespace's administrator can use skerry tag protect, "+
			"skerry tag unprotect and skerry tag rules", err)
	}
	return err
}

// syncAndShow sends the objects, and prints the results.
func syncAndShow(c *cli.Context, q api.SyncRequest, docs []resource.Part) error {
	all, err := sendSync(c, q, docs)
	if err = errors.Join(showApplied(c, all), err); err == nil && slices.ContainsFunc(all, api.Applied.Incomplete) {
		return cmdutil.ErrFound
	}
	return err
}

// deleteFiles is skerry delete -f.
func deleteFiles(c *cli.Context) error {
	q, err := syncRequest(c)
	if err != nil {
		return err
	}
	docs, skipped, err := readFiles(c, &q)
	if err != nil {
		return err
	}
	return cmp.Or(syncAndShow(c, q, docs), skipped)
}

// withFiles lets the command delete take files, too.
func withFiles(command *cli.Command) *cli.Command {
	byName := command.Action
	command.ArgsUsage += " | -f FILE"
	command.Description += "\nWith -f, the guards of skerry apply --prune apply. If an object is kept, the exit code is 3."
	command.Flags = cmdutil.ConnectFlags(append(fileFlags(), pruneKindFlag(), cmdutil.OutputFlag(),
		&cli.BoolFlag{Name: "dry-run", Usage: "with -f: show what would be deleted, but change nothing"})...)
	command.Action = func(c *cli.Context) error {
		if c.IsSet("filename") {
			return deleteFiles(c)
		}
		for _, flag := range []string{"recursive", "prune-kind", "dry-run"} {
			if c.IsSet(flag) {
				return cmdutil.Usagef("--%s needs -f FILE", flag)
			}
		}
		return byName(c)
	}
	return command
}

// errDrift is returned by a diff that has printed differences.
var errDrift = errors.New("the registry differs from the files")

func diffCommand() *cli.Command {
	return &cli.Command{
		Name:      "diff",
		Usage:     "show how the registry differs from files",
		ArgsUsage: "[FILE...]",
		Description: "This is the dry run of skerry apply with the same flags. It lists only the objects that differ.\n" +
			"The exit code is 0 without a difference, 1 with one, 2 for bad usage, and 3 if the command\n" +
			"cannot compare, for example because a file is invalid.",
		Flags:  cmdutil.ConnectFlags(append(setFlags(), cmdutil.OutputFlag())...),
		Action: diff,
	}
}

func diff(c *cli.Context) error {
	q, err := syncRequest(c)
	if err != nil {
		return err
	}
	docs, skipped, err := readFiles(c, &q)
	if err != nil {
		return err
	}
	all, failed := sendSync(c, q, docs) // with a revoked hash, the other objects still have results
	if failed != nil && len(all) == 0 {
		return failed
	}
	printNotes(c.App.ErrWriter, all)
	all = slices.DeleteFunc(all, func(a api.Applied) bool { return !a.Drifted() })
	for i := range all {
		all[i].Document = nil // it has the stored secrets as hidden values, and tells nothing new
	}
	if err := cmdutil.Show(c, all, func(w io.Writer) { appliedRows(w, all) }); err != nil || len(all) == 0 {
		return cmp.Or(err, failed, skipped)
	}
	return cmp.Or(failed, errDrift)
}

// printNotes prints the findings of a diff that are not drift.
func printNotes(w io.Writer, all []api.Applied) {
	for _, a := range all {
		var notes []string
		if !a.Drifted() {
			notes = slices.Clone(a.Warnings)
		}
		for _, role := range a.UndeclaredRoles {
			notes = append(notes, "no file grants its role "+role+"; a sync keeps it, and skerry role revoke removes it")
		}
		for _, note := range notes {
			_, _ = fmt.Fprintln(w, "note:", plain.Line(a.Object+": "+note))
		}
	}
}

func exportCommand() *cli.Command {
	return &cli.Command{
		Name:  "export",
		Usage: "print all objects, users, tokens, roles and tag rules",
		Description: "skerry apply reads the output, also on another registry. The output has no images, no personal\n" +
			"tokens, no LDAP accounts, and no objects that a Kubernetes cluster owns.",
		Flags: cmdutil.ConnectFlags(
			&cli.BoolFlag{Name: "show-secrets", Usage: "include secret values and hashes; the registry logs this"},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "yaml", Usage: "use this `FORMAT`: yaml or json"},
		),
		Action: export,
	}
}

func export(c *cli.Context) error {
	format := c.String("output")
	if format != "yaml" && format != "json" {
		return cmdutil.Usagef("--output %q: expected yaml or json", format)
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	e, err := client.Export(c.Context, api.ExportRequest{ShowSecrets: c.Bool("show-secrets")})
	if err != nil {
		return err
	}
	for _, sentence := range e.Omitted {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "warning: not exported:", sentence)
	}
	if format == "json" {
		return cmdutil.Show(c, map[string]any{"apiVersion": "v1", "kind": "List", "items": e.Items}, nil)
	}
	return printDocuments(c.App.Writer, e.Items...)
}

// printDocuments prints JSON documents as a YAML stream. Each begins with a marker, so that outputs can be joined.
func printDocuments(w io.Writer, docs ...json.RawMessage) error {
	for _, doc := range docs {
		text, err := resource.YAML(doc)
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "---\n%s", text); err != nil {
			return err
		}
	}
	return nil
}
