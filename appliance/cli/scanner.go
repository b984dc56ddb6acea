package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

func scannerCommand() *cli.Command {
	n := kindCommand{"scanner", "the scanner", "the scanner"}
	return &cli.Command{
		Name: "scanner", Usage: "set up vulnerability scans",
		Subcommands: n.verbs(createScannerCommand(), single(n.show()), single(n.edit()), single(n.delete())),
	}
}

func createScannerCommand() *cli.Command {
	return &cli.Command{
		Name: "create", Usage: "turn on vulnerability scans",
		Description: "Scans need Trivy's database, which is an ordinary tag in this registry:\n" +
			"   skerry import ghcr.io/aquasecurity/trivy-db:2 aquasecurity/trivy-db\n" +
			"   skerry scanner create --database aquasecurity/trivy-db:2 --delete-old-databases\n" +
			"skerry scan shows the results. For the allowlist, see skerry explain scanner.spec.ignore.\n" +
			"To deny pulls of new vulnerable images, see skerry manual gate.",
		Flags: createFlags(
			&cli.StringFlag{Name: "database", Usage: "use the database in `REPOSITORY:TAG`"},
			&cli.StringFlag{Name: "node", Usage: "scan on `NODE` (default: the node that gets this command)"},
			&cli.StringSliceFlag{Name: "repositories", Usage: "scan only repositories that match `PATTERN` (repeatable)"},
			&cli.StringFlag{Name: "stale-after", Usage: "treat a database as stale after `TIME` (default: 7d)"},
			&cli.BoolFlag{Name: "delete-old-databases", Usage: "delete the earlier databases of the tag after each update"},
		), Action: createScanner,
	}
}

func createScanner(c *cli.Context) error {
	if err := createNamed(c, "scanner", resource.SingleName, scannerFields); err != nil {
		return err
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	s, err := client.FullStatus(c.Context)
	if err != nil {
		return fmt.Errorf("the scanner was accepted, but its state is unknown: %w", err)
	}
	_, _ = fmt.Fprintf(c.App.ErrWriter, "The first scan reads each layer once, at most %s. "+
		"skerry scan shows the progress.\n", human.Size(s.Contents.BlobBytes))
	if s.Scans != nil && !c.Bool("dry-run") {
		warnOfScans(c, s.Scans.Problems)
	}
	return nil
}

func scannerFields(c *cli.Context, _ string) (map[string]any, error) {
	if c.String("database") == "" {
		return nil, cmdutil.Usagef("give the tag of the database, for example --database aquasecurity/trivy-db:2")
	}
	database, err := nameInObject(c, c.String("database"))
	if err != nil {
		return nil, err
	}

	spec := map[string]any{
		"database": database, "node": c.String("node"),
		"repositories": c.StringSlice("repositories"),
	}
	if c.Bool("delete-old-databases") {
		spec["deleteOldDatabases"] = true
	}
	if c.IsSet("stale-after") {
		age, err := cmdutil.AgeFlag(c, "stale-after")
		if err != nil {
			return nil, err
		}
		spec["staleAfter"] = age.String()
	}
	return map[string]any{"spec": spec}, keepGate(c, spec)
}

// keepGate adds the gate of a Scanner that is being replaced to spec, with its exceptions. No flag can state them, and
// without the gate all failed images would be served.
func keepGate(c *cli.Context, spec map[string]any) error {
	if !c.Bool("replace") {
		return nil
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	kind, _ := resource.KindOf(resource.ScannerKind) // the kind exists
	doc, err := client.Object(c.Context, kind, resource.SingleName)
	if cmdutil.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	old, err := resource.ReadScanner(doc)
	if err != nil || old.Gate == nil {
		return err
	}
	spec["gate"], spec["ignore"] = old.Gate, old.Ignore
	cmdutil.PrintNotes(c, []string{"the gate and the allowlist are kept; to change them, run skerry scanner edit"})
	return nil
}

func warnOfScans(c *cli.Context, problems []api.ScanProblem) {
	for _, p := range problems {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "warning:", plain.Line(p.Message))
		if p.Detail != "" {
			_, _ = fmt.Fprintln(c.App.ErrWriter, " ", plain.Line(p.Detail))
		}
	}
}

// scansRow writes the rows of skerry status.
func scansRow(w io.Writer, s *api.ScansStatus) {
	switch {
	case s == nil:
	case s.Error != "":
		cmdutil.Row(w, "Scans", "on "+s.Node+": unknown")
	default:
		cmdutil.Row(w, "Scans", fmt.Sprintf("on %s; covered: %s; database: %s", s.Node, s.Images, s.Age(time.Now())))
	}
	if s != nil && s.Gate != nil {
		cmdutil.Row(w, "Gate", s.Gate.String())
	}
}
