// Command skerry is a container registry for bare-metal, edge and air-gapped sites.
package main

import (
	"os"

	"skerry.dev/skerry/appliance/cli"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/worker"
)

func main() {
	// The worker starts here and not in cli, so that the tests of other packages do not link Trivy.
	if len(os.Args) > 1 && os.Args[1] == scan.Command {
		os.Exit(worker.Main(os.Args[2:]))
	}
	worker.RestoreLog()
	os.Exit(cli.Main())
}
