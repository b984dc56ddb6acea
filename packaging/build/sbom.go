package main

import (
	"debug/buildinfo"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"os"
	"runtime/debug"
	"strings"
	"time"
)

// A bom is a software bill of materials in the format CycloneDX 1.6.
type bom struct {
	Format       string       `json:"bomFormat"`
	Spec         string       `json:"specVersion"`
	Version      int          `json:"version"`
	Metadata     bomMetadata  `json:"metadata"`
	Components   []component  `json:"components"`
	Dependencies []dependency `json:"dependencies"`
}

type bomMetadata struct {
	Timestamp string    `json:"timestamp"`
	Component component `json:"component"`
}

type component struct {
	Ref     string          `json:"bom-ref"`
	Type    string          `json:"type"`
	Name    string          `json:"name"`
	Version string          `json:"version"`
	URL     string          `json:"purl"`
	Hashes  []componentHash `json:"hashes,omitempty"`
	// Licenses is set only for components that are not Go modules.
	Licenses []licenseChoice `json:"licenses,omitempty"`
}

type licenseChoice struct {
	Expression string `json:"expression"`
}

type componentHash struct {
	Algorithm string `json:"alg"`
	Content   string `json:"content"`
}

type dependency struct {
	Ref       string   `json:"ref"`
	DependsOn []string `json:"dependsOn,omitempty"`
}

// boms writes a bill of materials for the program of each platform.
func (j buildJob) boms() error {
	for _, p := range j.platforms() {
		info, err := buildinfo.ReadFile(j.stagePath("skerry-" + p.name()))
		if err != nil {
			return err
		}
		b, err := json.MarshalIndent(materials(info, j.version, j.time), "", "  ")
		if err != nil {
			return err
		}
		if err := os.WriteFile(j.artifact(p.name()+".cdx.json"), append(b, '\n'), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// embedded lists the npm packages whose files are in the web console. appliance/console/static/LICENSES.txt has the
// texts of their licences.
func embedded() []component {
	npm := func(name, version, license string) component {
		url := "pkg:npm/" + strings.ReplaceAll(name, "@", "%40") + "@" + version
		return component{
			Ref: url, Type: "library", Name: name, Version: version, URL: url, Licenses: []licenseChoice{{license}},
		}
	}
	return []component{
		npm("@patternfly/patternfly", "6.7.0", "MIT AND OFL-1.1"),
		npm("lucide-static", "1.94.0", "ISC AND MIT"),
	}
}

// materials lists the Go modules that are linked into a program, the standard library, and the npm packages of the web
// console.
func materials(info *debug.BuildInfo, version string, at time.Time) bom {
	program := module(info.Main.Path, version, "")
	program.Type = "application"
	std := module("std", strings.TrimPrefix(info.GoVersion, "go"), "")
	b := bom{
		Format: "CycloneDX", Spec: "1.6", Version: 1,
		Metadata:   bomMetadata{Timestamp: at.Format(time.RFC3339), Component: program},
		Components: []component{std},
	}
	for _, m := range info.Deps {
		b.Components = append(b.Components, module(m.Path, m.Version, m.Sum))
	}
	b.Components = append(b.Components, embedded()...)
	all := dependency{Ref: program.Ref}
	for _, c := range b.Components {
		all.DependsOn = append(all.DependsOn, c.Ref)
	}
	b.Dependencies = []dependency{all}
	return b
}

// module describes a Go module. The sum is the one in go.sum: "h1:" and the SHA-256 over its files.
func module(path, version, sum string) component {
	url := "pkg:golang/" + path + "@" + strings.ReplaceAll(version, "+", "%2B")
	c := component{Ref: url, Type: "library", Name: path, Version: version, URL: url}
	if hash, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(sum, "h1:")); err == nil && len(hash) > 0 {
		c.Hashes = []componentHash{{"SHA-256", hex.EncodeToString(hash)}}
	}
	return c
}
