package bundlecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls/certfile"
)

const (
	// The update service of the vendor of OpenShift, and its store of signatures.
	graphDefault      = "https://api.openshift.com/api/upgrades_info/v1/graph"
	signaturesDefault = "https://mirror.openshift.com/pub/openshift-v4/signatures/openshift/release"
	// servicePatience is how long a request to one of these may fail.
	servicePatience = 30 * time.Second
)

// releaseFlags returns the flags for releases of OpenShift. The variables are those of oc-mirror.
func releaseFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "graph", EnvVars: []string{"UPDATE_URL_OVERRIDE"},
			Usage: "take the versions of OpenShift from `SOURCE`: the URL of an update service, or a file, directory or " +
				"image with graph data (default: the service of Red Hat)",
		},
		&cli.StringFlag{
			Name: "signatures", EnvVars: []string{"OCP_SIGNATURE_URL"},
			Usage: "fetch the GPG signatures of OpenShift releases from the store at `URL` (default: the store of Red Hat)",
		},
		&cli.StringFlag{
			Name: "release-key", EnvVars: []string{"OCP_SIGNATURE_VERIFICATION_PK"},
			Usage: "check these signatures with the public GPG keys in `FILE` (default: the keys in each release)",
		},
	}
}

// updateService returns the sources that [releaseFlags] name. It does not connect yet.
func updateService(c *cli.Context) (u imageset.Updates, err error) {
	network := remote.NewNetwork()
	u = imageset.Updates{
		URL: cmp.Or(c.String("graph"), graphDefault), Chosen: c.String("graph") != "",
		Signatures: c.String("signatures"), VendorSignatures: signaturesDefault, Patience: servicePatience,
		HTTP:     &http.Client{Transport: graphTransport{network, c.StringSlice("insecure")}},
		Insecure: c.StringSlice("insecure"),
		Selected: func(s imageset.Selection) { showReleases(c, s) },
	}
	if u.Signatures != "" && !strings.HasPrefix(u.Signatures, "https://") && !strings.HasPrefix(u.Signatures, "http://") {
		return u, cmdutil.Usagef("--signatures or OCP_SIGNATURE_URL: expected a URL such as %s", signaturesDefault)
	}
	u.Key, err = releaseKey(c)
	return u, err
}

// releaseKey returns the public keys of --release-key, or "" without that flag.
func releaseKey(c *cli.Context) (string, error) {
	name := c.String("release-key")
	if name == "" {
		return "", nil
	}
	text, err := plain.ReadFile(name)
	if err == nil {
		_, err = release.ParseKeys(string(text))
	}
	if err == nil && strings.Contains(string(text), "PRIVATE KEY") { // it would be copied into the bundle
		err = errors.New("it has a private key: export only the public key, with gpg --export --armor")
	}
	if err != nil {
		return "", fmt.Errorf("--release-key %s: %w", name, err)
	}
	return string(text), nil
}

// graphTransport reaches an update service with the proxies, the CAs and the limits for addresses of registries.
type graphTransport struct {
	network  *remote.Network
	insecure []string
}

// RoundTrip implements [http.RoundTripper].
func (g graphTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	host, by := r.URL.Host, ""
	insecure := slices.ContainsFunc(g.insecure, func(named string) bool { return naming.SameHost(named, host) })
	if r.Response != nil {
		by = r.Response.Request.URL.Host
	}
	t, err := cmdutil.ForeignTransport(host, insecure)
	if err != nil {
		return nil, err
	}
	t.DisableKeepAlives = true // the transport serves one request
	answer, err := g.network.Over(t, by).RoundTrip(r)
	if certfile.UnknownAuthority(err) {
		return nil, fmt.Errorf("%w; %s", err, cmdutil.SaveCAAdvice(host))
	}
	return answer, err
}

// beforeResult returns the writer for lines that come before the result of a command.
func beforeResult(c *cli.Context) io.Writer {
	if format := c.String("output"); format == "json" || format == "yaml" {
		return c.App.ErrWriter
	}
	return c.App.Writer
}

// showReleases prints the releases of a channel, so that the user can stop a download that is too large.
func showReleases(c *cli.Context, s imageset.Selection) {
	w, between := beforeResult(c), ", "
	if s.Path {
		between = " -> "
	}
	_, _ = fmt.Fprintf(w, "%s: %s for %s: %s\n", plain.Line(s.Channel), cmdutil.Count(len(s.Versions), "release"),
		s.Architecture, plain.Line(strings.Join(s.Versions, between)))
	for _, r := range s.Risks {
		_, _ = fmt.Fprintf(w, "  the update from %s to %s has the known risk %s\n", r.From, r.To,
			plain.Line(r.Name+" "+r.URL))
	}
}

