package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
)

// checkLoginMax is how long skerry kubeconfig waits for the registry.
const checkLoginMax = 30 * time.Second

func kubeconfigCommand() *cli.Command {
	return &cli.Command{
		Name: "kubeconfig", Usage: "print a kubeconfig, with which oc and kubectl use the registry", ArgsUsage: " ",
		Description: "The kubeconfig has the registry's address and CA certificate, and your credentials. Keep the file\n" +
			"secret. Example:\n" +
			"   skerry login registry.example:5000 --username ann\n" +
			"   skerry kubeconfig > registry.kubeconfig\n" +
			"   kubectl --kubeconfig registry.kubeconfig get imagestreams -n team",
		Flags: cmdutil.ConnectFlags(&cli.StringFlag{
			Name: "namespace", Aliases: []string{"n"}, Value: "default",
			Usage: "let oc and kubectl use `NAMESPACE` by default",
		}),
		Action: kubeconfig,
	}
}

// A kubeconfigFile is the file in which oc and kubectl keep clusters and logins.
type kubeconfigFile struct {
	APIVersion string           `json:"apiVersion"`
	Kind       string           `json:"kind"`
	Clusters   []map[string]any `json:"clusters"`
	Users      []map[string]any `json:"users"`
	Contexts   []map[string]any `json:"contexts"`
	Current    string           `json:"current-context"`
}

func kubeconfig(c *cli.Context) error {
	if c.String("server") == "" {
		return cmdutil.Usagef("oc and kubectl cannot use the socket of this machine; run skerry login HOST:PORT first, " +
			"or name the registry with --server")
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	server, err := url.Parse(client.Base)
	if err != nil {
		return err
	}
	if server.Scheme != "https" {
		return cmdutil.Usagef("oc and kubectl send credentials only over https, but the address is %s; enable TLS (setting "+
			"tls), or specify a TLS proxy with --server", client.Base)
	}
	if client.Password == "" {
		return cmdutil.Usagef("no credentials for %s; run skerry login %s first", server.Host, plain.Command(server.Host))
	}
	if err := checkLogin(c, client, server.Host); err != nil {
		return err
	}
	cluster := map[string]any{"server": client.Base}
	ca, err := trustedCA(server.Host, c.String("ca"))
	if err != nil {
		return err
	}
	if len(ca) > 0 {
		cluster["certificate-authority-data"] = ca // base64 in YAML
	}
	user := server.Host
	login := map[string]any{"token": client.Password}
	if client.User != "" {
		user = client.User + "@" + server.Host
		login = map[string]any{"username": client.User, "password": client.Password}
	}
	text, err := yaml.Marshal(kubeconfigFile{
		APIVersion: "v1", Kind: "Config", Current: server.Host,
		Clusters: []map[string]any{{"name": server.Host, "cluster": cluster}},
		Users:    []map[string]any{{"name": user, "user": login}},
		Contexts: []map[string]any{{"name": server.Host, "context": map[string]string{
			"cluster": server.Host, "user": user, "namespace": c.String("namespace"),
		}}},
	})
	if err == nil {
		_, err = c.App.Writer.Write(text)
	}
	return err
}

// checkLogin returns an error if the registry refuses the login, for example after a change of the password. If the
// registry does not answer, checkLogin only warns, because the kubeconfig may be for another machine.
func checkLogin(c *cli.Context, client *api.Client, host string) error {
	ctx, cancel := context.WithTimeout(c.Context, checkLoginMax)
	defer cancel()
	_, err := client.Repositories(ctx, api.RepositoriesQuery{Limit: 1})
	var f *api.Failure
	switch {
	case errors.As(err, &f) && f.Code == http.StatusUnauthorized:
		again := []string{"skerry", "login", host, "--username", client.User}
		if client.User == "" {
			again = []string{"skerry", "login", host, "--token", "-"}
		}
		return fmt.Errorf("%s rejects the credentials: the password has changed, or the token has expired; run %s and retry",
			host, plain.Command(again...))
	case err != nil:
		_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: cannot check the credentials in the kubeconfig: %v\n", err)
	}
	return nil
}

// trustedCA returns the CA certificates with which commands check the certificate of a registry, or nil if the CAs of
// the system suffice.
func trustedCA(host, file string) ([]byte, error) {
	if file == "" {
		return cmdutil.ForeignCAs(host)
	}
	return cmdutil.ReadCAFile(file)
}
