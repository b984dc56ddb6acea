package bundlecmd

import (
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// anyRegistryFlags is like [cmdutil.ConnectFlags], but the registry may also be one of another vendor.
func anyRegistryFlags(more ...cli.Flag) []cli.Flag {
	return append(cmdutil.ConnectFlags(
		&cli.StringFlag{
			Name:  "registry",
			Usage: "use the OCI registry at `HOST[:PORT][/PREFIX]`, such as Harbor or Quay, instead of a Skerry",
		},
		cmdutil.AuthFileFlag(), cmdutil.InsecureFlag(),
	), more...)
}

func maxDepthFlag() cli.Flag {
	return &cli.IntFlag{
		Name: "max-depth", Aliases: []string{"max-nested-paths"}, DefaultText: "no limit",
		Usage: "with --registry, limit repository names to `N` path elements, and join the rest with hyphens",
	}
}

// checkRegistryFlags rejects the flags that would have no effect on the chosen kind of registry.
func checkRegistryFlags(c *cli.Context) error {
	if !c.IsSet("registry") {
		for _, name := range []string{"max-depth", "mirror-sets", "insecure"} {
			if c.IsSet(name) {
				return cmdutil.Usagef("--%s needs --registry", name)
			}
		}
		return nil
	}
	for _, name := range []string{"server", "context", "ca", "username", "password-file"} {
		variable := "SKERRY_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if c.IsSet(name) && os.Getenv(variable) != c.String(name) {
			return cmdutil.Usagef("--%s does not apply to --registry, which uses the credentials and CA certificates of podman "+
				"and docker: run podman login, or use --authfile", name)
		}
	}
	return nil
}

// registryFlag returns the host of --registry, and its prefix followed by that of --to.
func registryFlag(c *cli.Context) (host, prefix string, err error) {
	text := strings.TrimPrefix(strings.TrimPrefix(c.String("registry"), "docker://"), "https://")
	host, prefix, _ = strings.Cut(text, "/")
	_, invalid := remote.Parse(host + "/library/app")
	switch {
	case strings.Contains(text, "@"):
		return "", "", cmdutil.Usagef("--registry must not have credentials: run podman login, or use --authfile")
	case strings.Contains(text, "://"):
		return "", "", cmdutil.Usagef("--registry takes no URL: give HOST[:PORT], and --insecure HOST[:PORT] for plain HTTP")
	case invalid != nil || !naming.IsHost(host):
		return "", "", cmdutil.Usagef("--registry %q: expected a host with a dot or a port, such as harbor.example/team",
			text)
	}
	prefix = strings.Trim(path.Join(prefix, c.String("to")), "/")
	if _, err := meta.ParseRepoName(prefix); err != nil && prefix != "" {
		return "", "", cmdutil.Usagef("invalid prefix %q: use lower case letters and digits, with . _ - / between them",
			prefix)
	}
	return remote.Called(host), prefix, nil
}

// foreignLoader returns a Loader for --registry. It needs no Skerry.
func foreignLoader(c *cli.Context, m *cmdutil.Meter, readOnly bool) (l bundle.Loader, err error) {
	host, prefix, err := registryFlag(c)
	if err != nil {
		return l, err
	}
	l = bundle.Loader{Prefix: prefix, MaxDepth: c.Int("max-depth")}
	if least := strings.Count(path.Join(prefix, "app"), "/") + 1; l.MaxDepth != 0 && l.MaxDepth < least {
		return l, cmdutil.Usagef("--max-depth must be at least %d: it counts the prefix and the name", least)
	}
	r := bundle.Registries{Insecure: c.StringSlice("insecure"), Waits: m.ShowWait}
	if r.Logins, err = cmdutil.ReadLogins(c.String("authfile")); err != nil {
		return l, err
	}
	if r.Client, err = clientOf(host, r.Insecure); err != nil {
		return l, err
	}
	l.To = r.Target(host, prefix, readOnly)
	return l, nil
}

// clientOf returns a client for one registry. All repositories share its connections.
func clientOf(host string, insecure []string) (*remote.Client, error) {
	isHost := func(named string) bool { return naming.SameHost(named, host) }
	t, err := cmdutil.ForeignTransport(host, slices.ContainsFunc(insecure, isHost))
	if err != nil {
		return nil, err
	}
	t.MaxIdleConnsPerHost = 8 // more than a load uses concurrently
	network := remote.NewNetwork()
	direct, redirected := network.Over(t.Clone(), ""), network.Over(t, host)
	return remote.New(remote.Config{
		Name: "skerry-bundle", Agent: "skerry/" + build.Version(), Trust: cmdutil.TrustAdvice,
		Transport: func(_ string, _, sent bool) (http.RoundTripper, error) {
			if sent {
				return redirected, nil
			}
			return direct, nil
		},
	})
}

// listedRegistry returns the registry whose blobs bundle have lists.
func listedRegistry(c *cli.Context) (bundle.Target, error) {
	if err := checkRegistryFlags(c); err != nil {
		return bundle.Target{}, err
	}
	if c.IsSet("registry") {
		l, err := foreignLoader(c, cmdutil.NewMeter(c, "have"), true)
		return l.To, err
	}
	client, err := cmdutil.ConnectForJob(c, cmdutil.NewMeter(c, "have"))
	if err != nil {
		return bundle.Target{}, err
	}
	return cmdutil.BundleTarget(client), nil
}
