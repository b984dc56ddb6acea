package nodecmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
)

// reportInstall prints first what does not work, and then the files and the notes.
func reportInstall(c *cli.Context, machine nodeconfig.Machine, site nodeconfig.Site, all []installResult) error {
	for i := range all {
		done := &all[i]
		done.present = machine.Root == "" && isInstalled(done.plan.Runtime)
		done.verdict = machine.Judge(done.plan, programOf(c.Context, machine, done.plan.Runtime))
		printWarnings(c, done.plan.Runtime,
			slices.Concat([]string{done.verdict.NoEffect}, done.needs, done.plan.Problems, done.verdict.Notes)...)
		printWarnings(c, done.plan.Runtime, hiddenFromUsers(machine, done.plan))
	}
	for _, done := range all {
		notes := done.plan.Notes
		if !done.present && done.verdict.NoEffect == "" {
			notes = append(notes, done.plan.Needs)
		}
		if !tellChanges(c, done.plan.Runtime, done.changes) {
			continue
		}

		printActivation(c, done.plan.Runtime, machine.Effect(done.plan.Runtime, done.changes), notes...)
		if done.plan.Runtime == nodeconfig.Docker {
			printDockerSteps(c, site.Endpoints[0].URL(), site.CA)
		}
	}
	if needsAttention(all, c.NArg() > 0, site.Named) {
		return cmdutil.ErrFound
	}
	return nil
}

// hiddenFromUsers returns a warning if the clients of other users cannot read the files of a plan, or "". Only root
// reads the files of the other runtimes.
func hiddenFromUsers(machine nodeconfig.Machine, p nodeconfig.Plan) string {
	if p.Runtime != nodeconfig.Podman && p.Runtime != nodeconfig.Docker {
		return ""
	}

	var files []string
	for _, f := range p.Files {
		files = append(files, filepath.Join("/", machine.Root, f.Path))
	}
	return nodeconfig.HiddenDirectories(machine.Root, files...)
}

// needsAttention reports whether an installation exits with 3. Files without effect count only for a runtime that is
// present, and only if it was named or no runtime works. Many machines have a containerd that only docker uses.
func needsAttention(all []installResult, runtimesNamed, upstreamsNamed bool) bool {
	var working, ineffective int
	for _, done := range all {
		switch {
		case len(done.plan.Problems) > 0, done.verdict.Bypassed && upstreamsNamed:
			return true
		case !done.present:
		case done.verdict.NoEffect != "":
			ineffective++
		default:
			working++
		}
	}
	if ineffective == 0 {
		return false
	}
	return runtimesNamed || working == 0
}

func printWarnings(c *cli.Context, r nodeconfig.Runtime, warnings ...string) {
	for _, text := range warnings {
		if strings.Contains(text, "\n") { // it has lines to paste
			_, _ = fmt.Fprintf(c.App.ErrWriter, "Warning: %s: %s\n", r, text)
		} else if text != "" {
			warnf(c, "%s: %s", r, text)
		}
	}
}
