package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
)

// imageArchive writes the OCI layout of the image as one file, which podman load and skopeo read.
func (j buildJob) imageArchive() error {
	f, err := os.Create(j.artifact("image.tar"))
	if err != nil {
		return err
	}
	return errors.Join(j.archive(f, filepath.Join(j.out, "image"), ""), f.Close())
}

// chart writes the Helm chart with the files that helm package would take. That command records the current time.
func (j buildJob) chart() error {
	f, err := os.Create(j.artifact("chart.tgz"))
	if err != nil {
		return err
	}
	w := gzip.NewWriter(f)
	return errors.Join(j.archive(w, j.source("packaging/helm"), "skerry"), w.Close(), f.Close())
}

// archive writes a tar archive with the files below dir, under the name top.
func (j buildJob) archive(to io.Writer, dir, top string) error {
	w := tar.NewWriter(to)
	for todo := []string{"."}; len(todo) > 0; todo = todo[1:] {
		name := todo[0]
		if entries, err := os.ReadDir(filepath.Join(dir, name)); err == nil {
			for _, e := range entries {
				todo = append(todo, path.Join(name, e.Name()))
			}
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		header := tar.Header{Name: path.Join(top, name), Mode: 0o644, Size: int64(len(content)), ModTime: j.time}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := w.Write(content); err != nil {
			return err
		}
	}
	return w.Close()
}
