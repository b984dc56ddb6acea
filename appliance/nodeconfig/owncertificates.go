package nodeconfig

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

var (
	// ownCertificateLine matches a setting of the administrator. Those for the endpoints are indented.
	ownCertificateLine = lazy.Regexp(`(?m)^(ca|client) = .*`)
	quotedText         = lazy.Regexp(`"[^"\\]*"`)
)

// withCopiedCertificates returns copies of the administrator's certificates and keys that a hosts.toml names, and then
// the hosts.toml with the names of these copies. containerd rejects all hosts if one file is missing, so a renamed
// original would also stop the pulls from the mirror. A copy's name has a hash of its content. So one write of
// hosts.toml replaces a certificate together with its key.
func (m Machine) withCopiedCertificates(r Runtime, hosts File) (files []File) {
	dir := path.Dir(hosts.Path)
	copyOf := func(quoted []byte) []byte {
		original := strings.Trim(string(quoted), `"`)
		text, visible := m.readOwnPEM(r, dir, original)
		if original == "" || !visible {
			return quoted
		}

		sum := sha256.Sum256(text)
		name := fmt.Sprintf("skerry-%s-%x.pem", path.Base(original), sum[:4])
		file := File{Path: path.Join(dir, name), Content: text, Optional: hosts.Optional, copied: true}
		file.like = m.modeSource(dir, original)
		if !slices.ContainsFunc(files, func(f File) bool { return f.Path == file.Path }) {
			files = append(files, file)
		}
		return strconv.AppendQuote(nil, name)
	}

	hosts.Content = ownCertificateLine().ReplaceAllFunc(hosts.Content, func(line []byte) []byte {
		return quotedText().ReplaceAllFunc(line, copyOf)
	})
	return append(files, hosts)
}

// modeSource returns the file whose mode and owner a copy gets, or "" for the defaults of [replace]. A key elsewhere
// may rely on the mode of its directory, and a pod cannot change owners.
func (m Machine) modeSource(dir, original string) string {
	file := filepath.Join("/", m.Root, dir, original)
	target, _ := os.Readlink(file) // "" unless it is a link
	if m.inPod || target != "" || path.Dir(original) != "." {
		return ""
	}
	return file
}

// copyNotes names each directory with copies of the administrator's certificates.
func copyNotes(files []File) (notes []string) {
	for _, f := range files {
		if f.copied {
			notes = append(notes, path.Dir(f.Path)+" has copies of your certificates for that registry: "+
				"run this again after you renew or remove one")
		}
	}
	return slices.Compact(notes)
}

// certificateFields returns the lines of a hosts.toml for the administrator's certificates in dir. containerd finds
// them by itself only in a directory without that file, and needs them for the fallback. via is the path from
// the hosts.toml to dir.
func (m Machine) certificateFields(dir, via string) string {
	dir = filepath.Join("/", m.Root, dir)
	var authorities, clients []string
	for _, file := range glob(dir, "*.crt") {
		if name := filepath.Base(file); name != mirrorCA {
			authorities = append(authorities, fmt.Sprintf("%q", path.Join(via, name)))
		}
	}

	for _, file := range glob(dir, "*.cert") {
		name := filepath.Base(file)
		key := strings.TrimSuffix(name, ".cert") + ".key"
		if _, err := os.Lstat(filepath.Join(dir, key)); err != nil { // a pod cannot follow each link
			key = name
		}
		clients = append(clients, fmt.Sprintf("[%q, %q]", path.Join(via, name), path.Join(via, key)))
	}
	return tomlList("ca", authorities) + tomlList("client", clients)
}

// tomlList returns the line for a list of encoded values, or "" if there are none.
func tomlList(key string, values []string) string {
	if len(values) == 0 {
		return ""
	}
	return key + " = [" + strings.Join(values, ", ") + "]\n"
}
