package api_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
)

var update = flag.Bool("update", false, "write descriptions.json again")

var (
	goName  = regexp.MustCompile(`"[^"]*"|\b(\w+\.)?[A-Z]\w*\b`) // or a quotation, which stays as it is
	docLink = regexp.MustCompile(`\[([A-Za-z][\w.]*)\]`)
	adrNote = regexp.MustCompile(` \(ADRs? [^)]*\)`)
)

// A source has the declarations of one package.
type source struct {
	comments  map[string]string // by Type or Type.Field
	constants map[string]string // the values of string constants
}

// sources has the packages that were read, by their paths.
type sources map[string]source

// of returns the package of a type. The packages of other modules are empty.
func (all sources) of(t *testing.T, owner reflect.Type) source {
	t.Helper()
	dir, isOurs := strings.CutPrefix(owner.PkgPath(), "skerry.dev/skerry/")
	if _, isRead := all[dir]; isOurs && !isRead {
		all[dir] = readSource(t, filepath.Join("../..", dir))
	}
	return all[dir]
}

func readSource(t *testing.T, dir string) source {
	t.Helper()
	files, err := filepath.Glob(dir + "/*.go")
	if err != nil {
		t.Fatal(err)
	}
	s := source{map[string]string{}, map[string]string{}}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if decl, is := decl.(*ast.GenDecl); is {
				s.add(decl)
			}
		}
	}
	return s
}

func (s source) add(decl *ast.GenDecl) {
	for _, spec := range decl.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			s.comments[spec.Name.Name] = cmp.Or(spec.Doc, decl.Doc).Text()
			if fields, isStruct := spec.Type.(*ast.StructType); isStruct {
				s.addFields(spec.Name.Name, fields.Fields.List)
			}
		case *ast.ValueSpec:
			for i, value := range spec.Values {
				if literal, is := value.(*ast.BasicLit); is && literal.Kind == token.STRING {
					s.constants[spec.Names[i].Name] = literal.Value
				}
			}
		}
	}
}

// addFields adds the comments of a struct. A field without a comment takes the previous one, if that names the field.
func (s source) addFields(owner string, fields []*ast.Field) {
	previous := ""
	for _, field := range fields {
		own := field.Doc.Text() + field.Comment.Text()
		previous = cmp.Or(own, previous)
		for _, name := range field.Names {
			if own != "" || slices.Contains(goName.FindAllString(previous, -1), name.Name) {
				s.comments[owner+"."+name.Name] = previous
			}
		}
	}
}

// text returns a comment with the JSON names of fields and the values of constants. It does not capitalize the first
// word, because that may be a value.
func (s source) text(key string, jsonNames map[string]string) string {
	text := strings.Join(strings.Fields(s.comments[key]), " ")
	text = docLink.ReplaceAllString(adrNote.ReplaceAllString(text, ""), "$1")
	first, _, _ := strings.Cut(text, " ")
	return goName.ReplaceAllStringFunc(text, func(name string) string {
		isOpening := name == first
		first = ""
		// These names of fields are also ordinary words, and a type can have a field of its own name.
		if name == key || !isOpening && slices.Contains([]string{"Kubernetes", "FIPS", "APIs"}, name) {
			return name
		}
		return cmp.Or(jsonNames[name], s.constants[name], name)
	})
}

// describe returns the descriptions of a struct type and of its fields.
func (all sources) describe(t *testing.T, of reflect.Type, qualified map[string]string) map[string]string {
	t.Helper()
	jsonNames := maps.Clone(qualified)
	for name, field := range api.JSONFields(of) {
		jsonNames[field.Name] = "`" + name + "`"
	}

	texts := map[string]string{"": all.of(t, of).text(of.Name(), jsonNames)}
	for name, field := range api.JSONFields(of) {
		owner := of
		if depth := len(field.Index); depth > 1 { // the field of an embedded struct
			owner = of.FieldByIndex(field.Index[:depth-1]).Type
		}
		if owner.Kind() == reflect.Pointer {
			owner = owner.Elem()
		}
		if owner == reflect.TypeFor[api.Verdict]() { // defined by a struct of another package
			owner = reflect.TypeFor[admission.Verdict]()
		}
		texts[name] = all.of(t, owner).text(owner.Name()+"."+field.Name, jsonNames)
	}
	return texts
}

// qualifiedNames returns the names that the document has for all fields, by Type.Field.
func qualifiedNames() map[string]string {
	names := map[string]string{}
	for schema, of := range api.SchemaTypes() {
		for name, field := range api.JSONFields(of) {
			names[schema+"."+field.Name] = "`" + name + "` of " + schema
		}
	}
	return names
}

func TestDescriptionsAreTheGoComments(t *testing.T) {
	packages, all := sources{}, map[string]map[string]string{}
	qualified := qualifiedNames()
	for schema, of := range api.SchemaTypes() {
		all[schema] = packages.describe(t, of, qualified)
	}
	var want bytes.Buffer
	encoder := json.NewEncoder(&want)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(all); err != nil {
		t.Fatal(err)
	}

	if *update {
		if err := os.WriteFile("descriptions.json", want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if have, err := os.ReadFile("descriptions.json"); err != nil || !bytes.Equal(have, want.Bytes()) {
		t.Errorf("descriptions.json is out of date (%v); run: go test ./appliance/api -run TestDescriptions -update", err)
	}
}

func TestEachFieldOfTheDocumentHasADescription(t *testing.T) {
	d, _, _ := described(t)
	for name := range api.SchemaTypes() {
		var schema struct {
			Properties map[string]struct{ Description string }
		}
		if err := json.Unmarshal(d.Components.Schemas[name], &schema); err != nil {
			t.Fatal(err)
		}
		for field, property := range schema.Properties {
			if property.Description == "" {
				t.Errorf("%s.%s has no description; give the Go field a comment", name, field)
			}
		}
	}
}
