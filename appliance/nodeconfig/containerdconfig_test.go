package nodeconfig_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

// These are the outputs of "containerd config dump" in versions 1.6, 2.1 and 2.4.
const (
	dumped1 = `imports = ["/etc/containerd/conf.d/a.toml", "/etc/containerd/config.toml"]
version = 2
[plugins]
  [plugins."io.containerd.grpc.v1.cri"]
    [plugins."io.containerd.grpc.v1.cri".registry]
      config_path = "PATH"
      [plugins."io.containerd.grpc.v1.cri".registry.mirrors]
`
	dumped2 = `version = 3
imports = ['/etc/containerd/conf.d/a.toml']
[plugins]
  [plugins.'io.containerd.cri.v1.images']
    [plugins.'io.containerd.cri.v1.images'.registry]
      config_path = 'PATH'

  [plugins.'io.containerd.transfer.v1.local']
    config_path = ''
`
	dumped4 = `version = 4
imports = ['/etc/containerd/conf.d/a.toml']

[plugins]
  [plugins.'io.containerd.cri.v1.images']
    [plugins.'io.containerd.cri.v1.images'.registry]
      config_path = 'PATH'

  [plugins.'io.containerd.nri.v1.nri']
    plugin_config_path = '/etc/nri/conf.d'

  [plugins.'io.containerd.server.v1.grpc']
    address = '/run/containerd/containerd.sock'

  [plugins.'io.containerd.transfer.v1.local']
    config_path = ''
`
)

func TestContainerdsConfigIsUnderstood(t *testing.T) {
	for path, wrong := range map[string]bool{
		"/etc/containerd/certs.d": false, "": true, "/etc/containerd/certs.d:/etc/docker/certs.d": true,
	} {
		for _, dump := range []string{dumped1, dumped2, dumped4} {
			wrong := wrong && (dump != dumped1 || path == "") // containerd 1 reads lists
			dump := nodeconfig.Program{Dump: strings.Replace(dump, "PATH", path, 1)}
			notes := strings.Join(nodeconfig.ContainerdAdvice(dump, func(string) string { return "" }), "")
			if (notes != "") != wrong {
				t.Errorf("config_path %q: %q", path, notes)
			}
		}
	}
}

// The advice must name the file that has precedence, and use the plugin name of that file's format. It must also list
// the tables that containerd refuses together with config_path.
func TestAdviceForContainerdFitsItsFile(t *testing.T) {
	const (
		main, other = "/etc/containerd/config.toml", "/etc/containerd/conf.d/a.toml"
		mirrors1    = dumped1 + "        [plugins.\"io.containerd.grpc.v1.cri\".registry.mirrors.\"docker.io\"]\n" +
			"        [plugins.\"io.containerd.grpc.v1.cri\".registry.configs.\"x.example:5000\".tls]\n" +
			"        [plugins.\"io.containerd.grpc.v1.cri\".registry.configs.\"x.example:5000\".auth]\n"
		mirrors2 = dumped2 + "        [plugins.'io.containerd.cri.v1.images'.registry.mirrors.'docker.io']\n"
	)
	for name, c := range map[string]struct {
		dump  string
		files map[string]string
		want  []string
	}{
		"no file":   {dumped2, nil, []string{main, "version = 3", `[plugins."io.containerd.cri.v1.images".registry]`}},
		"version 1": {dumped1, map[string]string{main: "root = '/x'\n"}, []string{main, "[plugins.cri.registry]"}},
		"version 2 in containerd 2": {
			dumped2, map[string]string{main: "version = 2\n"}, []string{`[plugins."io.containerd.grpc.v1.cri".registry]`},
		},
		"version 3": {
			dumped2, map[string]string{main: "version = 3\n"}, []string{`[plugins."io.containerd.cri.v1.images".registry]`},
		},
		"no file for version 4": {dumped4, nil, []string{"version = 4", `[plugins."io.containerd.cri.v1.images".registry]`}},
		"version 4": {
			dumped4, map[string]string{main: "version = 4\n"}, []string{`[plugins."io.containerd.cri.v1.images".registry]`},
		},
		"version 2 in containerd 2.4": {
			dumped4, map[string]string{main: "version = 2\n"}, []string{`[plugins."io.containerd.grpc.v1.cri".registry]`},
		},
		"invalid file": {dumped2, map[string]string{main: "version =\n"}, []string{main + " is invalid"}},
		"invalid dump": {"[plugins", nil, []string{"cannot parse"}},
		"imported": {
			dumped1,
			map[string]string{main: "version = 2\n", other: "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\"]\n"},
			[]string{"In " + other + ", set"},
		},
		"mirrors": {mirrors1, map[string]string{main: "version = 2\n"}, []string{
			`  [plugins."io.containerd.grpc.v1.cri".registry.mirrors."docker.io"]` + "\n",
			`  [plugins."io.containerd.grpc.v1.cri".registry.configs."x.example:5000".tls]` + "\n",
		}},
		"mirrors of containerd 2": {mirrors2, map[string]string{main: "version = 2\n"}, []string{
			`  [plugins."io.containerd.grpc.v1.cri".registry.mirrors."docker.io"]` + "\n",
		}},
	} {
		read := func(file string) string { return c.files[file] }
		dump := strings.Replace(c.dump, "PATH", "", 1)
		notes := strings.Join(nodeconfig.ContainerdAdvice(nodeconfig.Program{Dump: dump}, read), "")
		for _, want := range c.want {
			if !strings.Contains(notes, want) {
				t.Errorf("%s: %s\nwant %s", name, notes, want)
			}
		}
		if strings.Contains(notes, ".auth]") {
			t.Errorf("%s: logins need not go:\n%s", name, notes)
		}
	}
}
