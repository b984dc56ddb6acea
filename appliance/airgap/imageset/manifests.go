package imageset

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"k8s.io/client-go/util/jsonpath" //nolint:depguard // the syntax of imagePaths; it opens no connection
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/plain"
)

// manifestEntriesMax limits the fields and list items of all documents. The CRDs of one operator have 200,000.
const manifestEntriesMax = 10 * plain.EntriesMax

// manifests collects the images that objects of Kubernetes name. The zero value is ready.
type manifests struct {
	images []string // with their registries
	notes  []string

	charts  []namedChart // without those of Flux; see allCharts
	flux    flux
	aliases map[string]string // the repositories of the helmfile that is being read

	paths  []imagePath
	tally  plain.Tally
	name   string // of the file that is being read; may be empty
	object string // for messages: the kind and the name of the object that is being read

	apiVersion string // of that object
	configMap  bool   // that object is a ConfigMap
}

// An imagePath is an entry of imagePaths: a JSONPath to further images.
type imagePath struct {
	text  string
	path  *jsonpath.JSONPath
	found bool
}

// lookAt makes read follow further paths.
func (m *manifests) lookAt(paths []string) error {
	for _, text := range paths {
		p := jsonpath.New("").AllowMissingKeys(true)
		if err := p.Parse(text); err != nil || !strings.Contains(text, "{") {
			return fmt.Errorf("imagePaths: %.300q: expected a JSONPath, such as {.spec.runner.name}", text)
		}
		m.paths = append(m.paths, imagePath{text: text, path: p})
	}
	return nil
}

// unusedPaths returns a note for each path that has led to no image.
func (m *manifests) unusedPaths() (notes []string) {
	for _, p := range m.paths {
		if !p.found {
			notes = append(notes, fmt.Sprintf("nothing for %s under imagePaths, which leads to no image with a tag or a "+
				"digest", p.text))
		}
	}
	return notes
}

// manifestWord matches a word that each file of manifests has.
var manifestWord = lazy.Regexp(`apiVersion|Zarf|(releases|helm|helmfiles|helmCharts)"?:\s`)

// isManifests reports whether the first object in a file is one of Kubernetes, or of a tool that deploys charts. Other
// documents may come first, such as the lines Pulled and Digest of Helm.
func isManifests(text []byte) (is bool) {
	if !manifestWord().Match(text) { // a long list of images needs no parser
		return false
	}
	_ = new(manifests).documents(text, func(doc any) error { // the reader of the file reports errors
		if list, _ := doc.([]any); len(list) > 0 {
			doc = list[0]
		}
		if is = isToolFile(doc); is {
			return fs.SkipAll
		}
		kind := field(doc, "kind")
		if kind == "" {
			return nil
		}
		is = field(doc, "apiVersion") != "" && !strings.HasSuffix(kind, "ImageSetConfiguration")
		return fs.SkipAll
	})
	return is
}

// read adds the images in a stream of YAML documents or JSON values.
func (m *manifests) read(text []byte) error {
	m.aliases = map[string]string{}
	return m.documents(text, m.add)
}

// file returns the File with all that was read.
func (m *manifests) file() *File {
	return &File{images: m.images, notes: m.notes, charts: m.allCharts()}
}

// documents calls each with the documents in text that have content.
func (m *manifests) documents(text []byte, each func(doc any) error) error {
	m.tally.Max.Entries = manifestEntriesMax
	split, line := olm.SplitYAML, 1
	if jsonStart().Match(text) && !bytes.Contains(text, []byte("\n---")) {
		split = olm.SplitJSON
	}
	return split(bufio.NewReader(bytes.NewReader(text)), func(text []byte) error {
		first := line
		line += bytes.Count(text, []byte("\n"))
		if rest, is := bytes.CutPrefix(text, []byte("---")); is {
			text = rest // Helm also takes a document that begins directly after the marker
		}
		var doc any
		err := plain.CheckYAML(text)
		if err == nil {
			err = m.tally.YAML(text)
		}
		if err == nil {
			err = yaml.Unmarshal(text, &doc)
		}
		if err != nil {
			return fmt.Errorf("the document that starts in line %d: %w", first, err)
		}
		if doc == nil {
			return nil
		}
		return each(doc)
	})
}

var jsonStart = lazy.Regexp(`^\s*\{\s*"`)

// add adds the images of an object, or of a list of objects.
func (m *manifests) add(doc any) error {
	o, _ := doc.(map[string]any)
	kind := field(o, "kind")
	if strings.HasSuffix(kind, "List") && o["items"] != nil {
		doc = o["items"]
	}
	if items, is := doc.([]any); is {
		for _, item := range items {
			if err := m.add(item); err != nil {
				return err
			}
		}
		return nil
	}
	m.object = fmt.Sprintf("%.100s %.300s", cmp.Or(kind, m.name, "a document"), field(o["metadata"], "name"))
	m.object = strings.TrimSpace(m.object)
	m.apiVersion, m.configMap = field(o, "apiVersion"), kind == "ConfigMap"
	switch {
	case kind == "Secret", kind == "CustomResourceDefinition":
		return nil
	case kind == "ImageSetConfiguration", kind == "" && o["images"] != nil:
		return errors.New("a list of images is among the manifests: give it in a file of its own")
	case strings.HasPrefix(m.apiVersion, "kustomize.config.k8s.io/"), o["helmCharts"] != nil:
		return kustomizeError(o["helmCharts"] != nil)
	}
	m.findCharts(o)
	m.followPaths(o)
	delete(o, "status")
	if err := cmp.Or(m.listedImages(o), m.walk("", o)); err != nil {
		return fmt.Errorf("%s: %w", m.object, err)
	}
	if len(m.images)+len(m.charts)+len(m.flux.releases) > ImagesMax {
		return errTooMany
	}
	return nil
}

