package remote

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// reasonBytesMax is how much of the body of a temporary failure is read.
const reasonBytesMax = 4 << 10

// reasonIn reads the reason from the body of a failure. It returns nil if the body is not an error of a registry.
func reasonIn(body io.Reader, secrets []string) error {
	text, _ := io.ReadAll(io.LimitReader(body, reasonBytesMax)) // a partial body has no reason
	return reasonOf(diagnostics(text), secrets)
}

// diagnostics returns the errors in the body of a response, or nil if the body has another format.
func diagnostics(body []byte) []transport.Diagnostic {
	var said transport.Error
	if json.Unmarshal(body, &said) != nil {
		return nil
	}
	return said.Errors
}

// reasonOf returns the errors of a registry in the form that clients may see, or nil if there are none.
func reasonOf(said []transport.Diagnostic, secrets []string) error {
	if len(said) == 0 {
		return nil
	}
	return redactError(errors.New(explain(said, secrets)), nil)
}

// explain returns the codes, messages and details of errors in one line, without the secrets.
func explain(said []transport.Diagnostic, secrets []string) string {
	var parts []string
	for _, d := range said {
		words := []string{string(d.Code), d.Message}
		if detail := detailOf(d); !strings.Contains(d.Message, detail) {
			words = append(words, detail)
		}
		parts = append(parts, strings.Join(slices.DeleteFunc(words, func(s string) bool { return s == "" }), ": "))
	}
	return strings.Join(strings.Fields(Hide(strings.Join(parts, "; "), secrets...)), " ")
}

// detailOf returns the detail of an error as text, or "". GitLab sends a string, and Quay an object with a message.
func detailOf(d transport.Diagnostic) string {
	if text, is := d.Detail.(string); is {
		return text
	}
	fields, _ := d.Detail.(map[string]any)
	if text, is := fields["message"].(string); is && len(fields) == 1 {
		return text
	}
	repeatsRequest := slices.Contains([]transport.ErrorCode{
		transport.NameUnknownErrorCode, transport.ManifestUnknownErrorCode, transport.BlobUnknownErrorCode,
	}, d.Code)
	text, _ := json.Marshal(d.Detail) // it was decoded from JSON
	if repeatsRequest || slices.Contains([]string{"null", "{}", "[]"}, string(text)) {
		return ""
	}
	return string(text)
}

// namesUnknown reports whether a registry says that it does not know the repository.
func namesUnknown(said []transport.Diagnostic) bool {
	return slices.ContainsFunc(said, func(d transport.Diagnostic) bool { return d.Code == transport.NameUnknownErrorCode })
}
