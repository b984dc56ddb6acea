package carrier

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/blobstore/durable"
)

// listName is the file by which an interrupted write recognizes its bundle.
const listName = "images.txt"

// Written describes the images on a disk.
type Written struct {
	Images  int      `json:"images"`
	Bytes   int64    `json:"bytes"`
	Lacking []string `json:"lacking,omitempty"` // why images or their parts are left out
	Foreign []string `json:"-"`                 // notes about the foreign layers that the centre lacks
}

// Check returns an error if a write would destroy files that the centre of content has not written.
func (d Disk) Check(content api.SiteDisk) error {
	switch key, err := d.Key(); {
	case err != nil:
		return err
	case key == "" && d.has(writingName): // the disk was pulled out before it had the key
	case key == "" && bundle.IsBundle(string(d)):
		return fmt.Errorf("%s has a bundle that is not for sites; name another directory", d)
	case key == "" && d.has(listName):
		return fmt.Errorf("%s has a file %s that is not for sites; name another directory", d, listName)
	case key != "" && !content.Owns(key):
		return fmt.Errorf("%s is of another centre; name another directory, or empty this one", d)
	}
	return nil
}

// Write replaces the states and the images on the disk. After an interruption, sites refuse the disk, and the next call
// goes on.
func (d Disk) Write(ctx context.Context, c bundle.Creator, content api.SiteDisk) (w Written, err error) {
	if err := d.Check(content); err != nil {
		return w, err
	}
	wanted, err := wantedOf(content.Images)
	if err != nil {
		return w, err
	}
	list, err := d.prepare(content, wanted)
	if err != nil {
		return w, fmt.Errorf("%w; check that the disk is mounted, writable and not full", err)
	}
	if len(wanted.Images) > 0 {
		c.Named = func(context.Context) (bundle.ImageList, error) { return wanted, nil }
		q := bundle.Request{File: list.String(), PartSize: bundle.PartSizeDefault}
		c.Have.Blobs = content.Without
		if len(content.Without) > 0 {
			q.Base = &bundle.Base{Digest: list}
		}
		x, err := c.Create(ctx, string(d), q)
		lacking := new(bundle.LackingError)
		if err != nil && !errors.As(err, &lacking) {
			return w, err
		}
		w = written(x, content.Images)
		w.Lacking = lacking.Images
	}
	w.Lacking = append(w.Lacking, content.Lacking...)
	return w, durable.Remove(d.path(writingName))
}

func nameOf(i api.DiskImage, d digest.Digest) string { return string(i.Repository) + "@" + d.String() }

// written counts the images that a bundle has.
func written(x bundle.Index, images []api.DiskImage) Written {
	has := map[string]bool{}
	counted := map[string]bool{}
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			has[r.Name+"@"+m.Digest.String()] = true
		}
	}
	for _, i := range images {
		if name := nameOf(i, i.Digest); has[name] {
			counted[name] = true
		}
	}
	return Written{Images: len(counted), Bytes: x.Bytes(), Foreign: x.Foreign}
}

// wantedOf names each manifest once, and the entries of an index before the index.
func wantedOf(images []api.DiskImage) (w bundle.ImageList, err error) {
	for _, i := range images {
		platforms := make([]bundle.Platform, len(i.Platforms))
		for n, text := range i.Platforms {
			if platforms[n], err = bundle.ParsePlatform(text); err != nil {
				return w, err
			}
		}
		for _, with := range i.With {
			w.Add("/"+nameOf(i, with), nil)
		}
		w.Add("/"+nameOf(i, i.Digest), platforms)
	}
	seen := map[string]bool{}
	w.Images = slices.DeleteFunc(w.Images, func(name string) (again bool) {
		again, seen[name] = seen[name], true
		return again
	})
	return w, nil
}

// prepare marks the disk as incomplete, and writes all but the bundle. It removes the old bundle unless that is an
// unfinished one of the same images. It returns the digest of their list.
func (d Disk) prepare(content api.SiteDisk, wanted bundle.ImageList) (digest.Digest, error) {
	var list []byte
	for _, name := range wanted.Images {
		list = fmt.Appendln(list, name, wanted.Platforms[name])
	}
	for _, layer := range content.Without {
		list = fmt.Appendln(list, "without", layer)
	}
	if err := write(d.path(writingName), nil); err != nil { // an empty file fits on a full disk
		return "", err
	}
	before, err := read(d.path(listName))
	if err == nil && (!slices.Equal(before, list) || !bundle.Unfinished(string(d))) {
		err = bundle.Remove(string(d))
	}
	if err == nil {
		err = write(d.path(keyName), []byte(content.CentreKey))
	}
	if err == nil {
		err = write(d.path(listName), list)
	}
	if err != nil {
		return "", err
	}
	return digest.FromBytes(list), d.writeStates(content)
}
