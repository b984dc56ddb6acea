package licenses_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// The names of the files that must be distributed with a module.
var (
	licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([._-].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|copyright|patents)([._-].*)?$`)
)

const mozilla = "Mozilla Public License"

// accepted matches a phrase of each license that the program may contain: Apache, MIT, BSD, ISC, CC0, the Unlicense and
// the MPL. Read the terms of another license before you add it.
var accepted = regexp.MustCompile(`Apache License|Permission is hereby granted, free of charge|` +
	`Redistribution and use in source and binary forms|Permission to use, copy, modify, and(/or)? distribute|` +
	`CC0 1\.0|free and unencumbered software|` + mozilla)

// A module is a dependency that is linked into the program.
type module struct {
	Path, Version, Dir string

	packages []string // the directories of the linked packages
}

// linkedModules returns the modules of all released programs, sorted by path. It lists them without build tags, as
// "go install" links them. The tags of packaging/goflags only remove packages.
func linkedModules(t *testing.T) []*module {
	t.Helper()
	byPath := map[string]*module{}
	for _, platform := range []string{"linux/amd64", "linux/arm64", "windows/amd64", "darwin/arm64"} {
		system, arch, _ := strings.Cut(platform, "/")
		cmd := exec.CommandContext(t.Context(), "go", "list", "-C", root, "-deps", "-json=Dir,Module", ".")
		cmd.Env = append(os.Environ(), "GOFLAGS=-buildvcs=false", "CGO_ENABLED=1", "GOOS="+system, "GOARCH="+arch)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("list the packages for %s: %v", platform, err)
		}
		for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
			var p struct {
				Dir    string
				Module module
			}
			if err := list.Decode(&p); err != nil {
				t.Fatal(err)
			}
			if p.Module.Version == "" { // Go or Skerry
				continue
			}
			if byPath[p.Module.Path] == nil {
				byPath[p.Module.Path] = &p.Module
			}
			m := byPath[p.Module.Path]
			m.packages = append(m.packages, p.Dir)
		}
	}
	return slices.SortedFunc(maps.Values(byPath), func(a, b *module) int { return strings.Compare(a.Path, b.Path) })
}

// directories returns the directories of the linked packages and their parents, relative to the module.
func (m *module) directories() []string {
	all := []string{"."}
	for _, dir := range m.packages {
		for ; len(dir) > len(m.Dir); dir = filepath.Dir(dir) {
			all = append(all, strings.TrimPrefix(dir, m.Dir+"/"))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// texts returns the licenses and notices of the linked packages, by file name. It returns an error unless the module's
// top directory has an accepted license.
func (m *module) texts() (map[string]string, error) {
	texts := map[string]string{}
	for _, dir := range m.directories() {
		entries, err := os.ReadDir(filepath.Join(m.Dir, dir))
		if err != nil {
			return nil, err
		}
		for _, e := range slices.DeleteFunc(entries, isOtherFile) {
			name := filepath.Join(dir, e.Name())
			text, err := os.ReadFile(filepath.Join(m.Dir, name))
			if err != nil {
				return nil, err
			}
			texts[name] = string(text)
		}
	}
	for name, text := range texts {
		if licenseName.MatchString(name) && accepted.MatchString(oneLine(text)) {
			return texts, nil
		}
	}
	return nil, fmt.Errorf("%s has no license file with accepted terms; remove the module, or review its terms", m.Path)
}

// isOtherFile reports whether e is neither a license nor a notice.
func isOtherFile(e os.DirEntry) bool {
	if e.IsDir() || filepath.Ext(e.Name()) == ".go" {
		return true
	}
	return !licenseName.MatchString(e.Name()) && !noticeName.MatchString(e.Name())
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
