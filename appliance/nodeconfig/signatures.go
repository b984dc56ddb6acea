package nodeconfig

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// podman looks for signatures under the name of the mirror that served an image. If it finds none, the pull fails
// without an attempt at the upstream. A setting in registries.d makes it find sigstore attachments at the mirror. No
// setting finds the signatures on a vendor's lookaside server, because the image has another path at the mirror.

const attachmentsFile = adminDir + "/registries.d/skerry.yaml"

// A signatureSource is an entry of containers-registries.d(5).
type signatureSource struct {
	Attachments  *bool  `yaml:"use-sigstore-attachments"`
	Lookaside    string `yaml:"lookaside"`
	OldLookaside string `yaml:"sigstore"`

	file string
}

// signatureSettings has the signature settings of a machine, and collects what its mirrors need.
type signatureSettings struct {
	policies  []policy                   // of all users
	sources   map[string]signatureSource // by scope, without the additions of this package; "" is the default
	ofUsers   map[string]signatureSource // those that root does not read
	installed PullSources                // the present skerry.conf

	additions map[string]string // maps each scope that needs attachments to the file for that setting
	problems  []string
}

func (m Machine) readSignatureSettings() (*signatureSettings, error) {
	views := m.views()
	s := &signatureSettings{
		sources: map[string]signatureSource{}, ofUsers: map[string]signatureSource{}, additions: map[string]string{},
		installed: PullSources{views[0].installed().Registries},
	}
	for _, v := range views {
		p := policy{file: v.mainFile("policy.json")}
		text, err := read(p.file)
		if err != nil && v.home == "" {
			return nil, err
		}
		if json.Unmarshal(text, &p) == nil { // with an invalid policy, podman pulls nothing
			s.policies = append(s.policies, p)
		}
	}
	for _, file := range dropIns(views[0].dirs("registries", ".d"), ".yaml") {
		file = filepath.Join("/", strings.TrimPrefix(file, views[0].root))
		j, err := m.job(Podman, File{Path: file})
		if err != nil {
			return nil, err
		}
		maps.Copy(s.sources, parseSources(file, j.base))
	}
	for _, v := range views {
		shared := func(dir string) bool { return slices.Contains(views[0].dirs("registries", ".d"), dir) }
		maps.Copy(s.ofUsers, readSources(slices.DeleteFunc(v.dirs("registries", ".d"), shared)...))
	}
	return s, nil
}

// readSources returns the entries of the files in dirs, by scope.
func readSources(dirs ...string) map[string]signatureSource {
	all := map[string]signatureSource{}
	for _, file := range dropIns(dirs, ".yaml") {
		text, _ := read(file) // an unreadable file has no entries
		maps.Copy(all, parseSources(file, text))
	}
	return all
}

func parseSources(file string, text []byte) map[string]signatureSource {
	var config struct {
		Default *signatureSource           `yaml:"default-docker"`
		Docker  map[string]signatureSource `yaml:"docker"`
	}
	if decode(text, &config) != nil {
		return nil // podman pulls nothing, and reports the file
	}
	all := map[string]signatureSource{}
	if config.Default != nil {
		all[""] = *config.Default
	}
	for scope, source := range config.Docker {
		source.file = file
		all[scope] = source
	}
	return all
}

// mirroredScopes says for an upstream's registry whether the mirror comes first, and for each part of it that differs.
// The mirror comes last only if the pulls of a scope would fail there, and still go to the upstream today.
func (s *signatureSettings) mirroredScopes(u Upstream, endpoints []Endpoint) map[string]bool {
	scopes := []string{u.Registry}
	for _, p := range s.policies {
		scopes = append(scopes, p.scopesIn(u.Registry)...)
	}
	slices.Sort(scopes) // a scope follows those that enclose it

	mirrored := map[string]bool{}
	for _, scope := range slices.Compact(scopes) {
		obstacle := ""
		for _, e := range endpoints {
			obstacle = cmp.Or(obstacle, s.prepare(scope, e.Host, u.placeOf(scope)))
		}
		keep := obstacle == "" || u.closed() || s.alreadyMirrored(scope, u)
		if !keep {
			s.problems = append(s.problems, scope+" uses the mirror only if its upstream fails: "+obstacle)
		} else if obstacle != "" {
			s.problems = append(s.problems, "podman rejects the images of "+scope+" from this registry: "+obstacle+
				". To pull from the upstream again, run skerry node-config --remove podman")
		}
		if enclosing, found := closestValue(mirrored, scope); !found || enclosing != keep {
			mirrored[scope] = keep
		}
	}
	return mirrored
}

