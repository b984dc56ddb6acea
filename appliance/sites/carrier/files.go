package carrier

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/blobstore/durable"
)

const (
	keyName      = "centre.pub"
	statesDir    = "sites"
	reportsDir   = "reports"
	revisionsDir = "revisions"
	// writingName marks a disk whose states and images may not belong together.
	writingName = "write-not-finished"
	// suffix ends the name of a message. The name of its signature has signatureSuffix after that.
	suffix, signatureSuffix = ".json", ".sig"
	// latestSuffix is like signatureSuffix, for [api.Signed.Latest].
	latestSuffix = ".sig2"
	// RevisionsSuffix follows the name of a held site's report. The file has one revision in each line.
	RevisionsSuffix = ".revisions"
)

// A Disk is the path of a directory.
type Disk string

func (d Disk) path(names ...string) string {
	return filepath.Join(string(d), filepath.Join(names...))
}

func (d Disk) has(name string) bool {
	_, err := os.Stat(d.path(name))
	return err == nil
}

// Present returns an error unless a centre has written to the directory. A directory without such files is usually the
// mount point of a disk that is not there, so the caller must not write a report into it.
func (d Disk) Present() error {
	if d.has(keyName) || d.has(writingName) {
		return nil
	}
	near, _ := fs.Glob(os.DirFS(string(d)), "*/"+keyName) // the pattern is valid
	for _, file := range append(near, "../"+keyName) {
		if d.has(file) {
			return fmt.Errorf("%s is not a disk of a centre; name the directory %s", d, filepath.Dir(d.path(file)))
		}
	}
	return fmt.Errorf("%s is not a disk of a centre, because it has no %s; check that the disk is mounted, "+
		"and name the directory that skerry site write has written", d, keyName)
}

// read returns the content of a file, or nil if there is none.
func read(file string) ([]byte, error) {
	content, err := plain.ReadBytes(file, sites.RecordBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return content, err
}

func write(file string, content []byte) error {
	if err := durable.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := durable.CreatePart(file, 0o644) // two commands can use one disk
	if err != nil {
		return err
	}
	if _, err := f.Write(content); err != nil {
		return durable.Discard(f, err)
	}
	return durable.Commit(f, file)
}

// ReadSigned reads a message with its signature. A missing signature counts as a wrong one.
func ReadSigned(file string) (s api.Signed, err error) {
	if s.Text, err = plain.ReadBytes(file, sites.RecordBytesMax); err == nil {
		s.Signature, err = read(file + signatureSuffix)
	}
	if err == nil {
		s.Latest, err = read(file + latestSuffix)
	}
	if err != nil {
		return s, err
	}
	revisions, err := read(file + RevisionsSuffix)
	for line := range bytes.Lines(revisions) {
		s.Revisions = append(s.Revisions, bytes.TrimSpace(line))
	}
	return s, err
}

// WriteSigned writes a message with its signature.
func WriteSigned(file string, s api.Signed) error {
	if err := writeOptional(file+RevisionsSuffix, bytes.Join(s.Revisions, []byte("\n"))); err != nil {
		return err
	}
	// Only a centre of 1.11.0 makes a second signature. Remove in 1.13.0, but keep reading it.
	if err := writeOptional(file+latestSuffix, s.Latest); err != nil {
		return err
	}
	if err := write(file, s.Text); err != nil {
		return err
	}
	return write(file+signatureSuffix, s.Signature)
}

// writeOptional writes a file that accompanies a message, or removes it if there is no content.
func writeOptional(file string, content []byte) error {
	if len(content) > 0 {
		return write(file, content)
	}
	_ = os.Remove(file) // readers ignore revisions and signatures that do not belong to the message
	return nil
}

// Key returns the public key of the centre that has written the disk, or "".
func (d Disk) Key() (string, error) {
	key, err := read(d.path(keyName))
	return string(key), err
}

// Sites returns the sites for which the disk has a state.
func (d Disk) Sites() ([]string, error) { return d.names(statesDir) }

// Reporters returns the sites of which the disk has a report.
func (d Disk) Reporters() ([]string, error) { return d.names(reportsDir) }

// Report returns the file for the report of a site.
func (d Disk) Report(site string) string { return d.path(reportsDir, site+suffix) }

// names lists the messages in a directory. It skips the hidden files that macOS leaves on a disk.
func (d Disk) names(dir string) (all []string, err error) {
	entries, err := os.ReadDir(d.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if name, is := strings.CutSuffix(e.Name(), suffix); is && !strings.HasPrefix(name, ".") {
			all = append(all, name)
		}
	}
	return all, err
}

// State reads the files for one site. It checks no signature.
func (d Disk) State(site string) (q api.CentreDiskRequest, err error) {
	if err := d.Present(); err != nil {
		return q, err
	}
	if d.has(writingName) {
		return q, fmt.Errorf("%s is incomplete, because skerry site write has not finished; run it again at the centre", d)
	}
	signed, err := ReadSigned(d.path(statesDir, site+suffix))
	if errors.Is(err, fs.ErrNotExist) {
		others, _ := d.Sites() // they only explain the error
		return q, fmt.Errorf("%s has nothing for the site %s (it is for: %.200s); run skerry site write DIR %[2]s "+
			"at the centre", d, site, cmp.Or(strings.Join(others, ", "), "no site"))
	}
	if err != nil {
		return q, err
	}
	q = api.CentreDiskRequest{State: &signed, Revisions: map[digest.Digest][]byte{}}
	var s sites.State
	_ = json.Unmarshal(signed.Text, &s) // the registry refuses a damaged state or list
	document := sites.Reader(func(of digest.Digest) ([]byte, error) { return read(d.revision(of)) })
	for _, r := range cmp.Or(s.DesiredState, &sites.DesiredState{}).Rollouts {
		if r.Revision.Validate() != nil {
			continue
		}
		if q.Revisions[r.Revision], err = document(r.Revision); err != nil {
			return q, err
		}
		if err := document.Collect(r.Attached, q.Revisions); err != nil && !errors.Is(err, sites.ErrList) {
			return q, err
		}
	}
	q.CentreKey, err = d.Key()
	return q, err
}

func (d Disk) revision(of digest.Digest) string { return d.path(revisionsDir, of.Encoded()+suffix) }

// writeStates writes each state after its revisions.
func (d Disk) writeStates(content api.SiteDisk) error {
	for of, doc := range content.Revisions {
		if err := write(d.revision(of), doc); err != nil {
			return err
		}
	}
	for site, state := range content.States {
		if err := WriteSigned(d.path(statesDir, site+suffix), state); err != nil {
			return err
		}
	}
	return nil
}
