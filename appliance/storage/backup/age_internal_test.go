//go:build system

package backup

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/trust/encryption"
)

func TestTheAgeProgramDecryptsABackup(t *testing.T) {
	run := func(name string, args ...string) []byte {
		return must(exec.CommandContext(t.Context(), name, args...).Output())
	}
	key := filepath.Join(t.TempDir(), "key")
	run("age-keygen", "-o", key)
	s := newSite(t)
	s.to = must(encryption.ParseRecipients([]string{string(run("age-keygen", "-y", key))}))
	s.add(0, "a")
	for name, want := range map[string][]byte{"meta.db.age": s.db, "tls/ca.key.age": []byte("secret")} {
		if !bytes.Equal(run("age", "-d", "-i", key, filepath.Join(s.path, snapshotPath(1), name)), want) {
			t.Errorf("%s has other content", name)
		}
	}
	d := must(OpenDir(s.path))
	defer d.Close()
	identities := must(encryption.ParseIdentities(must(os.ReadFile(key))))
	if v := must(d.Check(t.Context(), 0, quiet(), identities...))[0]; !v.Good() {
		t.Errorf("check: %+v", v)
	}
}
