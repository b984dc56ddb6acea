package cli

import (
	"context"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// streamsAtOnce is how many image streams are checked concurrently.
const streamsAtOnce = 8

// A tag follows its stream a moment after its image has arrived: within 5 seconds in a very large registry. So a stream
// with an outdated tag is checked again, after pauses that double from the first to the last.
const recheckFirst, recheckLast = 50 * time.Millisecond, 3200 * time.Millisecond

func kubeCheckCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "verify that every image of every image stream can be pulled", ArgsUsage: "[NAMESPACE...]",
		Description: "The command checks each tag and each item of its history, with all platforms and layers. It asks\n" +
			"upstream registries for the parts that are not here, and downloads no layer. The exit code is 3 if a\n" +
			"reference is missing, locked or outdated, or could not be checked. During a migration, imports and\n" +
			"history that also fail in the integrated registry are only listed.",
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
	sum := api.StreamCheck{Findings: []api.StreamFinding{}}
	var undecided []meta.RepoName
	for _, namespace := range namespaces {
		quick, err := quickCheck(c.Context, client, namespace)
		if err != nil {
			return err
		}
		sum.Streams += quick.Streams
		sum.References += quick.References
		undecided = append(undecided, quick.Undecided...)
	}
	for _, r := range checkStreams(c.Context, client, undecided) {
		sum.Streams += r.Streams
		sum.References += r.References
		sum.Findings = append(sum.Findings, r.Findings...)
	}
	if err := c.Err(); err != nil {
		return err
	}

	if err := cmdutil.Show(c, sum, func(w io.Writer) { printStreamCheck(w, sum) }); err != nil {
		return err
	}
	if problems, _ := splitFindings(sum.Findings); len(problems) > 0 {
		return cmdutil.ErrFound
	}
	return nil
}

func splitFindings(all []api.StreamFinding) (problems, preexisting []api.StreamFinding) {
	for _, f := range all {
		if f.Preexisting {
			preexisting = append(preexisting, f)
		} else {
			problems = append(problems, f)
		}
	}
	return problems, preexisting
}

func printStreamCheck(w io.Writer, sum api.StreamCheck) {
	problems, preexisting := splitFindings(sum.Findings)
	result := "all can be pulled."

	if len(preexisting) > 0 {
		result = "none blocks the migration, but " + strconv.Itoa(len(preexisting)) + " cannot be pulled in full."
		cmdutil.Row(w, "The integrated registry lacks the same parts of these images. They need no action:")
		streamFindingRows(w, preexisting)
		cmdutil.Row(w)
	}

	if len(problems) > 0 {
		result = cmdutil.Count(len(problems), "problem") + "."
		if len(preexisting) > 0 {
			cmdutil.Row(w, "These block the migration:")
		}
		streamFindingRows(w, problems)
		cmdutil.Row(w)
	}

	cmdutil.Row(w, "Checked "+cmdutil.Count(sum.References, "reference")+" of "+
		cmdutil.Count(sum.Streams, "image stream")+": "+result)
}

// quickCheck is [api.Client.QuickCheck]. If that fails, all streams are undecided.
func quickCheck(ctx context.Context, client *api.Client, namespace string) (api.QuickCheck, error) {
	quick, err := client.QuickCheck(ctx, namespace)
	if err == nil {
		return quick, nil
	}
	streams, err := client.StreamImages(ctx, namespace)
	for _, s := range streams {
		quick.Undecided = append(quick.Undecided, s.Repository)
	}
	return quick, err
}

// checkStreams returns the result for each stream.
func checkStreams(ctx context.Context, client *api.Client, streams []meta.RepoName) []api.StreamCheck {
	results := make([]api.StreamCheck, len(streams))
	for pause := recheckFirst; ; pause *= 2 {
		var calls errgroup.Group
		calls.SetLimit(streamsAtOnce)
		for i, repo := range streams {
			if pause == recheckFirst || hasOutdatedTag(results[i]) {
				calls.Go(func() error {
					results[i] = checkStream(ctx, client, repo)
					return nil
				})
			}
		}
		_ = calls.Wait() // the errors are in the results
		if pause > recheckLast || !slices.ContainsFunc(results, hasOutdatedTag) || !wait.For(ctx, pause) {
			return results
		}
	}
}

// checkStream checks one stream. A stream that cannot be checked is a finding (I15).
func checkStream(ctx context.Context, client *api.Client, repo meta.RepoName) api.StreamCheck {
	result, err := client.CheckStream(ctx, repo)
	if err != nil {
		result.Findings = []api.StreamFinding{{Repository: repo, State: "Unknown", Problem: err.Error()}}
	}
	return result
}

func hasOutdatedTag(c api.StreamCheck) bool {
	return slices.ContainsFunc(c.Findings, func(f api.StreamFinding) bool { return f.State == "Outdated" })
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
