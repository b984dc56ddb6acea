package resource

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// A Part is the text of one object in a file.
type Part struct {
	Text  []byte
	Place string // in the file, for messages: line 12, or line 12, items[3]
}

// JSON returns the object as JSON. It returns an error for a field that the text has twice.
func (p Part) JSON() ([]byte, error) {
	js, err := yaml.YAMLToJSONStrict(plain.JSONForYAML(p.Text))
	if err != nil {
		return nil, fmt.Errorf("%s: read object: %w", p.Place, err)
	}
	return js, nil
}

// Objects returns the objects in a file: its YAML documents, JSON values that follow one another, and the items of
// lists. It leaves out documents without content. An error names the line. Objects returns [plain.ErrLimit] if the
// file is past the limits for YAML, or has too many objects.
func Objects(file []byte) ([]Part, error) {
	return objects(file, documentReader{bytesMax: math.MaxInt, check: (*plain.Tally).Explained})
}

// ObjectsToApply is [Objects] for a file of configuration objects. It refuses a document without parsing if the
// document is too large for an object and cannot be a list. It also refuses the typos of [plain.CheckTyped],
// and text that a lenient parser would drop.
func ObjectsToApply(file []byte) ([]Part, error) {
	return objects(file, documentReader{bytesMax: objectBytesMax, check: (*plain.Tally).Typed, strict: true})
}

// A documentReader has the rules for the documents of a file.
type documentReader struct {
	bytesMax int // of a single object
	check    func(*plain.Tally, []byte) error
	strict   bool // repeated keys and malformed lists are errors
}

func objects(file []byte, r documentReader) (all []Part, err error) {
	file = plain.Text(file)
	if typo := plain.CheckUTF8(file); typo != nil {
		return nil, typo
	}
	// The limits that need no parser are checked first, so that a refusal takes little time.
	docs, err := documents(file)
	if err != nil {
		return nil, err
	}
	var values []Part
	tally := plain.Tally{Max: plain.Limits{Fields: fieldsMax}}
	for _, d := range docs {
		more, err := d.values(&tally, r)
		if err != nil {
			return nil, err
		}
		if values = append(values, more...); len(values) > objectsMax {
			return nil, errObjects
		}
	}
	for _, v := range values {
		js, err := r.toJSON(v.Text)
		if err != nil {
			return nil, fmt.Errorf("%s: read document: %w", v.Place, err)
		}
		if all, err = r.appendItems(all, v, js, 0); err != nil {
			return nil, err
		}
	}
	return all, nil
}

var errObjects = plain.Limitf("there are more objects than the limit of %d: split the file", objectsMax)

// jsonStart matches text that is meant as JSON, and not as YAML with braces.
var jsonStart = lazy.Regexp(`^[\s\[]*\{\s*["/]`)

// A document is one YAML document. It may consist of several JSON values.
type document struct {
	text []byte
	line int // of the file, where text begins
}

// documents cuts a file at the markers --- and ..., which end a document wherever they begin a line (YAML 1.2,
// section 9.1.2). Comments and directives before a marker belong to the document after it.
// It leaves out documents without content.
func documents(file []byte) (all []document, err error) {
	// the document so far is file[from:to], and begins in the line first
	from := 0
	to := 0
	first := 1
	number := 1
	begun, filled := false, false
	end := func(next int) {
		if filled {
			all = append(all, document{file[from:to], first})
		}
		from = next
		to = next
		first = number
		begun = false
		filled = false
	}
	for line := range bytes.Lines(file) {
		mark, head := marker(line)
		if mark == "---" && begun {
			end(to)
		}
		number++
		if mark == "..." {
			end(to + len(line))
		} else {
			to = to + len(line)
			begun = begun || mark != "" || !head
			filled = filled || !head
		}
		if len(all) > objectsMax {
			return nil, errObjects
		}
	}
	end(to)
	return all, nil
}

// marker returns the marker at the beginning of a line, or "". head reports whether the rest of the line has no
// content: it is a comment, a directive, or empty.
func marker(line []byte) (mark string, head bool) {
	if len(line) >= 3 && (len(line) == 3 || strings.IndexByte(" \t\r\n", line[3]) >= 0) {
		if mark = string(line[:3]); mark == "---" || mark == "..." {
			line = line[3:]
		} else {
			mark = ""
		}
	}
	line = bytes.TrimSpace(line)
	return mark, len(line) == 0 || line[0] == '#' || mark == "" && line[0] == '%'
}

