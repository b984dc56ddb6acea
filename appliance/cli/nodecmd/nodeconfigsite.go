package nodecmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/tls"
)

// answerWait is how long answers waits for each node.
const answerWait = 5 * time.Second

// siteOf describes the registry for the configuration of runtimes. It takes values from the flags, and asks the
// registry for the rest.
func siteOf(c *cli.Context, runtimes []nodeconfig.Runtime) (site nodeconfig.Site, err error) {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return site, err
	}
	plain, err := plainHTTP(c, client)
	if err != nil {
		return site, err
	}
	if site.Endpoints, err = endpoints(c, client); err != nil {
		return site, err
	}
	for i := range site.Endpoints {
		site.Endpoints[i].Plain = plain
	}
	if !plain {
		if site.CA, err = siteCA(c, client); err != nil {
			return site, fmt.Errorf("read CA certificate: %w", err)
		}
	}
	site.Named = len(c.StringSlice("upstream")) > 0
	if site.Upstreams, err = upstreams(c, client); err != nil {
		return site, err
	}
	if site.Search, err = searched(c, client); err != nil {
		return site, err
	}
	if slices.Contains(runtimes, nodeconfig.OpenShift) {
		if err := cmp.Or(addCatalogs(c, client, &site), addUpdates(c, client, &site)); err != nil {
			return site, err
		}
	}
	if slices.Contains(runtimes, nodeconfig.OpenShift) || slices.Contains(runtimes, nodeconfig.InstallConfig) {
		err = addReleases(c, client, &site)
	}
	return site, err
}

func plainHTTP(c *cli.Context, client *api.Client) (bool, error) {
	if server := c.String("server"); server != "" {
		return strings.HasPrefix(server, "http://"), nil
	}
	s, err := client.FullStatus(c.Context)
	return s.TLS.Mode == string(config.TLSOff), err
}

// endpoints returns the hosts of --host. Without that flag, it returns the active nodes that store blobs, the nodes of
// the preferred zone first. For nodes that have the names of pods, it returns their Service.
func endpoints(c *cli.Context, client *api.Client) (all []nodeconfig.Endpoint, err error) {
	for _, h := range c.StringSlice("host") {
		if !cmdutil.HostPattern().MatchString(h) {
			return nil, cmdutil.Usagef("host %q: expected HOST or HOST:PORT", h)
		}
		all = append(all, nodeconfig.Endpoint{Host: h})
	}
	if len(all) > 0 {
		return all, nil
	}
	members, err := client.Members(c.Context)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(members, namedLikeAPod) {
		if all, err = podService(c, client); err != nil || len(all) > 0 {
			return all, err
		}
	}
	zone := c.String("zone")
	for _, m := range members {
		if m.Role == "full" && m.State == "active" {
			all = append(all, nodeconfig.Endpoint{Host: m.Address, Zone: m.Zone})
		}
		if m.Here && zone == "" && c.String("server") == "" {
			zone = m.Zone
		}
	}
	if len(all) == 0 {
		return nil, errors.New("the registry has no permanent node: specify --host")
	}
	return nodeconfig.Near(zone, all), nil
}

// namedLikeAPod reports whether the address of a node has the form POD.SERVICE, as in a StatefulSet.
func namedLikeAPod(m api.Member) bool { return strings.HasPrefix(m.Address, m.Name+".") }

// podService returns the Service of the registry if it runs in pods, and nil otherwise. Only the DNS of the cluster
// knows the names of pods, and machines do not ask it.
func podService(c *cli.Context, client *api.Client) ([]nodeconfig.Endpoint, error) {
	s, err := client.FullStatus(c.Context)
	if err != nil || s.Kubernetes == nil || s.Kubernetes.Source != kube.FromPod {
		return nil, err
	}
	_, _ = fmt.Fprintf(c.App.ErrWriter, "The registry runs in pods, so the files name %s. Machines do not use "+
		"the cluster DNS:\nadd this name with the clusterIP of the Service to /etc/hosts, or give another address with "+
		"--host.\n", s.Host)
	return []nodeconfig.Endpoint{{Host: s.Host}}, nil
}

