package harbor

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// These are the API groups of the objects.
const (
	accessGroup = "access.skerry.dev"
	configGroup = "skerry.dev"
)

var validObjectName = lazy.Regexp(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)

// A Result is a translated installation.
type Result struct {
	YAML                     []byte
	Exact, Stricter, Omitted int      // numbers of settings
	Warnings                 []string // what to check before an apply; YAML also has them
	Notes                    []string // like Warnings, but they do not change the exit code
}

// Summary returns the counts as a sentence.
func (r *Result) Summary() string {
	return fmt.Sprintf("Settings: %d exact, %d stricter, %d omitted.", r.Exact, r.Stricter, r.Omitted)
}

// comment writes one line. It escapes line breaks, so that Harbor's text cannot end the comment.
func (t *translator) comment(format string, args ...any) {
	t.YAML = fmt.Appendf(t.YAML, "# %s\n", plain.Line(fmt.Sprintf(format, args...)))
}

func (t *translator) heading(text string) {
	t.YAML = append(t.YAML, '\n')
	t.comment("== %s ==", text)
}

func (t *translator) stricter(format string, args ...any) {
	t.Stricter++
	t.comment("stricter: "+format, args...)
}

func (t *translator) omit(format string, args ...any) {
	t.Omitted++
	t.comment("omitted: "+format, args...)
}

func (t *translator) warn(text string) {
	t.Warnings = append(t.Warnings, text)
	t.comment("warning: %s", text)
}

func (t *translator) note(text string) {
	t.Notes = append(t.Notes, text)
	t.comment("note: %s", text)
}

// object writes a document. name may be empty. The lines of spec must quote Harbor's text with %q, which is valid YAML.
func (t *translator) object(group, kind, name string, spec ...string) {
	t.objectIn("", group, kind, name, spec...)
}

// objectIn is like object, with a namespace that may be empty.
func (t *translator) objectIn(namespace, group, kind, name string, spec ...string) {
	t.objects++
	t.YAML = fmt.Appendf(t.YAML, "---\napiVersion: %s/v1\nkind: %s\n", group, kind)
	var metadata []string
	if name != "" {
		metadata = append(metadata, field("name", name))
	}
	if namespace != "" {
		metadata = append(metadata, field("namespace", namespace))
	}
	if metadata != nil {
		t.YAML = fmt.Appendf(t.YAML, "metadata: {%s}\n", strings.Join(metadata, ", "))
	}
	if len(spec) == 0 {
		t.YAML = append(t.YAML, "spec: {}\n"...)
		return
	}
	t.YAML = fmt.Appendf(t.YAML, "spec:\n  %s\n", strings.Join(spec, "\n  "))
}

func field(name, value string) string { return fmt.Sprintf("%s: %q", name, value) }

// objectName returns the name for the objects of a project. Unlike a project, an object cannot have an underscore.
func objectName(project string) string {
	const nameMax = 253
	if validObjectName().MatchString(project) && len(project) <= nameMax {
		return project
	}
	sum := sha256.Sum256([]byte(project))
	return fmt.Sprintf("%.50s-%x", strings.NewReplacer("_", "-", ".", "-").Replace(project), sum[:4])
}
