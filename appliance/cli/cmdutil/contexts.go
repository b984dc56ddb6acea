package cmdutil

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

const (
	// LocalContext is the name of the context for the registry on this machine. Docker uses the same name.
	LocalContext = "default"
	// metaRemote is the key of the chosen context, a SavedLogin, in the metadata of the app.
	metaRemote = "remote"
)

// Contexts is the content of the file in which skerry login stores the registries of a user.
type Contexts struct {
	Current string       `json:"current,omitempty"` // empty for the registry on this machine
	Remotes []SavedLogin `json:"contexts,omitempty"`

	path string
}

// A SavedLogin is a registry with a login.
type SavedLogin struct {
	Name     string `json:"name"`
	Server   string `json:"server"`
	CA       string `json:"ca,omitempty"`       // file of the CA certificate
	Username string `json:"username,omitempty"` // empty if the password is a token
	Password string `json:"password,omitempty"` // empty if podman or docker has the login
}

// contextsFile returns the path of the file with the contexts, or "" if the user has no home directory.
func contextsFile() string {
	if file := os.Getenv("SKERRY_CONTEXTS"); file != "" {
		return file
	}
	if dir := os.Getenv("XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "skerry", "contexts.yaml")
	}
	if home := homeDir(); home != "" {
		return filepath.Join(home, ".config", "skerry", "contexts.yaml")
	}
	return ""
}

// ReadContexts reads the contexts of the user. If the file does not exist, the list is empty.
func ReadContexts() (*Contexts, error) {
	all := &Contexts{path: contextsFile()}
	text, err := plain.ReadFile(all.path)
	if all.path == "" || errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err == nil {
		err = plain.CheckYAML(text)
	}
	if err == nil {
		err = yaml.UnmarshalStrict(text, all)
	}
	if err != nil {
		return nil, fmt.Errorf("read contexts in %s: %w", all.path, err)
	}
	return all, nil
}

// Write replaces the file. Only the user may read it, because it has passwords.
func (all *Contexts) Write() error {
	if all.path == "" {
		return errors.New("there is no home directory for the credentials; specify a file with SKERRY_CONTEXTS")
	}
	text, err := yaml.Marshal(all)
	if err != nil {
		return err
	}
	path := all.path
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	err = durable.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = ReplaceFile(path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save contexts: %w", err)
	}
	return nil
}

// Find returns the context with a name.
func (all *Contexts) Find(name string) (SavedLogin, error) {
	i := slices.IndexFunc(all.Remotes, func(r SavedLogin) bool { return r.Name == name })
	if i < 0 {
		return SavedLogin{}, fmt.Errorf("there is no context %q; run skerry context list to see what exists", name)
	}
	return all.Remotes[i], nil
}

// Remove deletes a context. If it was the current one, the registry on this machine becomes current.
func (all *Contexts) Remove(name string) {
	all.Remotes = slices.DeleteFunc(all.Remotes, func(r SavedLogin) bool { return r.Name == name })
	if all.Current == name {
		all.Current = ""
	}
}

// InContext returns an action that calls UseContext and then action.
func InContext(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if err := UseContext(c); err != nil {
			return err
		}
		return action(c)
	}
}

// UseContext fills the connection flags that are not set from the chosen context. A second call does nothing.
func UseContext(c *cli.Context) error {
	if c.App.Metadata[metaRemote] != nil {
		return nil
	}
	if err := CleanServer(c); err != nil {
		return err
	}
	r, err := chosenContext(c)
	if err != nil {
		return err
	}
	c.App.Metadata[metaRemote] = r
	for flag, value := range map[string]string{"server": r.Server, caFlag(c): r.CA, "username": r.Username} {
		if value == "" || c.IsSet(flag) {
			continue
		}
		if err := c.Set(flag, value); err != nil {
			return err
		}
	}
	return nil
}

// chosenContext returns the context for a command, or the zero value if --server and --data decide. Flags have
// precedence over variables, and variables over the current context.
func chosenContext(c *cli.Context) (SavedLogin, error) {
	name := c.String("context")
	switch {
	case c.IsSet("from-harbor"): // the command uses no Skerry
		return SavedLogin{}, nil
	case OnCommandLine(c, "context"):
		if OnCommandLine(c, "server") || OnCommandLine(c, "data") {
			return SavedLogin{}, Usagef("--context already selects a registry; omit --server and --data")
		}
	case OnCommandLine(c, "server"), OnCommandLine(c, "data"), c.String("server") != "":
		return SavedLogin{}, nil
	case name == "" && os.Getenv("SKERRY_DATA") != "":
		return SavedLogin{}, nil
	}
	if name == LocalContext {
		return SavedLogin{}, nil
	}
	all, err := ReadContexts()
	if errors.Is(err, fs.ErrPermission) && name == "" { // HOME belongs to another user, as after sudo -E
		return SavedLogin{}, nil
	}
	if err != nil {
		return SavedLogin{}, err
	}
	if name == "" {
		name = all.Current
	}
	if name == "" {
		return SavedLogin{}, nil
	}
	return all.Find(name)
}

// CurrentName returns the name of the current context, or [LocalContext] if none was chosen.
func (all *Contexts) CurrentName() string {
	if all.Current == "" {
		return LocalContext
	}
	return all.Current
}

// UsesContext reports whether a command connects to a registry.
func UsesContext(c *cli.Command) bool {
	return c.Name != "login" && slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
		text, ok := f.(*cli.StringFlag) // f.Names would run a regular expression for each flag, at each start
		return ok && text.Name == "context"
	})
}
