package nodeconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"skerry.dev/skerry/appliance/plain"
)

// A registriesConf has the settings of a containers-registries.conf(5) file that matter here.
type registriesConf struct {
	CredentialHelpers []string        `toml:"credential-helpers"`
	Registries        []registryTable `toml:"registry"`

	Version1 struct{ Insecure, Block struct{ Registries []string } } `toml:"registries"`
}

// version1Tables returns a table for each registry in the lists of the older format.
func (c registriesConf) version1Tables() (all []registryTable) {
	insecure, blocked := c.Version1.Insecure.Registries, c.Version1.Block.Registries
	for _, name := range slices.Concat(insecure, blocked) {
		all = append(all, registryTable{
			Prefix: name, Insecure: slices.Contains(insecure, name), Blocked: slices.Contains(blocked, name),
		})
	}
	return all
}

// A registryTable has the settings for the images below one prefix.
type registryTable struct {
	Prefix      string        `toml:"prefix"`
	Location    string        `toml:"location"`
	Insecure    bool          `toml:"insecure"`
	Blocked     bool          `toml:"blocked"`
	DigestsOnly bool          `toml:"mirror-by-digest-only"`
	Mirrors     []mirrorTable `toml:"mirror"`
}

type mirrorTable struct {
	Location string `toml:"location"`
	Insecure bool   `toml:"insecure"`
	Pull     string `toml:"pull-from-mirror"`
}

// readRegistriesConf parses a file. A missing or unreadable file counts as empty.
func readRegistriesConf(file string) (registriesConf, error) {
	text, _ := plain.ReadFile(file)
	var conf registriesConf
	if err := toml.Unmarshal(text, &conf); err != nil {
		return registriesConf{}, invalidTOML(file, err)
	}
	for i, table := range conf.Registries {
		conf.Registries[i].Prefix = cmp.Or(table.Prefix, table.Location)
	}
	return conf, nil
}

// invalidTOML returns the error for a file that the runtime cannot parse either.
func invalidTOML(file string, err error) error {
	return fmt.Errorf("%s is invalid: %w; correct the file, and run this command again", file, err)
}

// prefixes returns the prefixes of the registry tables.
func (c registriesConf) prefixes() (all []string) {
	for _, table := range c.Registries {
		if table.Prefix != "" {
			all = append(all, table.Prefix)
		}
	}
	return all
}

// installed returns the settings in skerry.conf.
func (pp podmanPaths) installed() registriesConf {
	conf, _ := readRegistriesConf(pp.ownFile()) // tablesTwice reports an invalid file
	return conf
}

// hosts returns the hosts of the installed mirrors.
func (pp podmanPaths) hosts() (all []string) {
	for _, table := range pp.installed().Registries {
		for _, mirror := range table.Mirrors {
			host, _, _ := strings.Cut(mirror.Location, "/")
			if mirror.Location != table.Prefix {
				all = append(all, host)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// CredentialHelpers returns the credential-helpers of a containers-registries.conf(5) file. It returns an error if the
// file is invalid.
func CredentialHelpers(file string) ([]string, error) {
	conf, err := readRegistriesConf(file)
	return conf.CredentialHelpers, err
}
