package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

const (
	// localContext is the name of the context for the registry on this machine. Docker uses the same name.
	localContext = "default"
	// metaRemote is the key of the chosen context, a savedLogin, in the metadata of the app.
	metaRemote = "remote"
)

// contexts is the content of the file in which skerry login stores the registries of a user.
type contexts struct {
	Current string       `json:"current,omitempty"` // empty for the registry on this machine
	Remotes []savedLogin `json:"contexts,omitempty"`

	path string
}

// A savedLogin is a registry with a login.
type savedLogin struct {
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

// readContexts reads the contexts of the user. If the file does not exist, the list is empty.
func readContexts() (*contexts, error) {
	all := &contexts{path: contextsFile()}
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

// write replaces the file. Only the user may read it, because it has passwords.
func (all *contexts) write() error {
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
		err = replaceFile(path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save contexts: %w", err)
	}
	return nil
}

// find returns the context with a name.
func (all *contexts) find(name string) (savedLogin, error) {
	i := slices.IndexFunc(all.Remotes, func(r savedLogin) bool { return r.Name == name })
	if i < 0 {
		return savedLogin{}, fmt.Errorf("there is no context %q; run skerry context list to see what exists", name)
	}
	return all.Remotes[i], nil
}

// remove deletes a context. If it was the current one, the registry on this machine becomes current.
func (all *contexts) remove(name string) {
	all.Remotes = slices.DeleteFunc(all.Remotes, func(r savedLogin) bool { return r.Name == name })
	if all.Current == name {
		all.Current = ""
	}
}

// inContext returns an action that calls useContext and then action.
func inContext(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if err := useContext(c); err != nil {
			return err
		}
		return action(c)
	}
}

// useContext fills the connection flags that are not set from the chosen context. A second call does nothing.
func useContext(c *cli.Context) error {
	if c.App.Metadata[metaRemote] != nil {
		return nil
	}
	if err := cleanServer(c); err != nil {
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
func chosenContext(c *cli.Context) (savedLogin, error) {
	name := c.String("context")
	switch {
	case onCommandLine(c, "context"):
		if onCommandLine(c, "server") || onCommandLine(c, "data") {
			return savedLogin{}, usagef("--context already selects a registry; omit --server and --data")
		}
	case onCommandLine(c, "server"), onCommandLine(c, "data"), c.String("server") != "":
		return savedLogin{}, nil
	case name == "" && os.Getenv("SKERRY_DATA") != "":
		return savedLogin{}, nil
	}
	if name == localContext {
		return savedLogin{}, nil
	}
	all, err := readContexts()
	if errors.Is(err, fs.ErrPermission) && name == "" { // HOME belongs to another user, as after sudo -E
		return savedLogin{}, nil
	}
	if err != nil {
		return savedLogin{}, err
	}
	if name == "" {
		name = all.Current
	}
	if name == "" {
		return savedLogin{}, nil
	}
	return all.find(name)
}

// onCommandLine reports whether flag is on the command line. Unlike IsSet, it ignores environment variables.
func onCommandLine(c *cli.Context, flag string) bool {
	args, _ := c.App.Metadata[metaArgs].([]string)
	return hasFlag(args, flag)
}

func hasFlag(args []string, flag string) bool {
	if i := slices.Index(args, "--"); i >= 0 {
		args = args[:i]
	}
	return slices.ContainsFunc(args, func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		return strings.HasPrefix(arg, "-") && name == flag
	})
}

func contextCommand() *cli.Command {
	return &cli.Command{
		Name:  "context",
		Usage: "choose the registry that commands use",
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "list the registries with stored credentials", ArgsUsage: " ",
				Flags: []cli.Flag{outputFlag()}, Action: contextList,
			},
			{
				Name: "show", Usage: "print the name of the current context", ArgsUsage: " ",
				Action: func(c *cli.Context) error {
					all, err := readContexts()
					if err != nil {
						return err
					}
					_, err = fmt.Fprintln(c.App.Writer, all.current())
					return err
				},
			},
			{
				Name: "use", Usage: "make a context the current one", ArgsUsage: "NAME",
				Description: "The context default is the registry on this machine. To use another context for one command,\n" +
					"add --context NAME to it.",
				Action: contextUse, BashComplete: completeContexts,
			},
			{
				Name: "delete", Usage: "delete contexts and their credentials", ArgsUsage: "NAME…",
				Action: contextDelete, BashComplete: completeContexts,
			},
		},
	}
}

func (all *contexts) current() string {
	if all.Current == "" {
		return localContext
	}
	return all.Current
}

// A shownContext is a context as it is printed, without its password.
type shownContext struct {
	Name     string `json:"name"`
	Current  bool   `json:"current"`
	Server   string `json:"server,omitempty"`
	Username string `json:"username,omitempty"`
	CA       string `json:"ca,omitempty"`
}

func contextList(c *cli.Context) error {
	all, err := readContexts()
	if err != nil {
		return err
	}
	shown := []shownContext{{Name: localContext, Current: all.current() == localContext}}
	for _, r := range all.Remotes {
		shown = append(shown, shownContext{r.Name, r.Name == all.Current, r.Server, r.Username, r.CA})
	}
	return show(c, shown, func(w io.Writer) {
		row(w, "NAME", "CURRENT", "SERVER", "USER")
		for _, s := range shown {
			server := s.Server
			user := cmp.Or(s.Username, "(token)")
			if s.Name == localContext {
				server, user = "this machine", ""
			}
			row(w, s.Name, yes(s.Current), server, user)
		}
	})
}

func contextUse(c *cli.Context) error {
	args, err := wantArgs(c, "NAME")
	if err != nil {
		return err
	}
	all, err := readContexts()
	if err != nil {
		return err
	}
	all.Current = args[0]
	if args[0] == localContext {
		all.Current = ""
	} else if _, err := all.find(args[0]); err != nil {
		return err
	}
	return succeeded(c, all.write(), "Commands now use the context %s.", args[0])
}

func contextDelete(c *cli.Context) error {
	all, err := readContexts()
	if err != nil {
		return err
	}
	return eachArg(c, func(name string) error {
		if _, err := all.find(name); err != nil {
			return err
		}
		all.remove(name)
		return succeeded(c, all.write(), "Deleted the context %s.", name)
	})
}

// usesContext reports whether a command connects to a registry.
func usesContext(c *cli.Command) bool {
	return c.Name != "login" && slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
		text, ok := f.(*cli.StringFlag) // f.Names would run a regular expression for each flag, at each start
		return ok && text.Name == "context"
	})
}
