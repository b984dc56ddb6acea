package nodeconfig

import (
	"bytes"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"
)

// rancher returns the plan for K3s or RKE2. Both generate containerd's files from registries.yaml at each start.
// https://docs.k3s.io/installation/private-registry
func (s Site) rancher(r Runtime) Plan {
	type mirror struct {
		Endpoint []string `yaml:"endpoint"`
	}
	type config struct {
		TLS struct {
			CAFile string `yaml:"ca_file"`
		} `yaml:"tls"`
	}
	var doc struct {
		Mirrors map[string]mirror `yaml:"mirrors"`
		Configs map[string]config `yaml:"configs,omitempty"`
	}
	dir := "/etc/rancher/" + string(r)
	ca := path.Join(dir, "skerry.crt")
	doc.Mirrors = map[string]mirror{}
	doc.Configs = map[string]config{}
	var all mirror
	for _, e := range s.Endpoints {
		all.Endpoint = append(all.Endpoint, e.URL())
		if s.CA != nil && !e.Plain {
			var c config
			c.TLS.CAFile = ca
			doc.Configs[e.Host] = c
		}
	}
	if !s.Named {
		doc.Mirrors["*"] = all
	} else {
		for _, u := range s.Upstreams {
			doc.Mirrors[u.Registry] = all
		}
	}
	p := Plan{
		Runtime: r,
		Notes:   []string{"credentials are in the same file, under configs, or in the pull secrets of pods", shown},
	}
	if len(doc.Configs) > 0 {
		p.Files = append(p.Files, File{Path: ca, Content: s.CA})
	}
	if slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return u.Offline }) {
		p.Notes = append(p.Notes, "offline upstreams are still contacted for images that the registry "+
			"lacks, unless "+string(r)+" is started with --disable-default-registry-endpoint")
	}
	p.Files = append(p.Files, File{Path: path.Join(dir, "registries.yaml"), Content: encode(doc)})
	return p
}

// encode returns the YAML for a value or a [yaml.Node]. It panics if the value cannot be encoded.
func encode(doc any) []byte {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(doc); err != nil {
		panic("nodeconfig: " + err.Error())
	}
	_ = e.Close()
	return b.Bytes()
}
