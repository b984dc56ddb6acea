package bundlecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
)

func bundleAttachCommand() *cli.Command {
	return &cli.Command{
		Name:      "attach",
		Usage:     "attach GPG signatures to OpenShift releases that other tools pushed",
		ArgsUsage: "DIR|FILE...",
		Description: "Each file is a signature such as signature-1, or a signature ConfigMap of oc or oc-mirror. The\n" +
			"command finds the releases by their digests. It exits with 3 if a signature is invalid, or if its\n" +
			"release is not in the registry.",
		Flags: cmdutil.ConnectFlags(cmdutil.OutputFlag(), &cli.StringFlag{
			Name: "release-key", EnvVars: []string{"OCP_SIGNATURE_VERIFICATION_PK"},
			Usage: "verify the signatures with the public GPG keys in `FILE` (default: the keys of the UpdateGraph)",
		}),
		Action: bundleAttach,
	}
}

// attachReport is the result of bundle attach.
type attachReport struct {
	Attached []attachedSignature `json:"attached"`
	Lacking  []string            `json:"lacking,omitempty"`
}

type attachedSignature struct {
	Release string `json:"release"`
	Key     string `json:"key,omitempty"` // the fingerprint; "" if the signature is not verified
}

func (r attachReport) write(w io.Writer) {
	for _, a := range r.Attached {
		if a.Key == "" {
			cmdutil.Row(w, "Attached", a.Release, "not verified; the cluster verifies it")
		} else {
			cmdutil.Row(w, "Attached", a.Release, "signed by "+a.Key)
		}
	}
	leftOut(w, r.Lacking)
	if len(r.Attached) > 0 {
		cmdutil.Row(w, "Next", "skerry node-config openshift | oc apply -f -")
	}
}

func bundleAttach(c *cli.Context) error {
	if c.NArg() == 0 {
		return cmdutil.Usagef("%s needs DIR|FILE", c.Command.FullName())
	}
	var signatures []releaseSignature
	for _, name := range c.Args().Slice() {
		some, err := readReleaseSignatures(name)
		if err != nil {
			return err
		}
		signatures = append(signatures, some...)
	}
	client, err := cmdutil.Connect(c)
	if err != nil {
		return err
	}
	a := attacher{to: cmdutil.BundleTarget(client), report: attachReport{Attached: []attachedSignature{}}}
	if a.keys, err = trustedReleaseKeys(c); err != nil {
		return err
	}
	if a.releases, err = client.Releases(c.Context); err != nil {
		return err
	}
	for _, s := range signatures {
		if err := a.attach(c.Context, s); err != nil {
			return fmt.Errorf("%s: %w", s.source, err)
		}
	}
	if err := cmdutil.Show(c, a.report, a.report.write); err != nil || len(a.report.Lacking) == 0 {
		return err
	}
	return cmdutil.ErrFound
}

// trustedReleaseKeys returns the keys of --release-key, or else those of the UpdateGraph, or else none.
func trustedReleaseKeys(c *cli.Context) (release.Keys, error) {
	key, err := releaseKey(c)
	if err != nil {
		return release.Keys{}, err
	}
	if key != "" {
		return release.ParseKeys(key)
	}
	spec, err := appliedUpdateGraph(c)
	if f := new(api.Failure); errors.As(err, &f) && f.Code == http.StatusNotFound {
		return release.Keys{}, nil
	}
	if err != nil {
		return release.Keys{}, err
	}
	return release.ParseKeys(spec.Keys...)
}

// An attacher attaches signatures to the releases of one registry.
type attacher struct {
	to       bundle.Target
	keys     release.Keys
	releases []api.Release
	report   attachReport
}

// attach attaches a signature to each copy of its release, or reports why it does not.
func (a *attacher) attach(ctx context.Context, s releaseSignature) error {
	key, err := a.keys.Verify(s.content, s.subject, time.Now())
	if len(a.keys.Fingerprints()) == 0 || errors.Is(err, release.ErrOldSignature) {
		err = nil
	}
	copies := slices.DeleteFunc(slices.Clone(a.releases), func(r api.Release) bool { return r.Digest != s.subject })
	switch {
	case err != nil:
		a.skip(s, err.Error()+"; check the file and --release-key")
		return nil
	case len(copies) == 0:
		a.skip(s, "release "+s.subject.String()+" not found: push it with a tag such as 4.20.3-x86_64")
	}
	for _, r := range copies {
		if err := a.push(ctx, string(r.Repository), s); err != nil {
			return err
		}
		a.report.Attached = append(a.report.Attached, attachedSignature{fmt.Sprintf("%s:%s", r.Repository, r.Tag), key})
	}
	return nil
}

func (a *attacher) skip(s releaseSignature, why string) {
	a.report.Lacking = append(a.report.Lacking, s.source+": "+why)
}

// push stores a signature in the form that a bundle has.
func (a *attacher) push(ctx context.Context, repository string, s releaseSignature) error {
	text, err := a.to.Tagged(ctx, repository, s.subject.String())
	if err != nil || text == nil {
		return cmp.Or(err, errors.New("the release was deleted meanwhile"))
	}
	mediaType := cmp.Or(manifest.Stored(text).MediaType, ocispec.MediaTypeImageManifest)
	subject := ocispec.Descriptor{MediaType: mediaType, Digest: s.subject, Size: int64(len(text))}
	artifact := payload.Signature(subject, s.content)
	for _, content := range artifact.Blobs {
		blob := ocispec.Descriptor{Digest: digest.FromBytes(content), Size: int64(len(content))}
		open := func(at int64) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content[at:])), nil }
		if err := a.to.PushBlob(ctx, repository, blob, open); err != nil {
			return err
		}
	}
	return a.to.PushManifest(ctx, repository, "", artifact.Manifest)
}