// values returns the values in a document, and adds them to the tally of the file.
func (d document) values(tally *plain.Tally, r documentReader) (all []Part, err error) {
	body := d
	for line := range bytes.Lines(d.text) {
		mark, head := marker(line)
		if !head {
			body.text = body.text[len(mark):]
			break
		}
		body.text = body.text[len(line):]
		body.line++
	}
	place := fmt.Sprintf("line %d", body.line)
	var broken error
	if first := bytes.TrimSpace(body.text)[0]; first == '{' || first == '[' {
		asJSON := *tally
		if broken = asJSON.JSON(body.text); broken == nil {
			all, broken = body.valuesOfJSON()
		}
		if broken == nil {
			*tally = asJSON
			return all, checkSizes(r.bytesMax, all...)
		}
		if errors.Is(broken, plain.ErrLimit) {
			return nil, fmt.Errorf("%s: %w", place, broken)
		}
	}
	if err := checkSizes(r.bytesMax, Part{body.text, place}); err != nil {
		return nil, err
	}
	var typo *plain.Typo
	switch err := r.check(tally, d.text); {
	case err == nil:
		return []Part{{d.text, place}}, nil
	case !errors.As(err, &typo):
		return nil, fmt.Errorf("%s: %w", place, err)
	case len(all) > 0: // the document begins with valid JSON values
		return nil, broken
	}
	var inJSON *plain.Typo
	if jsonStart().Match(body.text) && errors.As(plain.UnmarshalJSON(body.text, new(json.RawMessage)), &inJSON) {
		inJSON.Line += body.line - 1
		return nil, inJSON
	}
	typo.Line += d.line - 1
	return nil, typo
}

// checkSizes returns an error if a value is over bytesMax, unless it may be a list.
func checkSizes(bytesMax int, values ...Part) error {
	for _, v := range values {
		if len(v.Text) > bytesMax && !bytes.Contains(v.Text, []byte("items")) &&
			!bytes.ContainsAny(bytes.TrimSpace(v.Text)[:1], "[-") {
			return plain.Limitf("%s: the object has %d bytes, and the limit is %s", v.Place, len(v.Text), plain.Bytes(bytesMax))
		}
	}
	return nil
}

// valuesOfJSON returns the JSON values that follow one another in a document, as jq writes them. With an error, it
// returns the values before the invalid one.
func (d document) valuesOfJSON() (all []Part, err error) {
	in := json.NewDecoder(bytes.NewReader(d.text))
	for line, from := d.line, 0; ; {
		to := len(d.text) - len(bytes.TrimLeft(d.text[in.InputOffset():], " \t\r\n"))
		line = line + bytes.Count(d.text[from:to], []byte("\n"))
		from = to
		var value json.RawMessage
		err := in.Decode(&value)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, fmt.Errorf("read the JSON that starts in line %d: %w", line, err)
		}
		if all = append(all, Part{plain.JSONForYAML(value), fmt.Sprintf("line %d", line)}); len(all) > objectsMax {
			return all, errObjects
		}
	}
}

// A list is a document that has objects as its items.
type list struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Items      []json.RawMessage `json:"items"`
}

// appendItems appends an object to all, or the objects that it lists. js is the object as JSON, and depth counts the
// lists around it.
func (r documentReader) appendItems(all []Part, o Part, js []byte, depth int) (_ []Part, err error) {
	var l list
	at := ", items[%d]"
	if bytes.HasPrefix(js, []byte("[")) {
		err, at = json.Unmarshal(js, &l.Items), ", [%d]"
	} else if json.Unmarshal(js, &l) != nil || !strings.HasSuffix(l.Kind, "List") {
		return appendObject(all, o, js)
	} else if r.strict {
		err = checkList(o, js)
	}
	if depth == listsMax {
		return nil, plain.Limitf("%s: lists of objects are nested deeper than the limit of %d levels", o.Place, listsMax)
	}
	for i := 0; i < len(l.Items) && err == nil; i++ {
		item := Part{Place: o.Place + fmt.Sprintf(at, i)}
		if item.Text, err = l.item(i); err == nil {
			all, err = r.appendItems(all, item, item.Text, depth+1)
		}
	}
	return all, err
}

// item returns an item with its kind, because the API server omits the kind in the items of a typed list.
func (l list) item(i int) ([]byte, error) {
	kind := strings.TrimSuffix(l.Kind, "List")
	var fields map[string]any
	if kind == "" || len(kind)+len(l.APIVersion) > pathBytesMax || // no such kind exists, and each item would repeat it
		json.Unmarshal(l.Items[i], &fields) != nil || fields == nil || fields["kind"] != nil {
		return l.Items[i], nil
	}
	fields["kind"] = kind
	fields["apiVersion"] = l.APIVersion
	return json.Marshal(fields)
}

// appendObject appends an object to all, or the objects that have replaced its kind.
func appendObject(all []Part, o Part, js []byte) ([]Part, error) {
	if len(all) >= objectsMax {
		return nil, errObjects
	}
	newer, err := successors(js)
	if newer == nil && err == nil {
		newer, err = loginProviders(js)
	}
	if newer == nil {
		return append(all, o), err // Decode validates the object later
	}
	for _, doc := range newer {
		all = append(all, Part{doc, o.Place})
	}
	return all, err
}

// Read reads YAML or JSON that is not a configuration object into a pointer to a struct. The error has the path of
// every unknown field and of every value of a wrong type, and suggests similar known fields.
func Read(doc []byte, into any) error {
	if err := plain.CheckTyped(doc); err != nil {
		return fmt.Errorf("read object: %w", err)
	}
	var p problems
	if err := decode(plain.JSONForYAML(doc), into, &p); err != nil {
		return err
	}
	return p.err()
}
