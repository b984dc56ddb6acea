package nodecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/daemon"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
)

// TrustCommand returns skerry trust.
func TrustCommand() *cli.Command {
	return &cli.Command{
		Name:      "trust",
		Usage:     "make the clients on this machine trust a registry's CA",
		ArgsUsage: "[HOST:PORT] [podman|docker|containerd|system]...",
		Description: "Installs the CA certificate for the named clients. Without arguments, it finds podman, docker\n" +
			"and containerd on this machine. With system, all programs trust the CA for all hosts. HOST:PORT\n" +
			"is short for --server. Compare the fingerprint with the one that skerry serve prints on the server.",
		Flags: []cli.Flag{
			cmdutil.DataFlag(),
			&cli.StringFlag{
				Name: "server", EnvVars: cmdutil.EnvVars("SERVER"), Usage: "trust the registry at this https `URL` or HOST[:PORT]",
			},
			&cli.StringSliceFlag{
				Name: "host",
				Usage: "trust the CA for `HOST[:PORT]`, as in image names (repeatable; default: host of --server, or " +
					"address of the local registry)",
			},
			&cli.StringFlag{Name: "fingerprint", Usage: "accept only a CA with the fingerprint `sha256:…`"},
			&cli.BoolFlag{
				Name: "yes", Aliases: []string{"y"}, Usage: "trust the CA of --server without a check of its fingerprint",
			},
			&cli.StringFlag{
				Name: "root", Usage: "write below `DIR` instead of /, for example in an image that you build; runs no programs",
			},
			&cli.BoolFlag{Name: "print", Usage: "print the CA certificate, and install nothing"},
			&cli.BoolFlag{Name: "remove", Usage: "remove the installed CA certificate"},
		},
		Action: trust,
	}
}

func trust(c *cli.Context) error {
	clients, err := takeServerArgument(c)
	if err != nil {
		return err
	}
	if err := cmdutil.CleanServer(c); err != nil {
		return err
	}
	hosts, err := trustHosts(c)
	if err != nil {
		return err
	}
	if c.Bool("print") {
		ca, err := trustCA(c)
		if err == nil {
			_, err = c.App.Writer.Write(ca)
		}
		return err
	}
	places, err := findTrustStores(clients, c.String("root"))
	if err != nil {
		return err
	}
	if c.Bool("remove") {
		defer places.warnOfSystemTrust(c, hosts)
		return places.remove(c.Context, c.App.Writer, hosts)
	}
	ca, err := trustCA(c)
	if err != nil {
		return err
	}
	if err := places.add(c.Context, c.App.Writer, hosts, ca); err != nil {
		return err
	}
	places.warnOfHiddenFiles(c, hosts)
	places.adviseDocker(c, hosts[0], ca)
	return nil
}

// takeServerArgument sets --server to the argument that is an address, and returns the other arguments. A word without
// a dot or a colon is no address, because it may be a mistyped client.
func takeServerArgument(c *cli.Context) (clients []string, err error) {
	for _, arg := range c.Args().Slice() {
		if !strings.ContainsAny(arg, ".:") {
			clients = append(clients, arg)
			continue
		}

		other := c.String("server")
		if other != os.Getenv("SKERRY_SERVER") && cmdutil.BaseURL(other) != cmdutil.BaseURL(arg) {
			return nil, cmdutil.Usagef("both %s and %s are given as the server: give only one", other, arg)
		}
		if err := c.Set("server", arg); err != nil {
			return nil, err
		}
	}
	return clients, nil
}

func trustHosts(c *cli.Context) ([]string, error) {
	hosts := c.StringSlice("host")
	switch server := c.String("server"); {
	case len(hosts) > 0:
	case server != "":
		u, err := url.Parse(server)
		if err != nil || u.Scheme != "https" || u.Host == "" {
			return nil, cmdutil.Usagef("server %q: expected a URL that starts with https://", server)
		}
		hosts = []string{u.Host}
	default:
		hosts = []string{localHost(c)}
	}
	for _, h := range hosts {
		if !cmdutil.HostPattern().MatchString(h) {
			return nil, cmdutil.Usagef("host %q: expected HOST or HOST:PORT", h)
		}
	}
	return hosts, nil
}

// localHost returns the host by which clients on this machine reach the local registry. If the registry is not running,
// localHost assumes the default port.
func localHost(c *cli.Context) string {
	if data, err := cmdutil.DataDir(c); err == nil {
		s, _ := cmdutil.ConnectSocket(data).Status(c.Context)
		if at, err := netip.ParseAddrPort(s.Address); err == nil {
			return strings.TrimSuffix(daemon.ClientHost(net.TCPAddrFromAddrPort(at)), ":443")
		}
	}
	return "localhost" + config.Defaults().Listen
}

// trustCA reads the CA certificate from the data directory, or fetches it from --server. The fetch is not
// authenticated, so the user must confirm the certificate: with --fingerprint, with --yes or at the terminal.
func trustCA(c *cli.Context) ([]byte, error) {
	ca, err := readCA(c)
	if err != nil {
		return nil, err
	}
	fingerprint, err := tls.Fingerprint(ca)
	if err != nil {
		return nil, fmt.Errorf("read CA certificate: %w", err)
	}
	if want := c.String("fingerprint"); want != "" {
		if bareFingerprint(want) != bareFingerprint(fingerprint) {
			return nil, fmt.Errorf("the CA has the fingerprint %s, not %s: it may belong to another server. Nothing was written",
				fingerprint, want)
		}
		return ca, nil
	}
	if c.String("server") == "" || c.Bool("yes") {
		_, _ = fmt.Fprintln(c.App.ErrWriter, "CA", fingerprint)
		return ca, nil
	}
	return ca, confirm(c, fingerprint)
}

func readCA(c *cli.Context) ([]byte, error) {
	if server := c.String("server"); server != "" {
		ca, err := tls.FetchCA(c.Context, server)
		if err != nil {
			return nil, fmt.Errorf("fetch CA certificate: %w", err)
		}
		return ca, nil
	}
	data, err := cmdutil.DataDir(c)
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(datadir.CAFile(data))
	if errors.Is(err, fs.ErrNotExist) {
		other := "specify another with --data, or a registry elsewhere with --server"
		if all, err := cmdutil.ReadContexts(); err == nil && all.Current != "" {
			if r, err := all.Find(all.Current); err == nil && strings.HasPrefix(r.Server, "https://") {
				other = "to trust the registry of the current context, run skerry trust --server " + plain.Command(r.Server)
			}
		}
		return nil, fmt.Errorf("%s has no CA of its own: %s", data, other)
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, cmdutil.NotOwnerError(data, err)
	}
	return ca, err
}

// bareFingerprint normalizes a fingerprint: lower case, without the prefix sha256: and without the colons of openssl.
func bareFingerprint(s string) string {
	s = strings.TrimPrefix(strings.ToLower(strings.TrimSpace(s)), "sha256:")
	return strings.ReplaceAll(s, ":", "")
}

// confirm asks the user at the terminal to compare the fingerprint. It returns an error unless the user agrees.
func confirm(c *cli.Context, fingerprint string) error {
	yes, asked, err := cmdutil.Ask(c, fmt.Sprintf("%s presents the CA\n  %s\nDid skerry serve print the same fingerprint?",
		c.String("server"), fingerprint))
	if err == nil && !asked {
		return cmdutil.Usagef("%s presents the CA %s: if skerry serve printed the same fingerprint, "+
			"repeat with --fingerprint %s",
			c.String("server"), fingerprint, fingerprint)
	}
	if err == nil && !yes {
		err = errors.New("not confirmed: nothing was written")
	}
	return err
}
