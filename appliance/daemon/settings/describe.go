package settings

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"unicode"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
)

// WriteRows writes a table of all settings, with tabs between the cells. Secret values are left out.
func (conf *Configuration) WriteRows(w io.Writer) {
	_, _ = fmt.Fprintln(w, "KEY\tVALUE\tFROM")
	for _, s := range conf.Table {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", s.Key, plain.Line(s.Shown()), plain.Line(conf.Resolved.Origins[s.Key].Where))
	}
}

// WriteWarnings writes the warnings about the sources.
func (conf *Configuration) WriteWarnings(w io.Writer) {
	for _, text := range conf.Resolved.Warnings {
		_, _ = fmt.Fprintf(w, "warning: %s\n", text)
	}
}

// Describe returns a table of the settings without secret values, and the secrets that the archive must hide.
func (conf *Configuration) Describe() config.Process {
	var b bytes.Buffer
	tw := tabwriter.NewWriter(&b, 0, 4, 3, ' ', 0)
	conf.WriteRows(tw)
	_ = tw.Flush() // never fails: it writes to memory
	return config.Process{Settings: b.Bytes(), Secrets: conf.secrets()}
}

// secretWord is the minimum length of a word in a credentials file that counts as a secret.
const secretWord = 16

// secrets returns the values of secret settings, and the secrets in files.
func (conf *Configuration) secrets() (all []string) {
	for _, s := range conf.Table {
		if s.Secret {
			all = append(all, s.Value.Texts()...)
		}
	}
	v := conf.Values
	for _, file := range []string{
		v.Peers.SecretFile, v.Storage.KeyFile,
		filepath.Join(v.Data, datadir.AdminPassword), filepath.Join(v.Data, datadir.ClusterSecret),
	} {
		text, err := plain.ReadFile(file)
		if err != nil { // the file is not set, is missing, or is unreadable for this process
			continue
		}
		all = append(all, strings.TrimSpace(string(text)))
		for _, word := range strings.FieldsFunc(string(text), func(r rune) bool {
			return unicode.IsSpace(r) || strings.ContainsRune(`"',=`, r)
		}) {
			if len(word) >= secretWord {
				all = append(all, word)
			}
		}
	}
	return all
}
