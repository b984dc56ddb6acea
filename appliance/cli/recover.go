package cli

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/daemon"
	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

func clusterRecoverCommand() *cli.Command {
	return &cli.Command{
		Name: "recover", Usage: "continue with this node alone after quorum is lost", ArgsUsage: " ",
		Description: "Use this only if a majority of the nodes is lost permanently. Stop this node first. Without\n" +
			"--yes, the command changes nothing and shows what this node has. Run it on each remaining\n" +
			"node, and continue with the node whose log has the highest term. If terms are equal, take the\n" +
			"highest index. In Kubernetes, stop the nodes with the setting maintenance, which keeps the pods\n" +
			"running. For all steps, run " + cmdutil.PodBackupPage + ". They start with:\n" +
			"   kubectl -n skerry set env statefulset/skerry SKERRY_MAINTENANCE=true\n" +
			"   for n in 0 1 2; do kubectl -n skerry delete --ignore-not-found pod skerry-$n; done\n" +
			"   kubectl -n skerry exec skerry-0 -- skerry cluster recover",
		Flags: []cli.Flag{
			cmdutil.DataFlag(),
			&cli.BoolFlag{Name: "yes", Usage: "do the recovery; data that only other nodes had is lost"},
			&cli.BoolFlag{Name: "salvage", Usage: "if no node has intact metadata: keep what is left of it on this node"},
		},
		Action: clusterRecover,
	}
}

// errNotYet stops a recovery before it changes anything, if --yes is not set.
var errNotYet = errors.New("not asked for")

func clusterRecover(c *cli.Context) error {
	data, err := cmdutil.DataDir(c)
	if err != nil {
		return err
	}
	if err := settings.BecomeOwner(data); err != nil {
		return err
	}
	log := daemon.NewLogger(c.App.ErrWriter, "text", slog.LevelError)
	if c.Bool("salvage") {
		if needed, err := salvageCluster(c, data, log); needed {
			return err
		}
	}
	var others []string
	err = cluster.Recover(c.Context, data, log, func(r cluster.Remainder) error {
		for _, n := range r.Others {
			others = append(others, n.Name)
		}
		if err := explainRemainder(c.App.Writer, r); err != nil {
			return err
		}
		if !c.Bool("yes") {
			return errNotYet
		}
		return nil
	})
	return endRecovery(c, data, others, err)
}

// endRecovery prints the next steps after a recovery or its dry run, which has returned err.
func endRecovery(c *cli.Context, data string, others []string, err error) error {
	slices.Sort(others)
	again, next := afterRecovery(data, others)
	if c.Bool("salvage") {
		again += " --salvage"
	}
	switch {
	case errors.Is(err, errNotYet):
		_, err = fmt.Fprintf(c.App.Writer, "\nNothing was changed. To do it:\n\n  %s\n", again)
	case err == nil:
		_, err = fmt.Fprintf(c.App.Writer, "\nDone: this node is a registry of its own now. %s\n", next)
	}
	return cmdutil.AdviseInPod(err)
}

// afterRecovery returns the command that does the recovery, and the steps that follow it. others are the names of the
// nodes that are given up.
func afterRecovery(data string, others []string) (command, next string) {
	p, ok := cmdutil.OwnPod()
	if !ok {
		return "skerry cluster recover --data " + plain.Command(cmdutil.Absolute(data)) + " --yes",
			`Start it as before. On every other node, before it is started again:

  rm -r DATA
  skerry serve --data DATA --join ADDRESS --token TOKEN

with a token for each from this node: skerry cluster token create`
	}
	return p.Kubectl("exec", p.Name, "--", "skerry", "cluster", "recover", "--yes"),
		"Give the other pods new volumes, start this pod, and then the others:\n\n  " + strings.Join([]string{
			p.Empty(others...),
			cmdutil.SwitchMaintenance(p, "-"),
			p.Kubectl("wait", "--for=create", "pod/"+p.Name),
			p.Kubectl("wait", "--for=condition=Ready", "--timeout=10m", "pod/"+p.Name),
			p.Replace(others...),
		}, "\n  ")
}

// explainRemainder prints how much of the log this node has, and what a recovery would lose.
func explainRemainder(w io.Writer, r cluster.Remainder) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s has the log of the metadata up to term %d, index %d", r.Name, r.LastTerm, r.LastIndex)
	if !r.LastTime.IsZero() {
		fmt.Fprintf(&b, ", written %s", r.LastTime.UTC().Format(time.RFC3339))
	}
	b.WriteString(".\n\nThese nodes would be removed permanently, and must never be started with their data directories " +
		"again:\n\n")
	for _, n := range r.Others {
		fmt.Fprintf(&b, "  %s  %s  %s\n", n.Name, n.Address, n.Server)
	}
	b.WriteString("\nWhat would be lost:\n\n" +
		"  - pushes, deletes and changes of users that the other nodes acknowledged and this one never received:\n" +
		"    everything after the time above\n" + revivedLoss)
	if r.LostBlobs > 0 {
		fmt.Fprintf(&b, "  - %d of %d blobs (%s), of which only other nodes had a copy: push these images again\n",
			r.LostBlobs, r.Blobs, human.Size(r.LostBytes))
	}
	if r.Unconfirmed > 0 {
		fmt.Fprintf(&b, "\nUp to %d entries at the end of the log may never have been acknowledged to a client. "+
			"They would now be committed.\n", r.Unconfirmed)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