// siteCA returns the CA certificates of --ca, or else the certificate of the registry's own CA, or nil. A download of
// the certificate is safe, because the client has verified the server.
func siteCA(c *cli.Context, client *api.Client) ([]byte, error) {
	if file := c.String("ca"); file != "" {
		return cmdutil.ReadCAFile(file)
	}
	if c.String("server") == "" {
		data, err := cmdutil.DataDir(c)
		if err != nil {
			return nil, err
		}
		ca, err := os.ReadFile(datadir.CAFile(data))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		return ca, err
	}
	req, err := http.NewRequestWithContext(c.Context, http.MethodGet, client.Base+"/ca.crt", nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.HTTP.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, nil // the registry has no CA of its own, so runtimes use the CAs of the system
	}
	const caBytesMax = 1 << 20
	return io.ReadAll(io.LimitReader(resp.Body, caBytesMax))
}

// upstreams returns the upstreams that --upstream names, or all upstreams without that flag. A name may also be a
// registry whose images are here without an Upstream object.
func upstreams(c *cli.Context, client *api.Client) (all []nodeconfig.Upstream, err error) {
	kind, err := resource.FindKind("upstream")
	if err != nil {
		return nil, err
	}
	docs, err := client.Objects(c.Context, kind)
	if err != nil {
		return nil, err
	}
	named := c.StringSlice("upstream")
	found := []string{}
	for _, doc := range docs {
		var u struct {
			Metadata struct{ Name string }
			Spec     struct {
				Registry            string
				Offline, ShortNames bool
			}
		}
		if err := json.Unmarshal(doc, &u); err != nil {
			return nil, fmt.Errorf("read response: %w", err)
		}
		name := u.Metadata.Name
		byAddress := strings.Contains(u.Spec.Registry, ":") && slices.Contains(named, u.Spec.Registry)
		if len(named) == 0 || slices.Contains(named, name) || byAddress {
			all = append(all, nodeconfig.Upstream{
				Name: name, Registry: remote.Called(cmp.Or(u.Spec.Registry, name)), Offline: u.Spec.Offline,
				ShortNames: u.Spec.ShortNames, Cache: true,
			})
		}
		found = append(found, name)
	}
	return addNamedRegistries(c, client, all, found)
}

// addNamedRegistries adds the registries of --upstream that have no Upstream object. found has the objects' names.
func addNamedRegistries(
	c *cli.Context, client *api.Client, all []nodeconfig.Upstream, found []string,
) ([]nodeconfig.Upstream, error) {
	for _, name := range c.StringSlice("upstream") {
		byAddress := func(u nodeconfig.Upstream) bool { return strings.Contains(name, ":") && u.Registry == name }
		if slices.Contains(found, name) || slices.ContainsFunc(all, byAddress) {
			continue
		}
		lie, err := imagesLieHere(c, client, name)
		if err != nil {
			return nil, err
		}
		if !lie {
			return nil, cmdutil.Usagef("the registry has no upstream %q, only %v", name, found)
		}
		all = append(all, nodeconfig.Upstream{Name: placeOf(name), Registry: name})
	}
	return all, nil
}

// searched returns the registries in which runtimes search for an image whose name has no host.
func searched(c *cli.Context, client *api.Client) ([]string, error) {
	kind, err := resource.FindKind("image.config")
	if err != nil {
		return nil, err
	}
	docs, err := client.Objects(c.Context, kind)
	if err != nil || len(docs) == 0 {
		return nil, err
	}
	var image struct {
		Spec struct {
			RegistrySources struct{ ContainerRuntimeSearchRegistries []string }
		}
	}
	if err := json.Unmarshal(docs[0], &image); err != nil {
		return nil, fmt.Errorf("read response: %w", err)
	}
	return image.Spec.RegistrySources.ContainerRuntimeSearchRegistries, nil
}

// checkEndpoints returns nil if at least one endpoint answers with a certificate that the runtimes will trust.
func checkEndpoints(c *cli.Context, site nodeconfig.Site) error {
	transport, err := tls.ForeignTransport(site.CA, false)
	if err != nil {
		return err
	}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: answerWait}
	var all error
	for _, e := range site.Endpoints {
		req, err := http.NewRequestWithContext(c.Context, http.MethodGet, e.URL()+"/v2/", nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err == nil {
			_ = resp.Body.Close()
			return nil
		}
		all = errors.Join(all, err)
	}
	return fmt.Errorf("no node of the registry is reachable from this machine:\n%w", all)
}
