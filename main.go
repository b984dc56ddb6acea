// Command skerry is a container registry for bare-metal, edge and air-gapped sites.
package main

import (
	_ "embed"
	"os"

	"skerry.dev/skerry/appliance/cli"
	"skerry.dev/skerry/appliance/manual"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/worker"
)

// Only the package at the top of the source tree can embed this file.
//
//go:embed CHANGELOG.md
var changelog string

func main() {
	// The worker starts here and not in cli, so that the tests of other packages do not link Trivy.
	if len(os.Args) > 1 && os.Args[1] == scan.Command {
		os.Exit(worker.Main(os.Args[2:]))
	}
	worker.RestoreLog()
	manual.SetChangelog(changelog)
	os.Exit(cli.Main())
}
