package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

func applyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "create or change configuration objects",
		ArgsUsage: "[FILE...]",
		Description: "Reads configuration objects in YAML or JSON, with the fields that OpenShift uses. A file may\n" +
			"have several objects. If one object has an error, nothing is changed. A field that is left\n" +
			"out gets its default value. FILE - means standard input. To change an object:\n" +
			"   skerry get config.imageregistry -o yaml > config.yaml; edit config.yaml; skerry apply -f config.yaml",
		Flags: cmdutil.ConnectFlags(
			&cli.StringSliceFlag{
				Name: "filename", Aliases: []string{"f"},
				Usage: "read objects from `FILE`, or from a directory of .yaml, .yml and .json files (repeatable)",
			},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would change, but change nothing"},
			cmdutil.OutputFlag(),
		),
		Action: apply,
	}
}

func apply(c *cli.Context) error {
	files := objectFiles(c)
	if len(files) == 0 {
		return cmdutil.Usagef("specify the file with the objects, for example skerry apply -f config.yaml")
	}
	var docs []resource.Part
	for _, name := range files {
		more, err := readObjects(c, name)
		if err != nil {
			return err
		}
		docs = append(docs, more...)
	}
	docs, skipped := withoutOtherLogins(c, docs)
	if len(docs) == 0 && skipped != nil {
		return skipped
	}
	if docs = ownObjects(c, docs, files); len(docs) == 0 {
		return errors.New("nothing was applied: no object is for the registry")
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	would, err := applyAll(c, client, docs, true)
	if err != nil || c.Bool("dry-run") {
		return cmp.Or(errors.Join(showApplied(c, would), err), skipped)
	}
	did, err := applyAll(c, client, referredFirst(docs, would), false)
	return cmp.Or(errors.Join(showApplied(c, did), err), skipped)
}

// ownObjects returns the objects for the registry. It names the objects for an OpenShift cluster on standard error.
func ownObjects(c *cli.Context, docs []resource.Part, files []string) (own []resource.Part) {
	w := tabwriter.NewWriter(c.App.ErrWriter, 0, 4, 3, ' ', 0)
	for _, doc := range docs {
		if name, is := doc.ForCluster(); is {
			cmdutil.Row(w, "Skipped", name, doc.Place)
		} else {
			own = append(own, doc)
		}
	}
	_ = w.Flush() // a note must not stop the command
	if len(own) < len(docs) {
		command := []string{"oc", "apply"}
		for _, name := range files {
			command = append(command, "-f", name)
		}
		_, _ = fmt.Fprintf(c.App.ErrWriter, "The skipped objects belong in the OpenShift cluster, which also needs the "+
			"mirror sets:\n  %s\n", plain.Command(command...))
	}
	return own
}

// applyAll applies the documents in order, and stops at the first error. A dry run continues after an error, so that
// the user sees all mistakes at once.
func applyAll(
	c *cli.Context, client *api.Client, docs []resource.Part, dryRun bool,
) (all []api.Applied, err error) {
	for _, doc := range docs {
		a, failed := applyOne(c, client, doc.Text, dryRun)
		if failed == nil {
			all = append(all, a)
			continue
		}
		if len(docs) > 1 && dryRun {
			failed = fmt.Errorf("%s: %w", doc.Place, failed)
		}
		err = errors.Join(err, failed)
		if !dryRun {
			return all, err
		}
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was applied:\n%w", err)
	}
	return all, nil
}

// objectBytesMax is the size of the largest object that the registry accepts.
const objectBytesMax = 1 << 20

func applyOne(c *cli.Context, client *api.Client, text []byte, dryRun bool) (api.Applied, error) {
	if len(text) > objectBytesMax { // the registry would close the connection while the text is still being sent
		return api.Applied{}, plain.Limitf("the object has %d bytes, and the limit is %s", len(text),
			plain.Bytes(objectBytesMax))
	}
	return client.ApplyObject(c.Context, api.ApplyRequest{Document: string(text), DryRun: dryRun})
}

// referredFirst moves the documents of single-object kinds, such as Config, to the end, because they may refer to the
// other objects. are[i] must be the result of the dry run of docs[i].
func referredFirst(docs []resource.Part, are []api.Applied) []resource.Part {
	var first, then []resource.Part
	for i, doc := range docs {
		kind, _, _ := strings.Cut(are[i].Object, "/")
		if k, err := resource.FindKind(kind); err == nil && k.Single() {
			then = append(then, doc)
			continue
		}
		first = append(first, doc)
	}
	return append(first, then...)
}

// objectFiles returns the files of --filename and the arguments. Arguments count because a shell expands -f *.yaml to
// one flag value and several arguments.
func objectFiles(c *cli.Context) []string {
	names := c.StringSlice("filename")
	whole := strings.Join(names, ",")
	if len(names) > 1 {
		if _, err := os.Stat(whole); err == nil { // the flag has split one name at its commas
			names = []string{whole}
		}
	}
	return append(names, c.Args().Slice()...)
}

// readObjects reads the objects in a file, or in the files of a directory.
func readObjects(c *cli.Context, name string) (docs []resource.Part, err error) {
	if entries, err := os.ReadDir(name); err == nil { // name is a directory
		for _, e := range entries {
			if e.IsDir() || !hasObjects(e.Name()) {
				continue
			}
			more, err := readObjects(c, filepath.Join(name, e.Name()))
			if err != nil {
				return nil, err
			}
			docs = append(docs, more...)
		}
		if len(docs) == 0 {
			err = fmt.Errorf("%s: the directory has no .yaml, .yml or .json file", name)
		}
		return docs, err
	}
	file, err := cmdutil.ReadFile(c, name)
	if err != nil {
		return nil, err
	}
	docs, err = resource.ObjectsToApply(file)
	if err == nil && len(docs) == 0 {
		err = errors.New("no objects found")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for i := range docs {
		docs[i].Place = name + ", " + docs[i].Place
	}
	return docs, nil
}

func showApplied(c *cli.Context, all []api.Applied) error {
	if len(all) == 0 {
		return nil
	}
	return cmdutil.Show(c, all, func(w io.Writer) {
		for _, a := range all {
			text := a.Object + " " + a.Result
			if a.DryRun {
				text += " (dry run)"
			}
			cmdutil.Row(w, text)
			for _, change := range a.Changes {
				if a.DryRun || a.Result == "configured" {
					cmdutil.Row(w, "  "+change.Path+": "+cmp.Or(change.From, "-")+" → "+cmp.Or(change.To, "-"))
				}
			}
			for _, warning := range a.Warnings {
				cmdutil.Row(w, "  note: "+warning)
			}
		}
	})
}
