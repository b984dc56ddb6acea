package cmdutil

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestLoginsAreWherePodmanAndDockerKeepThem(t *testing.T) {
	for name, c := range map[string]struct {
		env  map[string]string
		home string
		want []string
	}{
		"session": {
			env: map[string]string{"XDG_RUNTIME_DIR": "/run/user/1000"}, home: "/home/ann",
			want: []string{
				"/run/user/1000/containers/auth.json", "/home/ann/.config/containers/auth.json",
				"/home/ann/.docker/config.json", "/home/ann/.dockercfg", "/run/containers/1000/auth.json",
			},
		},
		"sudo or cron": {
			home: "/home/ann",
			want: []string{
				"/run/containers/1000/auth.json", "/home/ann/.config/containers/auth.json",
				"/home/ann/.docker/config.json", "/home/ann/.dockercfg", "/run/user/1000/containers/auth.json",
			},
		},
		"other directories": {
			env: map[string]string{"XDG_CONFIG_HOME": "/etc/ann", "DOCKER_CONFIG": "/etc/docker"}, home: "/home/ann",
			want: []string{
				"/run/containers/1000/auth.json", "/etc/ann/containers/auth.json",
				"/etc/docker/config.json", "/home/ann/.dockercfg", "/run/user/1000/containers/auth.json",
			},
		},
		"no home": {want: []string{"/run/containers/1000/auth.json", "/run/user/1000/containers/auth.json"}},
	} {
		getenv := func(variable string) string { return c.env[variable] }
		if got := authFiles(getenv, c.home, 1000); !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

// The logins of all places count, and a damaged file does not hide the others.
func TestLoginsOfAllPlacesAreRead(t *testing.T) {
	home := t.TempDir()
	for name, text := range map[string]string{
		"run/containers/auth.json":     `{"auths": {"run.example": {"auth": "YTpi"}}}`,
		".config/containers/auth.json": `{"auths": {"config.example": {"auth": "YTpi"}}}`,
		".docker/config.json":          `damaged`,
		".dockercfg":                   `{"https://old.example/v1/": {"auth": "YTpi"}}`,
	} {
		name = filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, value := range map[string]string{
		"HOME": home, "XDG_RUNTIME_DIR": filepath.Join(home, "run"), "XDG_CONFIG_HOME": "", "DOCKER_CONFIG": "",
		"DOCKER_AUTH_CONFIG": `{"auths": {"variable.example": {"auth": "YTpi"}}}`,
	} {
		t.Setenv(name, value)
	}
	logins, err := ReadLogins("")
	if err != nil {
		t.Fatal(err)
	}
	none := len(logins.Of("none.example", "team/app")) // the entry for the damaged file
	for _, host := range []string{"variable.example", "run.example", "config.example", "old.example"} {
		if len(logins.Of(host, "team/app")) != none+1 {
			t.Errorf("there is no login for %s", host)
		}
	}
}

func TestHelpersOfRegistriesConfAreAsked(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "registries.conf.d"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"registries.conf":          "# credential-helpers = [\"none\"]\nunqualified-search-registries = [\"quay.io\"]\n",
		"registries.conf.d/a.conf": "credential-helpers = [\n  \"containers-auth.json\",\n  'ecr-login',\n]\n[[registry]]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := credentialHelpers(dir, filepath.Join(dir, "none")); !slices.Equal(got, []string{"ecr-login"}) {
		t.Errorf("got %q", got)
	}
}
