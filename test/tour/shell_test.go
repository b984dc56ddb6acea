//go:build directories

package tour_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
	"skerry.dev/skerry/test/tour"
)

func TestTourFromAShell(t *testing.T) {
	t.Setenv("SKERRY_CONFIG", os.DevNull)
	dir := t.TempDir()
	use := tour.Use{
		IP: "127.0.0.1", Expose: func(address string) string { return address },
		FileDir: dir, BackupDir: filepath.Join(dir, "backup"), AuditLog: filepath.Join(dir, "audit.log"),
	}
	use.Start = func(settings tour.Settings) tour.Registry {
		for name, content := range settings.Files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		objects := t.TempDir()
		for name, content := range settings.Objects {
			if err := os.WriteFile(filepath.Join(objects, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		settings.Values["objects-dir"] = objects
		s := skerry.New(t, skerry.Options{Args: flags(settings)})
		s.Must("backup", "init", use.BackupDir+"/")
		s.Restart()
		return tour.Registry{
			Address: s.Addr, CA: read(t, s.CA), User: s.User, Password: s.Password,
			AuditLog: func() string { return read(t, use.AuditLog) },
			Exec: func(input, arguments string) (string, error) {
				cmd := exec.CommandContext(t.Context(), s.Options.Binary, strings.Fields(arguments)...)
				cmd.Env, cmd.Stdin = append(os.Environ(), "SKERRY_DATA="+s.Options.Data), strings.NewReader(input)
				out, err := cmd.CombinedOutput()
				return string(out), err
			},
		}
	}
	tour.Run(t, use)
}

func flags(settings tour.Settings) (args []string) {
	for name, value := range settings.Values {
		list, isList := value.([]string)
		if !isList {
			list = []string{value.(string)}
		}
		for _, item := range list {
			args = append(args, "--"+name+"="+item)
		}
	}
	return args
}

func read(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
