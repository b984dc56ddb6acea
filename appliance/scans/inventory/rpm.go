package inventory

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/rpm"
)

func (w *walker) readRPM(_ string, content *io.SectionReader) (*File, error) {
	f := &File{Kind: RPM}
	err := rpm.List(content, func(installed rpm.Package) {
		if installed.Name == "gpg-pubkey" { // a key, not software
			return
		}
		p := fromRPM(installed)
		f.Packages = append(f.Packages, p)
		by := &owner{name: clip(p.Name), vendor: p.Vendor}
		for _, name := range installed.Files {
			w.addOwned(name, by)
		}
	})
	return f, err
}

// readRPMLog looks at the write-ahead log of SQLite. RPM empties it when it closes the database.
func readRPMLog(_ string, content *io.SectionReader) (*File, error) {
	const headSize = 32
	if content.Size() > headSize {
		return nil, errors.New("the RPM database was not closed, so it may lack the last changes")
	}
	return nil, nil
}

// readRPMManifest reads the list in a distroless image of Azure Linux.
func readRPMManifest(_, text string) (*File, error) {
	f := &File{Kind: RPM}
	for line := range strings.Lines(text) {
		columns := strings.Split(strings.TrimSpace(line), "\t")
		if len(columns) != 10 {
			return f, errList
		}
		epoch, err := strconv.ParseUint(columns[8], 10, 32)
		if err != nil {
			return f, errList
		}
		version, release, _ := strings.Cut(columns[1], "-")
		f.Packages = append(f.Packages, fromRPM(rpm.Package{
			Name: columns[0], Epoch: uint32(epoch), Version: version, Release: release, Vendor: columns[4],
			Arch: columns[7], SourceRPM: columns[9],
		}))
	}
	return f, nil
}

func fromRPM(r rpm.Package) Package {
	epoch := ""
	if r.Epoch != 0 {
		epoch = fmt.Sprint(r.Epoch, ":")
	}
	if r.Vendor == "" && strings.Contains(r.Release, "amzn") {
		r.Vendor = "Amazon Linux"
	}
	p := Package{Name: r.Name, Arch: r.Arch, Module: r.Module, Vendor: cmp.Or(clip(r.Vendor), ThirdParty)}
	if r.Version != "" {
		p.Version = strings.TrimSuffix(epoch+r.Version+"-"+r.Release, "-")
	}
	p.Source, p.SourceVersion = p.Name, p.Version
	source := strings.TrimSuffix(r.SourceRPM, ".rpm")
	if name, version := splitNVR(strings.TrimSuffix(source, path.Ext(source))); name != "" {
		p.Source, p.SourceVersion = name, epoch+version
	}
	return p
}

// splitNVR splits NAME-VERSION-RELEASE after the name.
func splitNVR(nvr string) (name, version string) {
	parts := strings.Split(nvr, "-")
	at := max(0, len(parts)-2)
	return strings.Join(parts[:at], "-"), strings.Join(parts[at:], "-")
}

func (b *Build) readContentSets(_, text string) (*File, error) {
	const bytesMax = 16 << 10
	var manifest struct {
		ContentSets []string `json:"content_sets"`
	}
	if json.Unmarshal([]byte(text), &manifest) != nil {
		return nil, errors.New("the list of content sets is damaged")
	}
	sets := strings.Join(manifest.ContentSets, " ")
	if len(sets) > bytesMax {
		return nil, plain.Limitf("the content sets have more than %s", plain.Bytes(bytesMax))
	}
	b.ContentSets = cmp.Or(sets, b.ContentSets)
	return nil, nil
}

var (
	assignment = lazy.Regexp(`([\w.]+)"?="?([^\s"]*)`)
	variable   = lazy.Regexp(`\$(\w+|\{\w+\})`)
)

// readDockerfile finds the name of a build, by which the database knows the repositories of Red Hat's older images.
func (b *Build) readDockerfile(name, text string) (*File, error) {
	values := map[string]string{}
	for _, m := range assignment().FindAllStringSubmatch(text, -1) {
		values[m[1]] = clip(variable().ReplaceAllStringFunc(clip(m[2]), func(name string) string {
			return values[strings.Trim(name, "${}")]
		}))
	}
	component := cmp.Or(values["com.redhat.component"], values["BZComponent"])
	if arch := cmp.Or(values["architecture"], values["Architecture"]); component != "" && arch != "" {
		_, version := splitNVR(name)
		b.NVR, b.Arch = component+"-"+version, arch
	}
	return nil, nil
}
