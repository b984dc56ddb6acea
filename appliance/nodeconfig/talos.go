package nodeconfig

import (
	"bytes"
	"slices"
)

// A talosDocument is a RegistryMirrorConfig or a RegistryTLSConfig in the machine configuration of Talos.
type talosDocument struct {
	APIVersion   string          `yaml:"apiVersion"`
	Kind         string          `yaml:"kind"`
	Name         string          `yaml:"name"`
	Endpoints    []talosEndpoint `yaml:"endpoints,omitempty"`
	SkipFallback bool            `yaml:"skipFallback,omitempty"`
	CA           string          `yaml:"ca,omitempty"`
}

type talosEndpoint struct {
	URL string `yaml:"url"`
}

// talos returns the plan for Talos Linux, which has no files to edit. The plan is a patch for its machine
// configuration.
func (s Site) talos() Plan {
	var endpoints []talosEndpoint
	for _, e := range s.Endpoints {
		endpoints = append(endpoints, talosEndpoint{e.URL()})
	}
	var docs [][]byte
	add := func(d talosDocument) {
		d.APIVersion = "v1alpha1"
		docs = append(docs, encode(d))
	}
	const mirror = "RegistryMirrorConfig"
	if !s.Named {
		add(talosDocument{Kind: mirror, Name: "*", Endpoints: endpoints})
	}
	var named []string
	for _, u := range s.Upstreams {
		if (s.Named || u.closed()) && !slices.Contains(named, u.Registry) { // Talos refuses two documents with one name
			named = append(named, u.Registry)
			add(talosDocument{Kind: mirror, Name: u.Registry, Endpoints: endpoints, SkipFallback: u.closed()})
		}
	}
	for _, e := range s.Endpoints {
		if s.CA != nil && !e.Plain {
			add(talosDocument{Kind: "RegistryTLSConfig", Name: e.Host, CA: string(s.CA)})
		}
	}
	return Plan{
		Runtime: Talos,
		Files:   []File{{Content: bytes.Join(docs, []byte("---\n"))}},
		Notes: []string{
			"this is for Talos 1.12 and newer: save it, and run talosctl patch machineconfig --patch @FILE",
			"a registry that has a mirror of its own in the machine configuration does not use the mirror \"*\"",
			"credentials are in a RegistryAuthConfig, or in the pull secrets of pods", shown,
		},
	}
}
