package imageset

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

const (
	// vendorPrefix begins the names of the release images whose signatures are in the store of the vendor.
	vendorPrefix = "quay.io/openshift-release-dev/"
	// keyField begins the fields with keys in the ConfigMap release-verification.
	keyField = "verifier-public-key-"
)

// signatureStore returns the URL of the store that has the signatures of a release, or "" if none is known.
func (ft *fetcher) signatureStore(image string) string {
	switch {
	case ft.Signatures == "" && ft.skerry != nil:
		at := siblingURL(ft.skerry, "signatures")
		at.RawQuery = ""
		return at.String()
	case ft.Signatures == "" && strings.HasPrefix(image, vendorPrefix):
		return ft.VendorSignatures
	}
	return ft.Signatures
}

// addSignatures adds the valid GPG signatures of a release to the set. If there is none, the set lacks it. A store that
// the user has not named is asked only for a release with a key, because no cluster verifies other releases.
func (ft *fetcher) addSignatures(ctx context.Context, files Files, image string) {
	what := "the GPG signature of " + image
	store := ft.signatureStore(image)
	keys, err := ft.keysOf(ctx, files, image)
	switch {
	case len(keys) == 0 && err == nil && ft.Signatures == "":
		return
	case store == "":
		ft.set.note("%s, unless its registry has it: a cluster needs it for an update, so give --signatures URL", what)
		return
	case err == nil:
		err = ft.fetchSignatures(ctx, store, image, keys)
	}
	for _, key := range keys {
		ft.seen = withOnce(ft.seen, key)
	}
	switch {
	case err == nil:
		if _, tag, d, _ := remote.Cut(image); tag == "" && d != "" {
			ft.set.note("a tag for %s: clusters get the signatures of tagged releases, so write NAME:VERSION-ARCH@DIGEST", image)
		}
	case errors.Is(err, release.ErrOldSignature):
		ft.set.note("the check of %s: %v; the signature is in the bundle", what, err)
	case errors.Is(err, ft.storeErr) && ft.Signatures == "" && !ft.asked: // such a file needs no host but the registry
		ft.set.note("%s: %v; a cluster needs it for an update", what, err)
	default:
		ft.set.Lacking = append(ft.set.Lacking, fmt.Sprintf("%s: %v; without it no cluster updates to this release",
			what, err))
	}
}

func withOnce(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}

// fetchSignatures adds the signatures of a store that one of the keys has made, and those that cannot be checked here.
// It returns an error unless a signature is valid.
func (ft *fetcher) fetchSignatures(ctx context.Context, store, image string, keys []string) error {
	subject, _, err := ft.From.Manifest(ctx, image)
	if err != nil {
		return err
	}
	all, failed := ft.download(ctx, store, subject.Digest)
	valid := false
	for _, signature := range all {
		err := ft.verify(signature, subject.Digest, keys)
		old := errors.Is(err, release.ErrOldSignature)
		if err == nil || old || len(keys) == 0 {
			a := payload.Signature(subject, signature)
			ft.set.Made = append(ft.set.Made, bundle.Made{Manifests: [][]byte{a.Manifest}, Blobs: a.Blobs})
		}
		valid = valid || err == nil
		if failed == nil || old {
			failed = err
		}
	}
	if !valid {
		return failed
	}
	if ft.storeErr != nil { // a cluster may trust only the key of a later signature
		ft.set.Lacking = append(ft.set.Lacking, fmt.Sprintf("any further GPG signatures of %s: %v", image, ft.storeErr))
	}
	return nil
}

// download returns the signatures that a store has for a release. It returns an error if there is none, or if the store
// fails. A store that has failed is not asked again, because each release would wait for it.
func (ft *fetcher) download(ctx context.Context, store string, d digest.Digest) (all [][]byte, err error) {
	at, err := parseService(store)
	if err != nil {
		return nil, fmt.Errorf("the store of signatures: %w: correct --signatures", err)
	}
	for n := 1; n <= payload.SignaturesMax && ft.storeErr == nil; n++ {
		file := at.JoinPath(d.Algorithm().String()+"="+d.Encoded(), fmt.Sprint("signature-", n))
		signature, _, err := ft.get(ctx, request{at: file, limit: payload.SignatureBytesMax})
		answer := new(statusError)
		if errors.As(err, &answer) && (answer.status == http.StatusNotFound ||
			len(all) > 0 && remote.Rejected(&remote.Error{Status: answer.status})) { // buckets respond with 403
			break
		}
		if errors.Is(err, plain.ErrLimit) {
			return all, fmt.Errorf("%s: %w: check --signatures", redactURL(file), err)
		}
		if err != nil {
			ft.storeErr = fmt.Errorf("%s: %w; try again, or name another store with --signatures URL", redactURL(at), err)
			break
		}
		all = append(all, signature)
	}
	if len(all) == 0 && ft.storeErr == nil {
		return nil, fmt.Errorf("%s has none: check --signatures", redactURL(at))
	}
	return all, ft.storeErr
}

