package settings_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/daemon/settings"
)

func TestAStartInAPodSaysHowToSupplyAPath(t *testing.T) {
	const mount = "not found; in a pod, mount a volume"
	for setting, advice := range map[string]string{
		"audit-log: DIR/missing/audit.log":                        "such as /var/lib/skerry/audit.log",
		"client-ca: DIR/ca.crt":                                   "ca.crt " + mount,
		"oidc-issuer-files: [DIR/dex.yaml]":                       "dex.yaml " + mount,
		"tls: files\ntls-cert: DIR/tls.crt\ntls-key: DIR/tls.key": "tls.key " + mount,
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "skerry.yaml")
		if err := os.WriteFile(file, []byte(strings.ReplaceAll("data: DIR/data\n"+setting, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		for apiServer, want := range map[string]bool{"127.0.0.1": true, "": false} {
			t.Setenv("KUBERNETES_SERVICE_HOST", apiServer)
			conf, err := settings.Load(settings.Sources{File: file})
			if err == nil {
				err = conf.CheckStart(t.Context())
			}
			if got := fmt.Sprint(conf.WithPathAdvice(err)); err == nil || strings.Contains(got, advice) != want {
				t.Errorf("%s, in a pod: %t: %s", setting, want, got)
			}
		}
	}
}
