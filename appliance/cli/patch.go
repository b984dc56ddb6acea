package cli

import (
	"errors"
	"net/http"

	"github.com/urfave/cli/v2"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/patch"
	"skerry.dev/skerry/kube/resource"
)

const (
	// patchTries limits the attempts to patch an object that another client changes at the same time.
	patchTries = 5
	// patchBytesMax limits the size of a patch. Kubernetes has the same limit.
	patchBytesMax = 3 << 20
)

func patchCommand() *cli.Command {
	return &cli.Command{
		Name:      "patch",
		Usage:     "change fields of a configuration object",
		ArgsUsage: "KIND [NAME] | KIND/NAME",
		Description: "The patch has only the fields that change, in JSON or YAML. null resets a field to its default:\n" +
			"   skerry patch config.imageregistry -p '{\"spec\": {\"readOnly\": true}}'\n" +
			"   skerry patch upstream quay.io -p 'spec: {offline: null}'",
		Flags: cmdutil.ConnectFlags(
			&cli.StringFlag{Name: "patch", Aliases: []string{"p"}, Usage: "change the fields in `PATCH`"},
			&cli.StringFlag{Name: "patch-file", Usage: "read the patch from `FILE`; - means standard input"},
			&cli.StringFlag{
				Name: "type", Value: "merge", Usage: "the `FORMAT` of the patch: merge (RFC 7386) or json (RFC 6902)",
			},
			dryRunFlag(), cmdutil.OutputFlag(),
		),
		BashComplete: completeObjects(),
		Action:       patchObject,
	}
}

func patchObject(c *cli.Context) error {
	o, err := oneObject(c)
	if err != nil {
		return err
	}
	change, err := readPatch(c)
	if err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	for tries := 1; ; tries++ {
		all, err := patchOnce(c, client, o, change)
		var f *api.Failure
		if errors.As(err, &f) && f.Code == http.StatusConflict && tries < patchTries {
			continue // the next attempt reads the changed object
		}
		return errors.Join(showApplied(c, all), err)
	}
}

func patchOnce(
	c *cli.Context, client *api.Client, o objectRef, change patch.Func,
) ([]api.Applied, error) {
	doc, err := client.Object(c.Context, o.kind, o.name)
	if err != nil {
		return nil, err
	}
	patched, err := change(doc)
	if err != nil {
		return nil, cmdutil.Usagef("the patch does not fit %s: %w", o.kind.Short, err)
	}
	return applyAll(c, client, []resource.Part{{Text: patched}}, c.Bool("dry-run"))
}

// readPatch returns the function that applies the patch of the command line.
func readPatch(c *cli.Context) (change patch.Func, err error) {
	text := []byte(c.String("patch"))
	if file := c.String("patch-file"); file != "" {
		if len(text) > 0 {
			return nil, cmdutil.Usagef("--patch and --patch-file: choose one")
		}
		if text, err = cmdutil.ReadFile(c, file); err != nil {
			return nil, err
		}
	}
	if len(text) == 0 {
		return nil, cmdutil.Usagef(`give the patch, for example -p '{"spec": {"readOnly": true}}'`)
	}
	read := patch.Merge
	switch format := c.String("type"); format {
	case "merge", "strategic":
	case "json":
		read = patch.JSON
	default:
		return nil, cmdutil.Usagef("--type %q: expected merge or json", format)
	}
	if len(text) > patchBytesMax {
		return nil, cmdutil.Usagef("the patch is over the limit of %s", plain.Bytes(patchBytesMax))
	}
	if err = plain.CheckTyped(text); err == nil {
		text, err = yaml.YAMLToJSONStrict(plain.JSONForYAML(text))
	}
	if err == nil {
		change, err = read(text)
	}
	if err != nil {
		return nil, cmdutil.Usagef("read patch: %w", err)
	}
	return change, resource.CheckAllowlistIDs(text) // a merge drops null, so the server cannot check that
}

// oneObject reads KIND NAME or KIND/NAME. If a kind has only one object, the name is optional.
func oneObject(c *cli.Context) (o objectRef, err error) {
	kinds, named, err := objectArgs(c)
	if err != nil {
		return o, err
	}
	switch {
	case len(named) == 1:
		return named[0], nil
	case len(named) == 0 && len(kinds) == 1 && kinds[0].Single():
		return objectRef{kinds[0], "cluster"}, nil
	}
	return o, cmdutil.Usagef("%s needs the name of one object", c.Command.FullName())
}
