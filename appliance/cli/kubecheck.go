package cli

import (
	"context"
	"io"
	"slices"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// streamsAtOnce is how many image streams are checked concurrently.
const streamsAtOnce = 8

func kubeCheckCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "verify that every image of every image stream can be pulled", ArgsUsage: "[NAMESPACE...]",
		Description: "The command checks each tag and each item of its history, with all platforms and layers. It asks\n" +
			"upstream registries for the parts that are not here, and downloads no layer. The exit code is 3 if a\n" +
			"reference is missing, locked or outdated, or could not be checked.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: kubeCheck,
	}
}

func kubeCheck(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	namespaces := slices.Compact(slices.Sorted(slices.Values(c.Args().Slice())))
	if len(namespaces) == 0 {
		namespaces = []string{""}
	}
	var streams []api.StreamImages
	for _, namespace := range namespaces {
		more, err := client.StreamImages(c.Context, namespace)
		if err != nil {
			return err
		}
		streams = append(streams, more...)
	}
	sum := checkStreams(c.Context, client, streams)
	if err := c.Err(); err != nil {
		return err
	}
	err = cmdutil.Show(c, sum, func(w io.Writer) {
		result := "all can be pulled."
		if len(sum.Findings) > 0 {
			result = cmdutil.Count(len(sum.Findings), "problem") + "."
			streamFindingRows(w, sum.Findings)
			cmdutil.Row(w)
		}
		cmdutil.Row(w, "Checked "+cmdutil.Count(sum.References, "reference")+" of "+
			cmdutil.Count(sum.Streams, "image stream")+": "+result)
	})
	if err == nil && len(sum.Findings) > 0 {
		return cmdutil.ErrFound
	}
	return err
}

// checkStreams checks each stream, and adds up the results. A stream that cannot be checked is a finding (I15).
func checkStreams(ctx context.Context, client *api.Client, streams []api.StreamImages) api.StreamCheck {
	results := make([]api.StreamCheck, len(streams))
	var calls errgroup.Group
	calls.SetLimit(streamsAtOnce)
	for i, s := range streams {
		calls.Go(func() (err error) {
			if results[i], err = client.CheckStream(ctx, s.Repository); err != nil {
				results[i].Findings = []api.StreamFinding{{Repository: s.Repository, State: "Unknown", Problem: err.Error()}}
			}
			return nil
		})
	}
	_ = calls.Wait() // the errors are in the results
	sum := api.StreamCheck{Findings: []api.StreamFinding{}}
	for _, r := range results {
		sum.Streams += r.Streams
		sum.References += r.References
		sum.Findings = append(sum.Findings, r.Findings...)
	}
	return sum
}

func streamFindingRows(w io.Writer, all []api.StreamFinding) {
	cmdutil.Row(w, "REFERENCE", "IMAGE", "STATE", "WHY")
	for _, f := range all {
		name := string(f.Repository)
		if f.Tag != "" {
			name += ":" + string(f.Tag)
		}
		if f.History {
			name += " (history)"
		}
		cmdutil.Row(w, name, f.Digest, f.State, f.Problem)
	}
}
