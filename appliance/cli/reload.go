package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"syscall"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/service"
	"skerry.dev/skerry/appliance/plain"
)

func reloadCommand() *cli.Command {
	return &cli.Command{
		Name:      "reload",
		Usage:     "make the running registry read its configuration again",
		ArgsUsage: " ",
		Description: "Lists the changed settings: some take effect immediately, others need a restart. If the file has an\n" +
			"error, no setting changes and the exit code is 1. In any case, the registry reopens the audit\n" +
			"log and reads the certificate files again. If it cannot use them, it keeps the old ones, and the\n" +
			"exit code is 3. It also syncs objects-dir; if that fails, the exit code is 1. If an empty\n" +
			"subdirectory prevents pruning, it is 3. SIGHUP does the same without a report.",
		Flags:  cmdutil.ConnectFlags(cmdutil.OutputFlag()),
		Action: reload,
	}
}

func reload(c *cli.Context) error {
	client, err := cmdutil.Connect(c)
	if err != nil {
		signalService(c)
		return err
	}
	r, err := client.Reload(c.Context)
	if errors.Is(err, cmdutil.ErrNotRunning) {
		signalService(c)
	}
	if err != nil {
		return err
	}
	err = cmdutil.Show(c, r, func(w io.Writer) {
		if r.Objects != nil {
			cmdutil.Row(w, fmt.Sprintf("objects-dir: %d changed", r.Objects.Changed))
		}
		if len(r.Changes) == 0 {
			cmdutil.Row(w, "nothing has changed in the settings")
			return
		}
		cmdutil.Row(w, "KEY", "FROM", "TO", "")
		for _, x := range r.Changes {
			came := "took effect"
			if !x.Applied {
				came = "needs a restart"
			}
			cmdutil.Row(w, x.Key, x.From, x.To, came)
		}
	})
	if err != nil {
		return err
	}
	err = fileProblems(c, client)
	if r.Objects != nil && r.Objects.Withheld > 0 {
		return cmdutil.ErrFound
	}
	return err
}

// signalService sends SIGHUP to the systemd service, if the command was meant for it. An error in the configuration
// file can hide the data directory from the command, but the service must still reopen its audit log.
func signalService(c *cli.Context) {
	if c.IsSet("data") || c.String("server") != "" || c.IsSet("context") || os.Getenv("SKERRY_CONFIG") != "" {
		return
	}
	main := os.Getenv("MAINPID") // in ExecReload=, but maybe in that of another service
	if name, _ := os.ReadFile("/proc/" + main + "/comm"); string(name) != "skerry\n" {
		unit, _ := service.Installed(c.Context) // the command fails anyway
		main = unit.Get("MainPID")
	}
	if pid, _ := strconv.Atoi(main); pid > 0 && syscall.Kill(pid, syscall.SIGHUP) == nil {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "The service got SIGHUP instead; journalctl -u skerry has the result.")
	}
}

// fileProblems prints the problems of the audit log and of the certificate files. It returns cmdutil.ErrFound if there
// are any.
func fileProblems(c *cli.Context, client *api.Client) error {
	s, err := client.Status(c.Context)
	if err != nil {
		return nil //nolint:nilerr // the reload itself has succeeded
	}
	if s.AuditError != "" {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "problem with the audit log:", plain.Line(s.AuditError))
		err = cmdutil.ErrFound
	}
	if unknown := s.Incomplete(); unknown != nil {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "warning: cannot check the certificate files:", plain.Line(unknown.Error()))
	}
	var problems []string
	if s.TLS.Mode != string(config.TLSACME) { // with ACME, the error is about the server and not about files
		problems = append(problems, s.TLS.Error)
	}
	for _, cert := range s.TLS.Certificates {
		if cert.From == string(config.TLSFiles) {
			problems = append(problems, cert.Error)
		}
	}
	for _, problem := range problems {
		if problem != "" {
			_, _ = fmt.Fprintln(c.App.ErrWriter, "problem with the certificate files:", plain.Line(problem))
			err = cmdutil.ErrFound
		}
	}
	return err
}