// showSize prints the size of a bundle with releases, before their layers are fetched.
func showSize(c *cli.Context, r imageset.Releases, bytes int64) {
	if n := r.Count(); n > 0 {
		_, _ = fmt.Fprintf(beforeResult(c), "the bundle with %s will have %s\n", cmdutil.Count(n, "release"),
			human.Size(bytes))
	}
}

// showKeys lists the keys with which the releases were checked.
func showKeys(w io.Writer, r imageset.Releases) {
	advice := ", from the release: compare it with the vendor's"
	if r.UpdateGraph != "" {
		advice += " before you apply " + r.UpdateGraph
	}
	for _, k := range r.Keys {
		if k.FromRelease {
			cmdutil.Row(w, "Key", k.Fingerprint+advice)
		} else {
			cmdutil.Row(w, "Key", k.Fingerprint+", from --release-key")
		}
	}
}

// updateGraphStep returns what the administrator must do so that the update service uses the graph data and the
// releases that a load has brought. It returns "" if nothing is to do.
func updateGraphStep(c *cli.Context, from bundle.Source, r bundle.LoadReport) string {
	into := bundle.Loader{Prefix: c.String("to")}.Into
	repository, d := into(payload.GraphDataRepository), graphDataIn(from)
	name := repository + ":" + payload.GraphDataTag
	if slices.Contains(r.Kept, name) || slices.ContainsFunc(slices.Concat(r.Refused, r.Damaged),
		func(one bundle.Refusal) bool { return one.Name == name }) {
		d = ""
	}
	releases := signedReleaseRepositories(from)
	if d == "" && len(releases) == 0 {
		return ""
	}
	spec, err := appliedUpdateGraph(c)
	if f := new(api.Failure); d != "" && errors.As(err, &f) && f.Code == http.StatusNotFound {
		return firstGraphStep(c)
	}
	var fields []string
	purpose := "to offer the new releases: "
	if in, used := spec.Data(); d != "" && (string(in) != repository || used != d) {
		fields = append(fields, fmt.Sprintf(`"graphData": "%s@%s"`, repository, d))
		purpose = "to use the new graph data: "
	}
	all := slices.Clone(spec.Repositories)
	for _, one := range releases {
		if !slices.Contains(all, into(one)) {
			all = append(all, into(one))
		}
	}
	if err == nil && len(all) > len(spec.Repositories) { // a patch replaces the list, so the old list must be known
		fields = append(fields, `"repositories": ["`+strings.Join(all, `", "`)+`"]`)
	}
	if len(fields) == 0 {
		return ""
	}
	return purpose + plain.Command("skerry", "patch", "updategraph", resource.SingleName, "-p",
		`{"spec": {`+strings.Join(fields, ", ")+`}}`)
}

// signedReleaseRepositories returns the repositories of a source that have GPG signatures of releases.
func signedReleaseRepositories(from bundle.Source) (names []string) {
	isSignature := func(m bundle.Manifest) bool {
		if len(m.Tags) > 0 || m.Child || m.Pinned {
			return false
		}
		text, _ := from.Document(m.Digest) // the load has reported a corrupt manifest
		return manifest.Stored(text).ArtifactType == payload.SignatureType
	}
	for _, r := range from.Repositories() {
		if _, err := meta.ParseRepoName(r.Name); err == nil && slices.ContainsFunc(r.Manifests, isSignature) {
			names = append(names, r.Name)
		}
	}
	return names
}

// graphDataIn returns the digest of the graph data in a source, or "".
func graphDataIn(from bundle.Source) digest.Digest {
	for _, r := range from.Repositories() {
		for _, m := range r.Manifests {
			if r.Name == payload.GraphDataRepository && slices.Contains(m.Tags, payload.GraphDataTag) {
				return m.Digest
			}
		}
	}
	return ""
}

func appliedUpdateGraph(c *cli.Context) (spec resource.UpdateGraphSpec, err error) {
	client, err := cmdutil.Connect(c)
	if err != nil {
		return spec, err
	}
	kind, _ := resource.KindOf(resource.UpdateGraphKind) // the kind exists
	doc, err := client.Object(c.Context, kind, resource.SingleName)
	if err != nil {
		return spec, err
	}
	return resource.ReadUpdateGraph(doc)
}

// firstGraphStep returns how to turn on the update service, or "" if the bundle has no file for it.
func firstGraphStep(c *cli.Context) string {
	dir := c.Args().First()
	if !bundle.IsBundle(dir) { // the arguments are the files of the bundle
		dir = filepath.Dir(dir)
	}
	file := filepath.Join(dir, bundle.UpdateGraphName)
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	first := "compare the keys with the vendor's"
	if prefix := c.String("to"); prefix != "" {
		first += ", put " + prefix + "/ before the repositories in the file"
	}
	return "to offer updates to clusters, " + first + ", and run: " + plain.Command("skerry", "apply", "-f", file)
}