func kustomizeError(hasCharts bool) error {
	if hasCharts {
		return errors.New("a kustomization can change the images: run kubectl kustomize --enable-helm, and give its " +
			"output; to carry its helmCharts themselves, name them in mirror.helm of an ImageSetConfiguration")
	}
	return errors.New("a kustomization can change the images: run kubectl kustomize, and give its output")
}

// listedImages adds and removes the lists of hauler and Zarf. Unlike other fields, they can have nothing but images.
func (m *manifests) listedImages(o map[string]any) (err error) {
	holders := items(o, "components")
	switch {
	case strings.Contains(m.apiVersion, ".hauler.cattle.io/"):
		holders = []any{o["spec"]}
		if kind := field(o, "kind"); kind != "Images" && !strings.HasSuffix(kind, "Charts") {
			m.note("its content; a bundle takes only the images and charts of hauler")
		}
	case !isZarf(o):
		return nil
	}
	registry := field(dig(o, "metadata", "annotations"), "hauler.dev/registry")
	for _, holder := range holders {
		for _, entry := range items(holder, "images") {
			image, _ := entry.(string)
			if image = cmp.Or(image, field(entry, "name")); registry != "" && !hasRegistry(image) {
				image = registry + "/" + image
			}
			err = cmp.Or(err, m.image(image))
		}
		if mapping, is := holder.(map[string]any); is {
			delete(mapping, "images")
		}
	}
	return err
}

func (m *manifests) followPaths(o map[string]any) {
	for i, p := range m.paths {
		var out strings.Builder
		if p.path.Execute(&out, o) != nil {
			continue // the path is for objects of another form
		}
		for text := range strings.FieldsSeq(out.String()) {
			if hasVersion(text) {
				m.images = append(m.images, qualifiedName(text))
				m.paths[i].found = true
			}
		}
	}
}

// walk adds the images in the value of a key. The items of a list have the key of the list.
func (m *manifests) walk(key string, value any) (err error) {
	switch v := value.(type) {
	case string:
		if m.configMap && (strings.Contains(key, ".") || !imageKey().MatchString(key)) { // the key may name a file
			m.settings(v)
		}
		m.mention(key, v)
	case []any:
		for i, item := range v {
			if key == "args" || key == "command" {
				m.argument(item, v[i+1:])
			}
			err = cmp.Or(err, m.walk(key, item))
		}
	case map[string]any:
		err = m.mapping(key, v)
		for _, inner := range slices.Sorted(maps.Keys(v)) {
			if inner != "metadata" {
				err = cmp.Or(err, m.walk(inner, v[inner]))
			}
		}
	}
	return err
}

// mapping adds the image of a container, a volume, a variable, or a reference of OpenShift.
func (m *manifests) mapping(key string, v map[string]any) error {
	inner := "name"
	switch {
	case key == "containers", key == "initContainers", key == "ephemeralContainers":
		inner = "image"
	case key == "image" && v["reference"] != nil:
		inner = "reference"
	case field(v, "kind") != "DockerImage":
		m.mention(field(v, "name"), field(v, "value"))
		m.parts(key, v)
		m.members(key, v)
		return nil
	}
	image := field(v, inner)
	delete(v, inner)
	return m.image(image)
}

// image adds the value of a field that can only be an image.
func (m *manifests) image(image string) error {
	image = strings.TrimSpace(image)
	if image == "" || image == "auto" { // a trigger, an operator or Istio fills it in
		return nil
	}
	if _, err := reference.Parse(image); err != nil {
		if strings.ContainsAny(image, "*?!|") || unfilled().MatchString(image) {
			m.note(fmt.Sprintf("%.300q is a pattern or has a variable; add the images that it stands for", image))
			return nil
		}
		return fmt.Errorf("%.300q is not the name of an image", image)
	}
	m.images = append(m.images, qualifiedName(image))
	return nil
}

// unfilled matches the variables that Kubernetes, a template or Zarf replaces.
var unfilled = lazy.Regexp(`\$\(|\{\{|###`)

// argument adds the image in an argument such as --sidecar-image=IMAGE, or in the argument after --sidecar-image.
func (m *manifests) argument(item any, rest []any) {
	text, _ := item.(string)
	flag, value, joined := strings.Cut(text, "=")
	if !joined && len(rest) > 0 {
		value, _ = rest[0].(string)
	}
	if strings.HasPrefix(flag, "-") {
		m.mention(flag, value)
	}
}

// note records that the current object leaves something open, unless the last note has said that.
func (m *manifests) note(text string) {
	if text = m.object + ": " + text; len(m.notes) == 0 || m.notes[len(m.notes)-1] != text {
		m.notes = append(m.notes, text)
	}
}

// hasVersion reports whether text is the name of an image with a tag or a digest.
func hasVersion(text string) bool {
	r, err := reference.Parse(text)
	_, tagged := r.(reference.Tagged)
	_, pinned := r.(reference.Digested)
	return err == nil && (tagged || pinned)
}

// field returns a string in a mapping, or "".
func field(mapping any, key string) string {
	m, _ := mapping.(map[string]any)
	text, _ := m[key].(string)
	return text
}

// qualifiedName returns an image name with its registry. As in other tools, a name without a registry belongs to Docker
// Hub.
func qualifiedName(image string) string {
	image = strings.TrimPrefix(image, "docker://")
	host, path, more := strings.Cut(image, "/")
	if more && naming.IsHost(host) {
		return image
	}
	if !more {
		return "docker.io/library/" + image
	}
	return "docker.io/" + host + "/" + path
}
