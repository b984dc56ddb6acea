package cli

import (
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/build/licenses"
)

func licensesCommand() *cli.Command {
	return &cli.Command{
		Name:      "licenses",
		Usage:     "print the licenses and notices of the software in this program",
		ArgsUsage: " ",
		Action: func(c *cli.Context) error {
			text, err := licenses.Text()
			if err != nil {
				return err
			}
			_, err = c.App.Writer.Write(text)
			return err
		},
	}
}
