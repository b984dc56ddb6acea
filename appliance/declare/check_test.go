package declare_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/declare"
)

func TestADirectoryIsCheckedWithoutARegistry(t *testing.T) {
	const (
		password = "$2b$10$0yrgxe98NR/SYenjRKh7NuhxnSzrIdV8oEabFbzqdLrZapRe7SOCK"
		token    = "sha256$$4VP1Dnk02oGLHaqbX15Reg9C6ABN/WJVrltbeBYAM9k"
		group    = "subject: {kind: Group, name: g}, "
	)
	for _, c := range []struct{ kind, spec, want string }{
		{"User", `passwordHash: "` + password + `\n"`, ""},
		{"User", "passwordHash: (hidden)", ""},
		{"Token", `expires: never, secretHash: "` + token + `\n"`, ""},
		{"RoleBinding", group + "role: registry-viewer, repositories: [a]", ""},
		{"User", "passwordHash: 'a:" + password + "'", "remove the name and the colon"},
		{"User", "passwordHash:" + password, "put a colon and a space"},
		{"User", "passwordHash: ' '", "not bcrypt"},
		{"User", "groups: ['']", "invalid name"},
		{"Token", "expires: never, secretHash: " + password, "expected a hash"},
		{"RoleBinding", group + "role: viewer, repositories: [a]", `there is no role "viewer"`},
		{"Namespace", "title: " + strings.Repeat("a", 10_000), "title"},
		{"TagRule", "repositories: [a], tags: '[v'", "can match no tag"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "a.yaml")
		text := "apiVersion: access.skerry.dev/v1\nkind: " + c.kind + "\nmetadata: {name: a}\nspec: {" + c.spec + "}\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		switch err := declare.CheckDirectory(dir); {
		case err == nil && c.want == "":
		case err == nil, c.want == "", !strings.HasPrefix(err.Error(), file+", line 1: "),
			!strings.Contains(err.Error(), c.want), strings.Contains(err.Error(), password):
			t.Errorf("%.100s: the error is %v, want %q", c.spec, err, c.want)
		}
	}
}

func TestTheAttributeFilesOfMacOSAreSkipped(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.yaml":   "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n",
		".b.yaml":  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\n",
		"._a.yaml": "\x00\x05\x16\x07\x00\x02\x00\x00Mac OS X",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if objects, err := new(declare.Reader).Read(dir); err != nil || len(objects) != 2 {
		t.Errorf("got %d objects and %v, want a and b", len(objects), err)
	}
}
