package bundlecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/opencontainers/go-digest"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

var errNoSignatures = errors.New("expected a GPG signature such as signature-1, or a ConfigMap with signatures")

// A releaseSignature is an unverified GPG signature from a file.
type releaseSignature struct {
	source  string // the file, and the key in its ConfigMap
	subject digest.Digest
	content []byte
}

// readReleaseSignatures reads the signatures in a file, or in all files below a directory.
func readReleaseSignatures(name string) (all []releaseSignature, err error) {
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		return readSignatureFile(name)
	}
	err = filepath.WalkDir(name+"/", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || archive.SystemFile(entry.Name()) {
			return err
		}
		some, err := readSignatureFile(file)
		all = append(all, some...)
		return err
	})
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%s has no files: name the directory with the signatures", name)
	}
	return all, err
}

// readSignatureFile reads one signature, or ConfigMaps with signatures.
func readSignatureFile(file string) (all []releaseSignature, err error) {
	text, err := plain.ReadBytes(file, plain.FileBytesMax)
	if err != nil {
		return nil, err
	}
	if subject, err := release.Subject(text); err == nil && len(text) <= payload.SignatureBytesMax {
		return []releaseSignature{{file, subject, text}}, nil
	}
	objects, _ := resource.Objects(plain.Text(text)) // any other file has no signatures
	for _, o := range objects {
		var configMap struct {
			BinaryData map[string][]byte `json:"binaryData"`
		}
		if err := yaml.Unmarshal(o.Text, &configMap); err != nil {
			return nil, fmt.Errorf("%s: %w: %w", file, errNoSignatures, err)
		}
		for _, key := range slices.Sorted(maps.Keys(configMap.BinaryData)) {
			s := releaseSignature{source: file + ": " + key, content: configMap.BinaryData[key]}
			if s.subject, err = release.Subject(s.content); err != nil || len(s.content) > payload.SignatureBytesMax {
				return nil, fmt.Errorf("%s is not a GPG signature: export the ConfigMap again", s.source)
			}
			all = append(all, s)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: %w", file, errNoSignatures)
	}
	return all, nil
}
