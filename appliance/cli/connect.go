package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

func dataFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "data", Value: config.Defaults().Data, EnvVars: env("DATA"), Usage: "use the data directory `DIR`",
	}
}

// connectFlags returns the flags that select a registry and a login, followed by more. The registry is the one at
// --server, or else the one that serves --data on this machine.
func connectFlags(more ...cli.Flag) []cli.Flag {
	return append([]cli.Flag{
		dataFlag(),
		&cli.StringFlag{
			Name: "server", EnvVars: env("SERVER"),
			Usage: "connect to the registry at this `URL` or HOST[:PORT] instead of the local one",
		},
		&cli.StringFlag{
			Name: "ca", EnvVars: env("CA"), Usage: "trust the CA certificate in `FILE` for --server (default: the system's CAs)",
		},
		&cli.StringFlag{
			Name: "username", Aliases: []string{"u"}, Value: "admin", EnvVars: env("USERNAME"),
			Usage: "log in to --server as `USER`",
		},
		&cli.StringFlag{
			Name: "password-file", EnvVars: env("PASSWORD_FILE"),
			Usage: "read the user's password from `FILE` (default: $SKERRY_PASSWORD)",
		},
		&cli.StringFlag{
			Name: "context", EnvVars: env("CONTEXT"),
			Usage: "use the registry and the credentials of context `NAME` (see skerry context list)",
		},
	}, more...)
}

// connect returns a client of the registry that the flags, the variables or the current context name.
func connect(c *cli.Context) (*api.Client, error) {
	if err := useContext(c); err != nil {
		return nil, err
	}
	if c.String("server") == "" {
		data, err := dataDir(c)
		if err != nil {
			return nil, err
		}
		return connectSocket(data), nil
	}
	server, err := url.Parse(c.String("server"))
	if err != nil || server.Host == "" {
		return nil, fmt.Errorf("--server %q: expected a URL, for example https://registry.example:5000", c.String("server"))
	}
	name, password, err := loginOf(c, server.Host)
	if err != nil {
		return nil, err
	}
	transport, err := transportTo(server.Host, c.String(caFlag(c)))
	if err != nil {
		return nil, err
	}
	return &api.Client{
		HTTP: &http.Client{Transport: warningTransport{transport}},
		Base: strings.TrimSuffix(c.String("server"), "/"),
		User: name, Password: password,
	}, nil
}

// cleanServer rewrites --server, if it is set, as [baseURL] does.
func cleanServer(c *cli.Context) error {
	if server := c.String("server"); server != "" {
		return c.Set("server", baseURL(server))
	}
	return nil
}

// baseURL returns the URL of a registry that is given as HOST[:PORT], or as the URL of its root, API or console.
func baseURL(address string) string {
	scheme, rest, ok := strings.Cut(address, "://")
	if !ok {
		scheme, rest = "https", address
	}
	rest = strings.TrimRight(rest, "/")
	if host, path, _ := strings.Cut(rest, "/"); path == "v2" || path == "console" {
		rest = host
	}
	return strings.ToLower(scheme) + "://" + rest
}

// loginOf returns the name and the password for the registry at host. If the name is empty, the password is a token.
func loginOf(c *cli.Context, host string) (name, password string, err error) {
	name = c.String("username")
	file := c.String("login-password-file")
	if file == "" && !setsPassword(c) {
		file = c.String("password-file")
	}
	if password, err = givenPassword(file); err != nil || password != "" {
		return name, password, err
	}
	if r, _ := c.App.Metadata[metaRemote].(savedLogin); r.Password != "" &&
		(r.Username == name || r.Username == "" && !c.IsSet("username")) {
		return r.Username, r.Password, nil
	}
	wanted := ""
	if c.IsSet("username") {
		wanted = name
	}
	if known, password, ok := usualLogin(host, wanted); ok {
		return known, password, nil
	}
	return name, "", nil
}

// givenPassword reads the password from file. If file is empty, it returns $SKERRY_PASSWORD.
func givenPassword(file string) (string, error) {
	if file == "" {
		return os.Getenv("SKERRY_PASSWORD"), nil
	}
	b, err := plain.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("read password: %w", err)
	}
	return plain.Password(b), nil
}

// usualLogin returns the login that podman or docker has for a registry. If name is not empty, it returns only a login
// with that name.
func usualLogin(host, name string) (known, password string, ok bool) {
	logins, err := readLogins("")
	if err != nil {
		return "", "", false
	}
	for _, login := range logins.Of(host, "") {
		r := http.Request{Header: http.Header{}}
		login.SetAuthHeader(&r)
		known, password, ok = r.BasicAuth()
		if ok && password != "" && (name == "" || name == known) {
			return known, password, true
		}
	}
	return "", "", false
}

// transportTo returns a transport that trusts the CA certificates in caFile. If caFile is empty, the transport trusts
// the CAs of the system, and the CAs that podman and docker trust for host.
func transportTo(host, caFile string) (*http.Transport, error) {
	if caFile == "" {
		return foreignTransport(host, false)
	}
	ca, err := readCAFile(caFile)
	if err != nil {
		return nil, err
	}
	return tls.HTTPTransport(ca)
}

// readCAFile reads the CA certificates of --ca. A file without certificates is an error, because the client would
// otherwise fall back to the CAs of the system.
func readCAFile(file string) ([]byte, error) {
	read, err := certfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("read CA certificate: %w", err)
	}
	certs, err := read.Authorities()
	if err != nil {
		return nil, fmt.Errorf("--ca %s: the file has no CA certificate; write one with skerry trust --print: %w", file, err)
	}
	return certfile.PEM(certs...), nil
}

// withListHint adds a hint to a "not found" error: the command that lists the existing names. It returns other errors
// unchanged.
func withListHint(err error, command string) error {
	var f *api.Failure
	if errors.As(err, &f) && f.Code == http.StatusNotFound {
		return fmt.Errorf("%w; run skerry %s to see what exists", err, command)
	}
	return err
}

// unknown replaces a "not found" error with one that names the missing object, for example an account, and the command
// that lists the existing ones. It returns other errors unchanged.
func unknown(err error, what, name, command string) error {
	if isAbsent(err) {
		return fmt.Errorf("there is no %s %q; run skerry %s to see what exists", what, name, command)
	}
	return err
}

// localBase is the URL of the registry behind a socket.
const localBase = api.Socket

// notOwner returns the error for a user who may not read a data directory.
func notOwner(data string, err error) error {
	return fmt.Errorf("%s belongs to another user: run this as root (with sudo), or specify the registry's address "+
		"with --server: %w", data, err)
}

// connectSocket returns a client for the Unix socket of the registry that serves a data directory.
func connectSocket(data string) *api.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := datadir.Dial(ctx, data)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("%w%s", notRunning(data, datadir.Running("/proc")), serviceState(ctx))
		}
		if errors.Is(err, fs.ErrPermission) {
			return nil, notOwner(data, err)
		}
		return conn, err
	}
	transport := &http.Transport{DialContext: dial, ExpectContinueTimeout: time.Second}
	return &api.Client{HTTP: &http.Client{Transport: warningTransport{transport}}, Base: localBase}
}
