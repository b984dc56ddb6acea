package resource

import (
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/meta"
)

// These are the names of the views. A view shows a record that commands also change, and has no stored document.
const (
	UserKind        = "User"
	TokenKind       = "Token"
	RoleBindingKind = "RoleBinding"
	NamespaceKind   = "Namespace"
	TagRuleKind     = "TagRule"
)

// viewGroup is the API group of the views, because skerry.dev has other routes for users and tokens.
const viewGroup = "access.skerry.dev"

// views returns the table of all views. The caller must not change it.
//
//nolint:gochecknoglobals // built once and never changed
var views = sync.OnceValue(func() []Kind {
	return []Kind{
		viewKind(UserKind, "user", "spec.passwordHash", func(UserSpec, *problems) {}),
		viewKind(TokenKind, "token", "spec.secretHash", validateToken),
		viewKind(RoleBindingKind, "rolebinding", "", validateRoleBinding),
		viewKind(NamespaceKind, "namespace", "", func(NamespaceSpec, *problems) {}),
		viewKind(TagRuleKind, "tagrule", "", validateTagRule),
	}
})

// Views returns the kinds that are views. [Kinds] does not have them.
func Views() []Kind { return slices.Clone(views()) }

// IsView reports whether the kind is one of [Views].
func (k Kind) IsView() bool { return k.Group == viewGroup }

// HasComputedName reports whether the registry computes the names of this kind, and ignores those in documents.
func (k Kind) HasComputedName() bool { return k.Name == RoleBindingKind || k.Name == TagRuleKind }

func viewKind[S any](name, short, secretPath string, validate func(S, *problems)) Kind {
	f := kindFuncsOf(kindFuncs[*view[S]]{validate: func(o *view[S], p *problems) { validate(o.Spec, p) }})
	if secretPath != "" {
		f.hideChange = hideBelow(secretPath)
	}
	return Kind{Name: name, Group: viewGroup, Version: "v1", Plural: short + "s", Short: short, Many: true, funcs: f}
}

// A view is an object of one of [Views].
type view[S any] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	Spec S `json:"spec"`
}

func (v *view[S]) spec() any { return v.Spec }

// SwaggerDoc explains the object.
func (v view[S]) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         any(v.Spec).(swaggerDocumenter).SwaggerDoc()[""], // each spec is documented
		"metadata": "the name; the registry computes the name of a RoleBinding and of a TagRule",
	}
}

// Spec returns the spec of a view, such as a [UserSpec]. It returns nil for other kinds.
func (d Document) Spec() any {
	if v, is := d.object.(interface{ spec() any }); is {
		return v.spec()
	}
	return nil
}

// viewIdentity validates the metadata of a view. The registry checks names as it does for commands.
func (d Document) viewIdentity(p *problems) {
	if d.Name == "" && !d.Kind.HasComputedName() {
		p.add("metadata.name", "is required")
	}
	if len(d.object.GetLabels())+len(d.object.GetAnnotations()) > 0 {
		p.add("metadata", "a %s has no labels and no annotations; remove them", d.Kind.Name)
	}
	switch rule, isRule := d.Spec().(TagRuleSpec); {
	case d.Namespace() == "":
	case isRule:
		checkEach(p, "spec.repositories", rule.Repositories, patternCheck(d.Namespace()))
	default:
		p.add("metadata.namespace", "a %s is in no namespace; remove this field", d.Kind.Name)
	}
}

// ViewDocument returns a view as JSON. spec must have the type for the kind.
func (k Kind) ViewDocument(namespace, name string, spec any) ([]byte, error) {
	return encode(view[any]{
		metav1.TypeMeta{APIVersion: k.APIVersion(), Kind: k.Name}, metav1.ObjectMeta{Namespace: namespace, Name: name}, spec,
	})
}

// ViewChanges returns the differences between two specs of a view. old is nil for a new object.
func (k Kind) ViewChanges(old, next any) ([]Change, error) {
	before, err := encode(view[any]{Spec: old})
	if err != nil {
		return nil, err
	}
	after, err := encode(view[any]{Spec: next})
	if err != nil {
		return nil, err
	}
	changes, _, err := k.compare(before, after)
	return changes, err
}

// A UserSpec describes a local account.
type UserSpec struct {
	PasswordHash string   `json:"passwordHash,omitempty"`
	Admin        bool     `json:"admin,omitempty"`
	Groups       []string `json:"groups,omitempty"`
	Disabled     *bool    `json:"disabled,omitempty"`
}

// SwaggerDoc explains the fields.
func (UserSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "User is a local account, as skerry user create makes it.",
		"passwordHash": "a bcrypt hash from htpasswd -B, or a hash from skerry export; without it, the password stays",
		"admin":        "true: the user administers the registry",
		"groups":       "all groups of the user",
		"disabled":     "true: the user cannot log in; without it, the stored value stays",
	}
}

