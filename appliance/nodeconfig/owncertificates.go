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
	// ownCALine matches a setting of the administrator. Those for the endpoints are indented.
	ownCALine  = lazy.Regexp(`(?m)^ca = .*`)
	quotedText = lazy.Regexp(`"[^"\\]*"`)
	caLink     = lazy.Regexp(`/skerry-[^/]+-[0-9a-f]{8}\.pem$`)
)

// withLinkedCAs returns hard links to the administrator's CAs that a hosts.toml names, and then the hosts.toml with the
// names of these links. containerd rejects all hosts if one file is missing, so a renamed original would also stop the
// pulls from the mirror. A link outlasts that, and follows each write to the original.
//
// Client certificates get no links. If only one link of a pair followed a renewal, containerd would reject all hosts.
func (m Machine) withLinkedCAs(r Runtime, hosts File) (files []File) {
	linkName := func(quoted []byte) []byte {
		link, possible := m.linkTo(r, hosts, strings.Trim(string(quoted), `"`))
		if !possible {
			return quoted
		}

		if !slices.ContainsFunc(files, func(f File) bool { return f.Path == link.Path }) {
			files = append(files, link)
		}
		return strconv.AppendQuote(nil, path.Base(link.Path))
	}

	hosts.Content = ownCALine().ReplaceAllFunc(hosts.Content, func(line []byte) []byte {
		return quotedText().ReplaceAllFunc(line, linkName)
	})
	return append(files, hosts)
}

// linkTo plans the link for one CA of a hosts.toml. A symbolic link or a file outside certs.d gets none, because other
// programs replace those. Nor does a file with a key, which may rely on the mode of its directory.
func (m Machine) linkTo(r Runtime, hosts File, original string) (link File, possible bool) {
	dir := path.Dir(hosts.Path)
	if !path.IsAbs(original) {
		original = path.Join(dir, original)
	}
	source := filepath.Join("/", m.Root, original)
	info, err := os.Lstat(source)
	if err != nil || !info.Mode().IsRegular() || !below(original, path.Dir(dir)) {
		return File{}, false
	}

	j, err := m.job(r, File{Path: original})
	if err != nil {
		return File{}, false
	}
	if hasPrivateKey(j.base) {
		return File{}, false
	}

	sum := sha256.Sum256([]byte(original)) // CAs in two directories can have the same name
	name := fmt.Sprintf("skerry-%s-%x.pem", path.Base(original), sum[:4])
	return File{Path: path.Join(dir, name), Content: j.base, Optional: hosts.Optional, original: source}, true
}

// linkNotes names each directory with links to the administrator's CAs.
func linkNotes(files []File) (notes []string) {
	for _, f := range files {
		if f.original != "" {
			notes = append(notes, path.Dir(f.Path)+" has hard links to your CAs for that registry: "+
				"overwrite yours with cp to renew them, and run this again after any other change")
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
