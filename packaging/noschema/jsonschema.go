// Package jsonschema replaces the validator that Helm imports. The real one compiles its own schemas at each start of
// the program. Skerry never validates the values of a chart, because a schema can read any URL or file (ADR 127).
//
// The package declares only what Helm refers to, and each operation fails.
package jsonschema

import (
	"errors"
	"io"
)

var errLeftOut = errors.New("this program does not validate the values of charts")

type (
	Compiler        struct{}
	Schema          struct{}
	FileLoader      struct{}
	SchemeURLLoader map[string]any
)

func UnmarshalJSON(io.Reader) (any, error) { return nil, errLeftOut }

func NewCompiler() *Compiler { return &Compiler{} }

func (*Compiler) UseLoader(SchemeURLLoader) {}

func (*Compiler) AddResource(string, any) error { return errLeftOut }

func (*Compiler) Compile(string) (*Schema, error) { return nil, errLeftOut }

func (*Schema) Validate(any) error { return errLeftOut }