// verify returns an error unless one of the keys has made the signature. It remembers that key.
func (ft *fetcher) verify(signature []byte, d digest.Digest, keys []string) error {
	if len(keys) == 0 {
		return errors.New("the release has no key to check it with: give --release-key FILE")
	}
	ring, err := release.ParseKeys(keys...)
	if err != nil {
		return err
	}
	fingerprint, err := ring.Verify(signature, d, time.Now())
	for _, key := range keys {
		if err == nil && slices.Contains(fingerprints(key), fingerprint) {
			ft.good = withOnce(ft.good, key)
		}
	}
	return err
}

// fingerprints returns the fingerprints of the keys in a text, or none if the text cannot be parsed.
func fingerprints(armored string) []string {
	ring, _ := release.ParseKeys(armored)
	return ring.Fingerprints()
}

// keysOf returns the keys with which the signatures of a release are checked, in ASCII armor.
func (ft *fetcher) keysOf(ctx context.Context, files Files, image string) (keys []string, err error) {
	if ft.Key != "" {
		return []string{ft.Key}, nil
	}
	err = files(ctx, image, nil, releaseFolder, func(_ string, r io.Reader) error {
		text, err := io.ReadAll(io.LimitReader(r, objectBytesMax))
		if err != nil || !bytes.Contains(text, []byte(keyField)) {
			return err
		}
		if keys = keysIn(text); len(keys) > 0 {
			return fs.SkipAll
		}
		return nil
	})
	return keys, err
}

// keysIn returns the keys in a file that has the ConfigMap release-verification.
func keysIn(text []byte) (keys []string) {
	objects, _ := resource.Objects(text) // another file may mention the field
	for _, o := range objects {
		var object struct {
			Data map[string]string `json:"data"`
		}
		if yaml.Unmarshal(o.Text, &object) != nil {
			continue
		}
		for _, field := range slices.Sorted(maps.Keys(object.Data)) {
			if strings.HasPrefix(field, keyField) {
				keys = append(keys, object.Data[field])
			}
		}
	}
	return keys
}

// addUpdateGraph adds the keys to the summary. If the set has keys and graph data, it also adds the file with the
// object that turns on the update service. A key that has signed no release counts only if no key has.
func (ft *fetcher) addUpdateGraph(releases []string) error {
	summary := &ft.summary
	spec := resource.UpdateGraphSpec{GraphData: ft.summary.GraphData}
	if len(ft.good) == 0 {
		ft.good = ft.seen
	}
	head := "# Turns on the update service for OpenShift. First compare each fingerprint with that of the vendor.\n"
	for _, key := range ft.good {
		for _, f := range fingerprints(key) {
			spec.Keys = withOnce(spec.Keys, key)
			if k := (Key{Fingerprint: f, FromRelease: ft.Key == ""}); !slices.Contains(summary.Keys, k) {
				summary.Keys = append(summary.Keys, k)
				head = head + "#   " + f + "\n"
			}
		}
	}
	if len(spec.Keys) == 0 || spec.GraphData == "" {
		return nil
	}
	var wrong error
	for _, image := range releases {
		name, err := bundle.RepositoryOf(image)
		spec.Repositories = withOnce(spec.Repositories, name)
		wrong = cmp.Or(wrong, err)
	}
	text, err := yaml.Marshal(map[string]any{
		"apiVersion": "skerry.dev/v1", "kind": resource.UpdateGraphKind,
		"metadata": map[string]string{"name": resource.SingleName}, "spec": spec,
	})
	summary.UpdateGraph = bundle.UpdateGraphName
	ft.set.Files = map[string][]byte{bundle.UpdateGraphName: append([]byte(head), text...)}
	return cmp.Or(wrong, err)
}
