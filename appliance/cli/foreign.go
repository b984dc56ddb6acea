package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/tls"
)

// thisRegistry is a placeholder host for the registry that a command connects to. [registryTransport] replaces it.
const thisRegistry = "this.registry"

func authFileFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "authfile", EnvVars: []string{"REGISTRY_AUTH_FILE"},
		Usage: "read credentials for other registries from `FILE` (default: the credentials of podman and docker)",
	}
}

func insecureFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: "insecure", Usage: "allow plain HTTP and any certificate for the registry at `HOST[:PORT]` (repeatable)",
	}
}

// registries returns the sources of images for a command: the registry that it connects to, and other registries with
// the user's logins.
func registries(c *cli.Context) (r bundle.Registries, err error) {
	client, err := connect(c)
	if err != nil {
		return r, err
	}
	r = bundle.Registries{Here: thisRegistry, Insecure: c.StringSlice("insecure")}
	r.Mirrors = configuredMirrors()
	if r.Logins, err = readLogins(c.String("authfile")); err != nil {
		return r, err
	}
	network := remote.NewNetwork()
	r.Client, err = remote.New(remote.Config{
		Name: "skerry-bundle", Agent: "skerry/" + appliance.Version(), Trust: trustAdvice,
		Transport: func(host string, insecure, sent bool) (http.RoundTripper, error) {
			if host == thisRegistry {
				return bundle.OrCached{RoundTripper: registryTransport{client}}, nil
			}
			t, err := foreignTransport(host, insecure)
			if err != nil {
				return nil, err
			}
			if !sent {
				return network.Over(t, ""), nil
			}
			return network.Over(t, host), nil
		},
	})
	return r, err
}

// trustAdvice returns how a user lets commands trust the CA of the registry called host. See [foreignCAs].
func trustAdvice(host string) string {
	return fmt.Sprintf("to trust its CA, save the certificate as ~/.config/containers/certs.d/%s/ca.crt; "+
		"if the registry is a Skerry, run: skerry trust --server https://%[1]s podman", host)
}

// registryTransport sends requests for [thisRegistry] to the address of client, with the login of client.
type registryTransport struct{ client *api.Client }

// RoundTrip implements [http.RoundTripper].
func (t registryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	base, err := url.Parse(t.client.Base)
	if err != nil {
		return nil, err
	}
	to := r.Clone(r.Context())
	to.URL.Scheme, to.URL.Host, to.Host = base.Scheme, base.Host, base.Host
	t.client.Authorize(to)
	answer, err := t.client.HTTP.Transport.RoundTrip(to)
	if err != nil {
		return nil, err
	}
	answer.Request = r // the caller must see the placeholder host, or the answer looks redirected
	return answer, nil
}

// foreignTransport returns a transport that also trusts the CAs that podman and docker trust for host.
func foreignTransport(host string, insecure bool) (*http.Transport, error) {
	ca, err := foreignCAs(host)
	if err != nil {
		return nil, err
	}
	return tls.ForeignTransport(ca, insecure)
}

// foreignCAs returns the CA certificates that podman and docker trust for a host.
func foreignCAs(host string) (ca []byte, err error) {
	for _, dir := range []string{
		filepath.Join(homeDir(), ".config/containers/certs.d"), "/etc/containers/certs.d", "/usr/share/containers/certs.d",
		"/etc/docker/certs.d",
	} {
		files, err := filepath.Glob(filepath.Join(dir, "*", "*.crt"))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			if !naming.SameHost(filepath.Base(filepath.Dir(file)), host) {
				continue
			}
			text, err := plain.ReadFile(file)
			if err != nil {
				return nil, fmt.Errorf("read CA certificate: %w", err)
			}
			ca = append(append(ca, text...), '\n')
		}
	}
	return ca, nil
}
