package daemon

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/appliance/diagnose"
)

// An archive must not contain a secret setting, or a secret from a file that a setting names, even if it was logged.
func TestNoSecretSettingIsInADiagnosis(t *testing.T) {
	conf := &settings.Configuration{Values: settings.Defaults()}
	conf.Table = settings.Table(&conf.Values)
	secrets := map[string]string{}
	for _, s := range conf.Table {
		if s.Secret {
			secrets[s.Key] = "needle-of-" + s.Key + ` with "quotes"`
			if err := s.Value.Set([]string{secrets[s.Key]}); err != nil {
				t.Fatalf("%s: %v", s.Key, err)
			}
		}
	}
	if len(secrets) < 3 {
		t.Fatalf("only %d settings are secret", len(secrets))
	}
	dir := t.TempDir()
	conf.Values.Data, conf.Values.Peers.SecretFile = dir, filepath.Join(dir, "secret")
	conf.Values.Storage.KeyFile = filepath.Join(dir, "credentials")
	for file, text := range map[string]string{
		"secret": "needle-in-cluster-secret-file\n", "admin-password": "needle-in-admin-password\n",
		"credentials": "[default]\naws_secret_access_key = needle-in-storage-key-file\n",
	} {
		secrets[file] = strings.Fields(text)[len(strings.Fields(text))-1]
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, format := range []string{"text", "json"} {
		p := &process{}
		p.inForce.Store(conf)
		log := newCopiedLogger(io.Discard, &p.recent, format, slog.LevelInfo)
		log.Info("a visible line")
		for _, secret := range secrets {
			log.Info("a setting", "value", secret, "quoted", "is "+secret, "err", errors.New("GET https://x.example/?a="+secret))
		}
		archive, err := diagnose.Stopped("node", p.describe(), nil, errors.New("cannot use "+secrets["storage-key"]))
		if err != nil {
			t.Fatal(err)
		}
		zip, err := gzip.NewReader(bytes.NewReader(archive))
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(zip)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"a visible line", "storage-key  ", "(secret)", "grace  "} {
			if !bytes.Contains(text, []byte(want)) {
				t.Errorf("the archive has no %q", want)
			}
		}
		if at := bytes.Index(text, []byte("needle")); at >= 0 {
			t.Errorf("a secret is in the archive: %s", text[max(0, at-100):min(len(text), at+100)])
		}
		if _, err := tar.NewReader(bytes.NewReader(text)).Next(); err != nil {
			t.Error(err)
		}
	}
}
