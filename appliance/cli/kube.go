package cli

import (
	"cmp"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
)

func kubeCommand() *cli.Command {
	return &cli.Command{
		Name:  "kube",
		Usage: "check and repair the sync with OpenShift image streams",
		Subcommands: []*cli.Command{
			{
				Name: "status", Usage: "list the differences between repositories and image streams", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: kubeStatus,
			},
			{
				Name: "retry", Usage: "send rejected changes again, and restore tags that image streams lack", ArgsUsage: " ",
				Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag()), Action: kubeRetry,
			},
			kubeCheckCommand(), kubeAdoptCommand(),
		},
	}
}

func kubeStatus(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	s, err := client.Streams(c.Context)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, s, func(w io.Writer) {
		kubernetesRows(w, &s.Kubernetes)
		cmdutil.Row(w, "Image streams", streamsState(s))
		if s.NamelessCount > 0 {
			cmdutil.Row(w, "", cmdutil.Count(s.NamelessCount, "repository")+" without a stream, because of the name: "+
				firstOf(s))
		}
		if s.Tags != nil {
			cmdutil.Row(w, "Tags", tagsState(s.Tags))
		}
		owners := cmp.Or(s.Owners, new(api.Owners))
		for _, warning := range owners.Warnings {
			cmdutil.Row(w, "Projects", warning)
		}
		cmdutil.Row(w)
		cmdutil.Row(w, "API", "SERVED", "SO")
		for _, a := range s.APIs {
			cmdutil.Row(w, a.Group, yes(a.Served), a.Use)
		}
		rejectedRows(w, s.Rejected)
		if s.Tags != nil && len(s.Tags.First) > 0 {
			cmdutil.Row(w)
			streamFindingRows(w, s.Tags.First)
		}
		unlistedRows(w, s.Tags)
		formerRows(w, owners.Former)
	})
}

func rejectedRows(w io.Writer, all []api.RejectedChange) {
	if len(all) == 0 {
		return
	}
	cmdutil.Row(w)
	cmdutil.Row(w, "REFUSED", "CHANGE", "WHEN", "WHY")
	for _, a := range all {
		name := string(a.Repository)
		if a.Tag != "" {
			name += ":" + string(a.Tag)
		}
		cmdutil.Row(w, name, a.Change, human.Time(a.Time), a.Problem)
	}
}

func unlistedRows(w io.Writer, t *api.StreamTags) {
	if t == nil || t.UnlistedCount == 0 {
		return
	}
	cmdutil.Row(w)
	cmdutil.Row(w, "ONLY IN THE REGISTRY")
	for _, name := range t.Unlisted {
		cmdutil.Row(w, name)
	}
	if rest := t.UnlistedCount - len(t.Unlisted); rest > 0 {
		cmdutil.Row(w, human.More(rest))
	}
	cmdutil.Row(w)
	cmdutil.Row(w, "These tags can still be pulled. To delete one, run: skerry rm REPOSITORY:TAG")
	cmdutil.Row(w, "To add all of them to their image streams, run: skerry kube retry")
}

func tagsState(t *api.StreamTags) string {
	switch {
	case t.Error != "":
		return "unknown: " + t.Error
	case t.Behind > 0:
		return cmdutil.Count(t.Behind, "tag") + " without the image that the stream names; run skerry kube check"
	case t.UnlistedCount > 0:
		return cmdutil.Count(t.UnlistedCount, "tag") + " only in the registry"
	}
	return "follow their image streams"
}

func streamsState(s api.Streams) string {
	switch {
	case s.Error != "":
		return "get no changes: " + s.Error + "; if a permission is missing, apply access.yaml again; " +
			cmdutil.Count(s.Waiting, "change") + " to send"
	case !s.Kept:
		return "none: the cluster has no API image.openshift.io, or has not responded yet"
	case s.Waiting == 0 && s.Tags != nil && (s.Tags.Behind+s.Tags.UnlistedCount > 0 || s.Tags.Error != ""):
		return "no change to send"
	case s.Waiting == 0:
		return "have every change"
	case s.Oldest == nil:
		return "lack " + cmdutil.Count(s.Waiting, "change") + " that the cluster rejects"
	}
	return cmdutil.Count(s.Waiting, "change") + " to send, the first since " + human.Time(*s.Oldest)
}

func firstOf(s api.Streams) string {
	names := make([]string, len(s.Nameless))
	for i, n := range s.Nameless {
		names[i] = string(n)
	}
	if s.NamelessCount > len(names) {
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}

func kubeRetry(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	n, err := client.RetryStreams(c.Context)
	if err != nil {
		return err
	}
	return cmdutil.ShowDone(c, map[string]any{"changes": n}, "%s to send again", cmdutil.Count(n, "change"))
}
