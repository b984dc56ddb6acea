// Command skerry is a container registry for bare-metal, edge and air-gapped sites.
package main

import (
	"os"

	"skerry.dev/skerry/appliance/cli"
)

func main() { os.Exit(cli.Main()) }
