package olm

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// The labels of file-based catalogs, and of the older catalogs with an SQLite database.
const (
	ConfigsLabel  = "operators.operatorframework.io.index.configs.v1"
	DatabaseLabel = "operators.operatorframework.io.index.database.v1"
)

// Dir is the directory of an image that has the catalog.
const Dir = "configs"

// A Walk calls each for the files of a catalog.
type Walk func(each func(name string, content io.Reader) error) error

// A Text is one document of a catalog, in JSON or YAML.
type Text struct {
	content []byte
	isYAML  bool
}

// JSON returns the document as compact JSON. It converts YAML by the rules of Kubernetes, as opm does.
func (t Text) JSON() ([]byte, error) {
	if !t.isYAML {
		var compact bytes.Buffer
		err := json.Compact(&compact, t.content)
		return compact.Bytes(), err
	}
	if err := plain.CheckYAML(t.content); err != nil {
		return nil, err
	}
	return yaml.YAMLToJSON(t.content)
}

// Split calls each for the documents of a catalog. The text is valid only during the call. unread is one of the files
// that Split skips because of their extension, or "".
func Split(walk Walk, each func(Text) error) (unread string, err error) {
	in := bufio.NewReaderSize(nil, 64<<10)
	err = walk(func(name string, content io.Reader) error {
		switch path.Ext(name) {
		case ".json", ".yaml", ".yml":
			in.Reset(content)
			if err := splitFile(in, each); err != nil {
				return fmt.Errorf("read %s: %w", name, err)
			}
		case ".indexignore", ".md":
		default:
			unread = name
		}
		return nil
	})
	return unread, err
}

func splitFile(in *bufio.Reader, each func(Text) error) error {
	head, err := in.Peek(in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if bytes.HasPrefix(bytes.TrimSpace(head), []byte("{")) {
		return SplitJSON(in, func(text []byte) error { return each(Text{content: text}) })
	}
	return SplitYAML(in, func(text []byte) error { return each(Text{content: text, isYAML: true}) })
}
