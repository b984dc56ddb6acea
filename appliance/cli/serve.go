package cli

import (
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/daemon"
	"skerry.dev/skerry/appliance/plain/screen"
	"skerry.dev/skerry/blobstore/stall"
)

func serveCommand() *cli.Command {
	return &cli.Command{
		Name:      "serve",
		Usage:     "run the registry",
		ArgsUsage: " ",
		Description: "Runs the registry with its data in --data. The first start creates the user admin and\n" +
			"writes its password to DATA/admin-password. You can set each flag also in skerry.yaml\n" +
			"(--config) or as a variable. Flags override variables, and variables override the file. SIGHUP\n" +
			"makes the registry read the file again. SIGTERM stops the registry after running requests; a\n" +
			"second SIGTERM stops it immediately. Without --storage, the Config object (skerry get\n" +
			"config.imageregistry) can set where blobs are stored. Example:\n" +
			"   skerry serve --data /srv/skerry --listen :5000 --name registry.example",
		Flags:  serveFlags(),
		Action: serve,
	}
}

func serve(c *cli.Context) error {
	stderr := screen.Raw(c.App.ErrWriter)
	queue := stall.NewQueue(stderr) // a blocked output must not block the registry
	c.App.Metadata[metaQueue] = queue
	return daemon.Serve(c.Context, daemon.Config{Settings: settingSources(c), Stderr: stderr, Queue: queue})
}