// Never is the value of spec.expires for a token that does not expire.
const Never = "never"

// A TokenSpec describes the token of a robot.
type TokenSpec struct {
	SecretHash string `json:"secretHash"`
	Expires    string `json:"expires"`
}

// SwaggerDoc explains the fields.
func (TokenSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":           "Token is the credential of a script or a machine. A RoleBinding gives it roles.",
		"secretHash": "the hash of the secret, from skerry token generate",
		"expires":    "a date such as 2030-01-31, which means 00:00 UTC, a time such as 2030-01-31T12:00:00Z, or never",
	}
}

// Expiry returns the end of the token in the precision of the metadata. It returns the zero time for [Never].
func (s TokenSpec) Expiry() (time.Time, error) {
	if s.Expires == Never {
		return time.Time{}, nil
	}
	for _, layout := range []string{time.DateOnly, time.RFC3339} {
		if t, err := time.Parse(layout, s.Expires); err == nil && t.UnixMilli() > 0 {
			return t.Truncate(time.Millisecond), nil
		}
	}
	return time.Time{}, errors.New("expected a date such as 2030-01-31, or never")
}

// ExpiryText is the inverse of [TokenSpec.Expiry].
func ExpiryText(t time.Time) string {
	switch t = t.UTC(); {
	case t.IsZero():
		return Never
	case t.Equal(t.Truncate(24 * time.Hour)):
		return t.Format(time.DateOnly)
	}
	return t.Format(time.RFC3339Nano)
}

func validateToken(s TokenSpec, p *problems) {
	if s.SecretHash == "" {
		p.add("spec.secretHash", "is required; skerry token generate prints it")
	}
	if _, err := s.Expiry(); err != nil {
		p.add("spec.expires", "%v", err)
	}
}

// Patterns are patterns for repositories. A document may have one string instead of a list.
type Patterns []string

// UnmarshalJSON implements [json.Unmarshaler].
func (p *Patterns) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, (*[]string)(p)) == nil {
		return nil
	}
	*p = Patterns{""}
	if json.Unmarshal(text, &(*p)[0]) != nil {
		return errors.New("expected a list of patterns, such as [team/*]")
	}
	return nil
}

// A RoleBindingSpec grants a role. The registry stores one binding for each pattern.
type RoleBindingSpec struct {
	Role         string   `json:"role"`
	Subject      Subject  `json:"subject"`
	Repositories Patterns `json:"repositories"`
}

// A Subject is the holder of a role.
type Subject struct {
	Kind meta.SubjectKind `json:"kind"`
	Name string           `json:"name"`
}

// SwaggerDoc explains the fields.
func (RoleBindingSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "RoleBinding grants a role, as skerry role grant does.",
		"role":         "the role; skerry role names lists them",
		"subject":      "the holder of the role: its kind, which is User, Group or Token, and its name",
		"repositories": "namespaces such as team, or repositories such as team/app; * matches any characters",
	}
}

func validateRoleBinding(s RoleBindingSpec, p *problems) {
	oneOf(p, "spec.subject.kind", s.Subject.Kind, meta.SubjectUser, meta.SubjectGroup, meta.SubjectToken)
	if s.Subject.Name == "" {
		p.add("spec.subject.name", "is required")
	}
	s.Repositories.require(p)
}

func (p Patterns) require(found *problems) {
	if len(p) == 0 {
		found.add("spec.repositories", "is required; '*' matches all repositories")
	}
}

// A NamespaceSpec has the text of a namespace.
type NamespaceSpec struct {
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
}

// SwaggerDoc explains the fields.
func (NamespaceSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":            "Namespace has the text that the console shows for a namespace. Deleting it deletes no image.",
		"title":       "a short name for people",
		"description": "what the namespace is for",
	}
}

// A TagRuleSpec makes tags immutable. The registry stores one rule for each pattern of repositories.
type TagRuleSpec struct {
	Repositories Patterns `json:"repositories"`
	Tags         string   `json:"tags"`
	Except       string   `json:"except,omitempty"`
}

// SwaggerDoc explains the fields.
func (TagRuleSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "TagRule makes tags immutable, as skerry tag protect does. " + delegableDoc,
		"repositories": "patterns for repositories, such as prod/*",
		"tags":         "a pattern for tags, such as v*",
		"except":       "a pattern for the tags that stay mutable",
	}
}

func validateTagRule(s TagRuleSpec, p *problems) {
	s.Repositories.require(p)
	if s.Tags == "" {
		p.add("spec.tags", "is required; '*' matches all tags")
	}
}
