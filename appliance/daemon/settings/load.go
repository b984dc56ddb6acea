// Package settings has the table of all settings of a node. The flags, the environment variables, skerry.yaml, reloads
// and the reference in the manual are derived from [Table]. [Load] reads a [Configuration], which can check whether
// the registry would start with it on this machine.
package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/config/foreign"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/outbound"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// DefaultFile is the configuration file that is read if the user names no other. It may be missing.
	DefaultFile = "/etc/skerry/skerry.yaml"
	// configBytesMax limits the size of a configuration file. A file with all keys and their comments is far smaller.
	configBytesMax = 1 << 20
)

// A Configuration is the combined result of the flags, the environment variables and the file.
type Configuration struct {
	Values   Values
	Table    setting.Table // its settings point into Values
	File     string        // the file that was read, or ""
	Resolved setting.Resolved
}

// Sources are the origins of a configuration, besides the environment.
type Sources struct {
	File           string                            // must exist; "" means [DefaultFile], which may be missing
	Flags          func(key string) ([]string, bool) // returns the values of a flag, and whether it is set; may be nil
	OtherVariables []string                          // are not reported as unknown settings
}

// Load reads the configuration for a start. If the operator made mistakes, the error is a [setting.Mistakes]. Even with
// an error, Load returns the part of the configuration that it could read.
func Load(from Sources) (*Configuration, error) {
	conf, err := resolve(from)
	conf.Resolved.Warnings = slices.Concat(conf.Resolved.Warnings, conf.Values.OIDC.Warnings(), outbound.ProxyWarnings())
	return conf, conf.conflicts(conf.doubts(err), conf.Values.Conflicts())
}

// Read is like [Load], but accepts values that look mistyped. It is for commands that start no registry.
func Read(from Sources) (*Configuration, error) {
	conf, err := resolve(from)
	return conf, conf.conflicts(err, conf.Values.Conflicts())
}

// resolve combines the sources.
func resolve(from Sources) (*Configuration, error) {
	name := cmp.Or(from.File, DefaultFile)
	conf := &Configuration{Values: Defaults()}
	conf.Table = Table(&conf.Values)
	content, err := readConfig(name)
	switch {
	case err == nil:
		conf.File = name
	case from.File != "" || !errors.Is(err, fs.ErrNotExist):
		return conf, fmt.Errorf("read configuration: %w", err)
	}
	if other := foreign.Read(content); other != nil {
		return conf, InvalidError{setting.Mistakes{{
			Source: setting.File, Where: name, Text: other.String(),
		}}}
	}
	conf.Resolved, err = conf.Table.Resolve(setting.Sources{
		Name: name, Content: content, Flags: from.Flags,
		Environ: os.Environ(), Others: from.OtherVariables,
	})
	conf.Values.GraceSet = conf.Resolved.Origins["grace"].Source != setting.Default
	if err == nil && sharesDiskWithKubelet(conf.Values.Data) {
		conf.stayBelowKubelet()
	}
	return conf, err
}

// readConfig returns the content of a file. The content is nil only together with an error.
func readConfig(name string) ([]byte, error) {
	b, err := plain.ReadBytes(name, configBytesMax)
	if errors.Is(err, plain.ErrLimit) {
		err = fmt.Errorf("%s is over %d bytes, too large for a configuration file", name, configBytesMax)
	}
	return plain.Text(b), err
}

// conflicts adds the conflicts between settings to the mistakes in err. It skips a conflict if err already has a
// mistake for one of its keys.
func (conf *Configuration) conflicts(err error, all []config.Conflict) error {
	var found setting.Mistakes
	if err != nil && !errors.As(err, &found) {
		return err
	}
	before := found
	for _, x := range all {
		mistaken := false
		for _, k := range x.Keys {
			mistaken = mistaken || before.About(k)
		}
		if !mistaken {
			found = append(found, conf.Resolved.Conflict(x.Keys, x.Text))
		}
	}
	if len(found) == 0 {
		return nil
	}
	return found
}

// doubts adds the doubtful values to the mistakes in err. A value that may be in use stays as it is, and gets a
// warning: a path that exists, and any other value of a node that has data. Otherwise an upgrade would stop the node,
// or start it with other data.
func (conf *Configuration) doubts(err error) error {
	var found setting.Mistakes
	if err != nil && !errors.As(err, &found) {
		return err
	}
	for _, doubt := range conf.Resolved.Doubts {
		proof := filepath.Join(conf.Values.Data, datadir.Meta)
		advice := "; the value is used as it is written"
		if s, _ := conf.Table.Find(doubt.Key); s.IsPath() {
			proof = s.Value.Texts()[0]
			whole, _ := filepath.Abs(proof) // without a working directory, the path does not exist
			advice = fmt.Sprintf("; %q exists and is used, so move it before you change the setting", whole)
		}
		if absent(proof) {
			found = append(found, doubt)
		} else {
			conf.Resolved.Warnings = append(conf.Resolved.Warnings, doubt.Error()+advice)
		}
	}
	if len(found) == 0 {
		return nil
	}
	return found
}

// An InvalidError has the mistakes that skerry config validate found. The exit code is 1 even if all mistakes are in
// flags, because checking the flags is the job of that command.
type InvalidError struct{ setting.Mistakes }

// Level returns the log level. Parsing cannot fail, because the table of settings has validated the value.
func (conf *Configuration) Level() slog.Level {
	var l slog.Level
	_ = l.UnmarshalText([]byte(conf.Values.LogLevel))
	return l
}

// LogWarnings logs the warnings about the sources.
func (conf *Configuration) LogWarnings(ctx context.Context, log *slog.Logger) {
	for _, text := range conf.Resolved.Warnings {
		log.WarnContext(ctx, "configuration", "warning", text)
	}
}
