package nodeconfig

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
)

// k0s makes its containerd import each file of k0sDir. https://docs.k0sproject.io/stable/runtime/
const (
	k0sMain   = "/etc/k0s/containerd.toml"
	k0sDir    = "/etc/k0s/containerd.d"
	k0sDropIn = k0sDir + "/skerry.toml"
	k0sHosts  = k0sDir + "/certs.d"
)

// A K0sSetup describes the containerd of k0s on a machine. The zero value is k0s 1.36 or newer, without own settings.
type K0sSetup struct {
	Old   bool   // whether it is containerd 1, as up to k0s 1.35
	Hosts string // the config_path that the administrator has set; "" for none
}

// k0s returns the plan for k0s.
func (s Site) k0s() Plan {
	dir := cmp.Or(s.K0s.Hosts, k0sHosts)
	p := Plan{Runtime: K0s, Files: append(s.hosts(dir), s.endpointHosts(dir)...), Notes: []string{podLogins, shown}}
	if s.K0s.Hosts != "" {
		return p
	}
	// The newer file has no version, because containerd 1 would not start with version 3.
	head, plugin := "", "io.containerd.cri.v1.images"
	note := k0sDropIn + " is for k0s 1.36 and newer. For older versions, run skerry node-config --install on the " +
		"machine after k0s has started there"
	if s.K0s.Old {
		head = "version = 2\n"
		plugin = "io.containerd.grpc.v1.cri"
		note = "k0s 1.36 does not start with this " + k0sDropIn + ": run skerry node-config --remove k0s before that " +
			"upgrade, and --install after it"
	}
	text := fmt.Sprintf("%s%s\n[plugins.%q.registry]\n  config_path = %q\n", Mark, head, plugin, dir)
	p.Files = append(p.Files, File{Path: k0sDropIn, Content: []byte(text)})
	p.Notes = append(p.Notes, note)
	return p
}

// K0s reads the configuration of k0s. It returns an error if the plan for k0s would have no effect, or would stop
// containerd, which k0s restarts by itself.
func (m Machine) K0s() (setup K0sSetup, err error) {
	main := filepath.Join("/", m.Root, k0sMain)
	own, err := read(main)
	if err != nil {
		return setup, err
	}
	files := []string{main}
	imports := own == nil || strings.Contains(string(own), "k0s_managed=true") ||
		strings.Contains(string(own), k0sDir+"/*")
	if imports {
		files = append(files, dropIns([]string{filepath.Join("/", m.Root, k0sDir)}, ".toml")...)
	}
	for _, file := range files {
		if err := setup.addFile(file); err != nil {
			return setup, err
		}
	}
	if !imports && setup.Hosts == "" {
		return setup, fmt.Errorf("%s is not managed by k0s, so containerd does not read %s: "+
			"set config_path = %q in its table registry", main, k0sDir, k0sHosts)
	}
	return setup, nil
}

// addFile adds the settings of one configuration file of containerd.
func (s *K0sSetup) addFile(file string) error {
	text, err := read(file)
	if err != nil {
		return err
	}
	conf, err := parseContainerdConfig(string(text))
	if err != nil {
		return invalidTOML(file, err)
	}
	if strings.HasSuffix(file, k0sMain) {
		s.Old = conf.Version == 2
	}
	if tables := conf.legacyTables(); len(tables) > 0 {
		return fmt.Errorf("%s has the table [%s], and containerd cannot pull with both that and hosts.toml: "+
			"move its settings to %s/REGISTRY/hosts.toml, and remove the table", file, tables[0], k0sHosts)
	}
	_, path := conf.configPath()
	if dir, _, _ := strings.Cut(path, ":"); filepath.IsAbs(dir) && !strings.HasPrefix(string(text), Mark) {
		s.Hosts = filepath.Clean(dir)
	}
	return nil
}
