package nodeconfig

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

// hostSettings is a hosts.toml, or one host in it.
type hostSettings struct {
	Capabilities []string
	SkipVerify   bool `toml:"skip_verify"` // only its type is checked
	CA, Client   any  // a file, or a list
	Host         map[string]hostSettings
}

// checkHosts returns an error if containerd would reject a hosts.toml. One bad host stops the pulls from all hosts.
func (m Machine) checkHosts(r Runtime, f File) error {
	var top hostSettings
	if err := toml.Unmarshal(f.Content, &top); err != nil {
		return err
	}

	dir := path.Dir(f.Path)
	err := m.checkHost(r, dir, top)
	for _, name := range slices.Sorted(maps.Keys(top.Host)) {
		err = errors.Join(err, m.checkHost(r, dir, top.Host[name]))
	}
	return err
}

func (m Machine) checkHost(r Runtime, dir string, h hostSettings) error {
	for _, capability := range h.Capabilities {
		if !slices.Contains([]string{"pull", "resolve", "push", "referrers"}, strings.ToLower(capability)) {
			return fmt.Errorf("the capability %q is unknown", capability)
		}
	}

	for _, ca := range asList(h.CA) {
		if ca == mirrorCA || ca == hiddenCA {
			continue // the plan has it
		}
		if text, visible := m.readOwnPEM(r, dir, ca); visible && !hasCertificate(text) {
			return fmt.Errorf("%v is missing, or has no certificate in PEM format", ca)
		}
	}

	for _, pair := range asList(h.Client) {
		text, visible := m.readOwnPEM(r, dir, pair)
		complete := hasCertificate(text) && hasPrivateKey(text)
		if visible && !complete {
			return fmt.Errorf("the client certificate or its key is missing in %v", pair)
		}
	}
	return nil
}

// readOwnPEM joins the files that a setting names. It omits the content that this package has written, because the next
// installation may remove that. visible is false if only the runtime may be able to read a file.
func (m Machine) readOwnPEM(r Runtime, dir string, setting any) (text []byte, visible bool) {
	for _, item := range asList(setting) {
		file, _ := item.(string)
		if !path.IsAbs(file) {
			file = path.Join(dir, file)
		}

		// Below a root, as in a pod, only certs.d is sure to be there.
		target, _ := os.Readlink(filepath.Join("/", m.Root, file)) // "" unless it is a link
		elsewhere := target != "" || !below(file, path.Dir(dir))
		if m.Root != "" && elsewhere {
			return nil, false
		}

		j, err := m.job(r, File{Path: file})
		if errors.Is(err, fs.ErrPermission) {
			return nil, false
		}
		text = slices.Concat(text, j.base, []byte("\n"))
	}
	return text, true
}

func hasCertificate(text []byte) bool { return x509.NewCertPool().AppendCertsFromPEM(text) }

func hasPrivateKey(text []byte) bool { return bytes.Contains(text, []byte("PRIVATE KEY-----")) }

// asList returns the items of a setting that is absent, one value, or a list.
func asList(setting any) []any {
	if list, is := setting.([]any); is || setting == nil {
		return list
	}
	return []any{setting}
}