func closestValue(byScope map[string]bool, name string) (value, found bool) {
	for _, scope := range enclosingScopes(name) {
		if value, found = byScope[scope]; found {
			break
		}
	}
	return value, found
}

// alreadyMirrored reports whether the present skerry.conf leads from a scope to this registry first.
func (s *signatureSettings) alreadyMirrored(scope string, u Upstream) bool {
	table, _ := s.installed.closest(scope)
	if len(table.Mirrors) == 0 {
		return false
	}

	// See [Site.upstreamFirstTable].
	listsUpstream := slices.ContainsFunc(table.Mirrors, func(m mirrorTable) bool { return m.Location == table.Prefix })
	endsHere := strings.HasSuffix(table.Mirrors[len(table.Mirrors)-1].Location, "/"+u.placeOf(table.Prefix))
	return !listsUpstream || !endsHere
}

// prepare adds the setting that podman needs to verify the images of a scope at host/place. If no setting helps, it
// returns the reason and the remedy.
func (s *signatureSettings) prepare(scope, host, place string) (obstacle string) {
	const manual = " (see skerry manual machines#signatures-on-the-machine)"
	mirror := host + "/" + place
	for _, p := range s.policies {
		if p.requires("signedBy", scope) && !s.hasLookaside(mirror) {
			return p.file + " requires GPG signatures, which podman does not find through a mirror. " +
				"Require the vendor's sigstore key instead, and run this again" + manual
		}
		if !p.requires("sigstoreSigned", scope) {
			continue
		}
		if on, _ := s.attachments(mirror); on {
			continue
		}
		if on, _ := s.attachments(scope); !on && s.hasLookaside(scope) && !s.hasLookaside(mirror) {
			return p.file + " requires lookaside signatures, which podman does not find through a mirror" + manual
		}
		if file := s.enableAttachments(host, mirror); file != "" {
			return fmt.Sprintf("%s requires signatures. Set use-sigstore-attachments: true for %s in %s, and run this again",
				p.file, host, file)
		}
	}
	return ""
}

// enableAttachments adds the setting to the file that has the host, because podman rejects a host in two files. It
// returns the name of a file that only the administrator may change, or "".
func (s *signatureSettings) enableAttachments(host, mirror string) string {
	if _, scope := s.attachments(mirror); below(scope, host) {
		return s.sources[scope].file // it turns attachments off
	}
	scope := host
	if _, taken := s.ofUsers[host]; taken { // podman 6 reads a user's files together with the machine's
		scope = mirror
	}
	file := cmp.Or(s.sources[scope].file, attachmentsFile)
	if path.Dir(file) != path.Dir(attachmentsFile) {
		return file
	}
	s.additions[scope] = file
	return ""
}

// attachments reports whether podman looks for sigstore signatures next to the images, and which scope decides that.
func (s *signatureSettings) attachments(name string) (on bool, decidedBy string) {
	for _, scope := range enclosingScopes(name) {
		if use := s.sources[scope].Attachments; use != nil {
			return *use, scope
		}
	}
	return false, ""
}

// hasLookaside reports whether a name has a lookaside server. One for several hosts does not count.
func (s *signatureSettings) hasLookaside(name string) bool {
	return slices.ContainsFunc(enclosingScopes(name), func(scope string) bool {
		return below(name, scope) && cmp.Or(s.sources[scope].Lookaside, s.sources[scope].OldLookaside) != ""
	})
}

// files returns the additions to registries.d.
func (s *signatureSettings) files() (all []File) {
	for _, file := range slices.Compact(slices.Sorted(maps.Values(s.additions))) {
		hosts := map[string]any{}
		for host, in := range s.additions {
			if in == file {
				hosts[host] = map[string]bool{"use-sigstore-attachments": true}
			}
		}
		all = append(all, File{Path: file, Content: encode(map[string]any{"docker": hosts})})
	}
	return all
}

// userSignatureNotes returns a note if a user's own registries.d lacks the setting for attachments.
func (pp podmanPaths) userSignatureNotes() (notes []string) {
	dir, ours := filepath.Join(pp.home, "registries.d"), filepath.Join(pp.root, attachmentsFile)
	if pp.home == "" || !exists(dir) || !exists(ours) {
		return nil
	}
	own := signatureSettings{sources: readSources(dir)}
	for _, host := range pp.hosts() {
		if on, _ := own.attachments(host); !on {
			notes = append(notes, fmt.Sprintf("podman before version 6 reads %s instead of %s, and rejects images that "+
				"need signatures: set use-sigstore-attachments: true for %s there", dir, ours, host))
		}
	}
	return notes
}
