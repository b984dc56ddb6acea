package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"skerry.dev/skerry/appliance/api/problem"
)

// NodeProblems returns the problems that do not depend on the Config, in the order of the condition Degraded. It uses
// only Problems, Causes, Cluster and Writes. Scripts may match the words of the lines, so these must stay.
func (f ConfigFacts) NodeProblems() []problem.Problem {
	return slices.Concat(f.Problems, f.leaderProblems(), problem.WritesRefused.If(f.Writes), f.Cluster.nodeProblems(),
		f.Cluster.blobProblems(), f.Causes)
}

func (f ConfigFacts) leaderProblems() []problem.Problem {
	switch {
	case f.Cluster.CutFrom != "":
		cut := "This node is cut off from the leader " + f.Cluster.CutFrom
		line := cut + ": its pulls may be stale"
		return []problem.Problem{problem.LeaderUnreachable.New(cmp.Or(f.Writes, line)).Titled(cut + ".").WithLine(line)}
	case f.Cluster.Leaderless:
		const line = "No quorum agrees on a leader: pushes and deletes are rejected, pulls may be stale"
		return []problem.Problem{problem.NoQuorum.New(cmp.Or(f.Writes, line)).WithLine(line)}
	}
	return nil
}

func (c Cluster) nodeProblems() (all []problem.Problem) {
	if gone := slices.Sorted(slices.Values(slices.Concat(c.Away, c.Silent))); len(gone) > 0 {
		line := "" // silent nodes may only be restarting
		if len(c.Away) > 0 {
			line = fmt.Sprintf("%d of %d nodes do not respond: %s", len(c.Away), c.Nodes, strings.Join(c.Away, ", "))
		}
		all = append(all, problem.NodesAway.
			New("Start the unreachable nodes. If a node is permanently lost, remove it from the cluster.").
			Titled(strings.Join(gone, ", ")+english.PluralWord(len(gone), " is", " are")+" unreachable.").
			AffectingNodes(gone...).
			WithLine(line))
	}
	if names := strings.Join(c.Copied, ", "); names != "" {
		all = append(all, problem.NodeCopied.
			New("The copy of its data directory was rejected.").
			Titled(names+" was started twice.").
			AffectingNodes(c.Copied...).
			WithLine("Started a second time from a copy of the data directory, and rejected: "+names))
	}
	if names := strings.Join(c.Clocks, ", "); names != "" {
		all = append(all, problem.ClocksDiffer.
			New("Set these clocks. Until then, tokens and grace periods follow the clocks of the other nodes.").
			Titled("Clocks differ: "+names+".").
			AffectingNodes(problem.NamesBefore(" (", c.Clocks)...).
			WithLine("Clocks differ from those of the other nodes: "+names))
	}
	return all
}

func (c Cluster) blobProblems() (all []problem.Problem) {
	if c.Lost > 0 {
		all = append(all, problem.BlobsLost.
			New("Push the images again, or restore a backup.").
			Titled(english.Plural(c.Lost, "layer is", "layers are")+" on no node.").
			WithLine(fmt.Sprintf("Blobs that are on no node any more: %d. skerry status names the images: "+
				"push them again, or restore a backup", c.Lost)))
	}
	if c.Cut > 0 {
		all = append(all, problem.BlobsCutOff.
			New("Start these nodes, or push the images again.").
			Titled(english.Plural(c.Cut, "layer is", "layers are")+" only on unreachable nodes.").
			WithLine(fmt.Sprintf("Blobs that are only on nodes that do not respond: %d. "+
				"Start one of these nodes, or push the images again", c.Cut)))
	}
	if n := c.Few(); n > 0 {
		all = append(all, problem.CopiesMissing.
			New("Replication continues as soon as enough nodes and zones are reachable and have free space.").
			Titled(english.Plural(n, "layer has", "layers have")+" too few replicas.").
			WithLine(fmt.Sprintf("Blobs with fewer copies, or in fewer zones, than topologySpreadConstraints ask for: %d", n)))
	}
	return all
}

// ConfigProblems returns the problems of a stored Config, without [ConfigFacts.NodeProblems].
func ConfigProblems(doc []byte, f ConfigFacts) ([]problem.Problem, error) {
	c, err := ReadConfig(doc)
	if err != nil {
		return nil, err
	}
	tree, err := treeOf(doc)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(f.Kubernetes.problems(), f.storageProblems(), problem.ImageConfigInvalid.If(f.Image),
		problem.TrustedCAsInvalid.If(cmp.Or(f.Trust, f.Kubernetes.Trust)))
	if c.State != Unmanaged && c.State != Removed {
		all = append(all, c.notInForce(f)...)
		if p := c.progressing(f); p.Status == "True" && p.Reason != "Error" { // an error is in the list already
			all = append(all, problem.Progressing.New(p.Message))
		}
	}
	for _, line := range c.unmet(tree, f) {
		all = append(all, problem.FieldsNotApplicable.New(line))
	}
	return all, nil
}

// notInForce returns the problems of the storage and the routes that a managed Config asks for.
func (c Config) notInForce(f ConfigFacts) (all []problem.Problem) {
	if f.Move != nil && !f.Move.UnderWay {
		all = append(all, problem.Reason(f.Move.Reason).New(f.Move.Text))
	}
	for _, text := range f.RouteCertificates { // the router may have a certificate of its own
		all = append(all, problem.RouteDegraded.New(text).WithLine(""))
	}
	var routes []string
	for _, r := range c.Routes {
		if text := f.Routes[r.Name]; text != "" {
			routes = append(routes, fmt.Sprintf("route %s (host %s) not admitted: %s", r.Name, r.Hostname, text))
		}
	}
	routes = append(routes, f.Kubernetes.Routes...)
	if len(routes) == 0 {
		return all
	}
	names := problem.NamesBefore(" (", problem.NamesBefore(": ", routes))
	return append(all, problem.RouteDegraded.New(strings.Join(routes, ", ")).Affecting(names...))
}

// storageProblems returns the problems of the condition StorageExists that no field of the status shows.
func (f ConfigFacts) storageProblems() []problem.Problem {
	c, pods := f.storageExists(), f.Kubernetes.Workload
	r := problem.Reason(c.Reason)
	if r == problem.BucketUntested || r == problem.VolumeEphemeral && pods != nil && pods.Ephemeral {
		return r.If(c.Message)
	}
	return nil
}

// problems returns what the leader could not take from the Kubernetes cluster, or do there.
func (k Kubernetes) problems() []problem.Problem {
	all := slices.Concat(problem.ConfigNotApplied.If(k.Failed), problem.PrunerJobDiffers.If(k.PrunerJob),
		problem.OperatorConflict.If(strings.Join(k.Hazards, "\n")))
	for _, name := range []string{ConfigKind, PrunerKind} { // the facts have the problem of image.config
		if wrong := k.Invalid[name]; wrong != "" {
			kind, _ := KindOf(name)
			all = append(all, problem.VerificationFailed.New("The last valid "+name+" stays in force: "+wrong).
				About(kind.Short+"/"+SingleName))
		}
	}
	if k.NodeCA != nil && k.NodeCA.Missing {
		all = append(all, problem.NodeCAMissing.New(nodeCAMissing))
	}
	return all
}
