package diagnose

import (
	"errors"
	"fmt"
	"os"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Stopped returns an archive about a node that is not running. The store may be nil if it cannot be opened; then found
// should say why.
func Stopped(name string, p config.Process, store *meta.Store, found error) ([]byte, error) {
	objects := func(kind string) ([][]byte, error) { return storedObjects(store, kind) }
	r := newNodeReport(p, store)
	if found != nil {
		fmt.Fprintf(&r.problems, "%s\n", oneLine(found))
	}
	r.problems.WriteString("there is no log here; add the output of journalctl -u skerry, or of the container\n")
	if name == "" {
		name, _ = os.Hostname() // without one, the archive has no name either
	}
	if store != nil {
		contents, err := store.Stats()
		r.addJSON("contents.json", contents, err)
		r.addJSON("members.json", store.Nodes(), nil)
		r.addObjects(objects)
	}
	packed, err := r.pack()
	if err != nil {
		return nil, err
	}
	all := archive{top: "skerry-diagnose-" + directory(name), at: time.Now()}
	all.node(name, packed)
	return all.pack()
}

// storedObjects returns the objects of a kind without their status, and without secret values.
func storedObjects(store *meta.Store, kind string) (docs [][]byte, err error) {
	if store == nil {
		return nil, nil
	}
	stored, err := store.Resources(kind)
	errs := []error{err}
	for _, o := range stored {
		doc, err := resource.Show(o.Doc, o.Version, false)
		errs = append(errs, err)
		if err == nil {
			docs = append(docs, doc)
		}
	}
	return docs, errors.Join(errs...)
}
