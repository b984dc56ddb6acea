package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers itself
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers itself
)

const (
	license     = "Apache-2.0"
	summary     = "container registry for bare-metal, edge and air-gapped sites"
	description = `Skerry is a container registry in one static binary: the registry, its
metadata store, its log, its disk and its certificates are one process. It
speaks all of the OCI distribution specification 1.1. Images that were
acknowledged are kept: through kill -9, power loss and full disks.`
)

// packages writes a deb and an rpm for each architecture.
func (j buildJob) packages(ctx context.Context) error {
	if err := os.MkdirAll(j.out, 0o755); err != nil {
		return err
	}
	for _, format := range []string{"deb", "rpm"} {
		for _, arch := range j.archs {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			path := j.artifact(arch + "." + format)
			info, err := j.info(format, arch)
			if err != nil {
				return err
			}
			if err := pack(format, info, path); err != nil {
				return fmt.Errorf("make %s: %w", path, err)
			}
		}
	}
	return nil
}

// pack writes one package.
func pack(format string, info *nfpm.Info, path string) error {
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, f), f.Close())
}

// info returns the metadata and the contents of the package for a format and an architecture.
func (j buildJob) info(format, arch string) (*nfpm.Info, error) {
	contents, err := j.contents(arch, format)
	if err != nil {
		return nil, err
	}
	info := &nfpm.Info{
		Name: "skerry", Arch: arch, Platform: "linux",
		Version: j.version, VersionSchema: "none", MTime: j.time,
		Maintainer: j.maintainer, Homepage: j.homepage, License: license,
		Description: summary + "\n" + description,
		Overridables: nfpm.Overridables{
			Contents: append(contents, j.formatFiles(format)...),
			Umask:    0o022,
		},
	}
	if format == "deb" {
		info.Section, info.Priority = "net", "optional"
		info.Depends = []string{
			"systemd | systemd-standalone-sysusers | systemd-sysusers",
			"systemd | systemd-standalone-tmpfiles | systemd-tmpfiles",
		}
		info.Scripts = nfpm.Scripts{
			PostInstall: j.source("packaging/deb/postinst"),
			PreRemove:   j.source("packaging/deb/prerm"),
			PostRemove:  j.source("packaging/deb/postrm"),
		}
		return info, nil
	}
	info.Release = "1"
	info.Depends = []string{"systemd"}
	info.Description = description
	info.RPM.Summary = strings.ToUpper(summary[:1]) + summary[1:]
	info.RPM.Group = "System Environment/Daemons"
	info.RPM.BuildHost = "localhost"
	info.RPM.Packager = j.maintainer
	info.RPM.Requires.Post = []string{"systemd"}
	info.Scripts = nfpm.Scripts{
		PostInstall: j.source("packaging/rpm/post"),
		PreRemove:   j.source("packaging/rpm/preun"),
		PostRemove:  j.source("packaging/rpm/postun"),
	}
	return info, nil
}

// contents returns the files that packages of both formats have.
func (j buildJob) contents(arch, format string) (files.Contents, error) {
	const share = "/usr/share/"
	config := j.file(j.stagePath("skerry.yaml"), "/etc/skerry/skerry.yaml", 0o644)
	config.Type = files.TypeConfigNoReplace
	doc := func(from, to string) *files.Content {
		c := j.file(from, to, 0o644)
		if format == "rpm" {
			c.Type = files.TypeRPMDoc
		}
		return c
	}
	manual, err := j.manual(doc)
	return append(manual,
		j.file(j.stagePath("skerry-"+arch), "/usr/bin/skerry", 0o755),
		&files.Content{Destination: "/etc/skerry", Type: files.TypeDir, FileInfo: &files.ContentFileInfo{Mode: 0o755}},
		config,
		j.file(j.source("packaging/systemd/skerry.service"), "/usr/lib/systemd/system/skerry.service", 0o644),
		j.file(j.source("packaging/systemd/sysusers.conf"), "/usr/lib/sysusers.d/skerry.conf", 0o644),
		j.file(j.source("packaging/systemd/tmpfiles.conf"), "/usr/lib/tmpfiles.d/skerry.conf", 0o644),
		doc(j.stagePath("skerry.1.gz"), share+"man/man1/skerry.1.gz"),
		j.file(j.stagePath("skerry.bash"), share+"bash-completion/completions/skerry", 0o644),
		j.file(j.stagePath("skerry.fish"), share+"fish/vendor_completions.d/skerry.fish", 0o644),
		doc(j.stagePath("CHANGELOG.md.gz"), share+"doc/skerry/CHANGELOG.md.gz"),
	), err
}

// formatFiles returns the files that are specific to one format.
func (j buildJob) formatFiles(format string) files.Contents {
	const share = "/usr/share/"
	if format == "rpm" {
		license := j.file(j.source("LICENSE"), share+"licenses/skerry/LICENSE", 0o644)
		license.Type = files.TypeRPMLicense
		others := j.file(j.stagePath(licensesFile), share+"licenses/skerry/"+licensesFile, 0o644)
		others.Type = files.TypeRPMLicense
		return files.Contents{
			j.file(j.stagePath("skerry.zsh"), share+"zsh/site-functions/_skerry", 0o644),
			license, others,
		}
	}
	return files.Contents{
		j.file(j.stagePath("skerry.zsh"), share+"zsh/vendor-completions/_skerry", 0o644),
		j.file(j.stagePath("changelog.gz"), share+"doc/skerry/changelog.gz", 0o644),
		j.file(j.source("packaging/deb/copyright"), share+"doc/skerry/copyright", 0o644),
		j.file(j.stagePath(licensesFile), share+"doc/skerry/"+licensesFile, 0o644),
		j.file(j.source("packaging/deb/lintian-overrides"), share+"lintian/overrides/skerry", 0o644),
	}
}

// file describes a file of a package, with the owner root and the timestamp of the job.
func (j buildJob) file(from, to string, mode fs.FileMode) *files.Content {
	return &files.Content{
		Source: from, Destination: to,
		FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: j.time},
	}
}
