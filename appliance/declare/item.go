package declare

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// itemsMax limits the objects of one request.
	itemsMax = 50_000
	// errorsMax limits the errors that one message lists.
	errorsMax = 100
)

var (
	setName     = lazy.Regexp(`^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$`)
	notOfAnyKey = lazy.Regexp(`[^a-z0-9]+`)
)

// An itemKey identifies an object or a view.
type itemKey struct{ kind, name string }

// String returns the name as commands print it, such as user/ann.
func (k itemKey) String() string {
	kind, _ := resource.KindOf(k.kind)
	return cmp.Or(kind.Short, k.kind) + "/" + k.name
}

func (k itemKey) isTeamPolicy() bool {
	return k.kind == resource.RetentionKind && strings.Contains(k.name, "/")
}

// An item is one object of a request. A document with several patterns has an item for each.
type item struct {
	kind  resource.Kind
	name  string
	place string // of the document; "" if there is none
	doc   []byte
	// value is the spec of a User, a Token or a Namespace, a meta.Binding, an api.OwnedTagRule, or a resource.Document.
	value any
}

func (i item) key() itemKey { return itemKey{i.kind.Name, i.name} }

// errorAt returns err with the place and the name of the item.
func (i item) errorAt(err error) error {
	if i.place == "" {
		return fmt.Errorf("%s: %s", i.key(), textOf(err))
	}
	return fmt.Errorf("%s: %s: %s", i.place, i.key(), textOf(err))
}

// textOf returns the message of an error without the kind of the error.
func textOf(err error) string {
	return strings.NewReplacer(api.ErrInvalid.Error()+": ", "", api.ErrInvalid.Error()+":\n", "",
		api.ErrConflict.Error()+": ", "").Replace(err.Error())
}

// refusal returns the error for a request with mistakes, or nil if there are none.
func refusal(mistakes []error) error {
	if len(mistakes) == 0 {
		return nil
	}
	return fmt.Errorf("%w: nothing was changed:\n%w", api.ErrInvalid, joinLimited(mistakes))
}

func joinLimited(mistakes []error) error {
	if more := len(mistakes) - errorsMax; more > 0 {
		mistakes = append(mistakes[:errorsMax], fmt.Errorf("and %d more errors", more))
	}
	return errors.Join(mistakes...)
}

// CheckRequest returns an error if the options of a request contradict each other. It ignores the documents.
func CheckRequest(q api.SyncRequest) error {
	switch {
	case q.Set != "" && !setName().MatchString(q.Set):
		return fmt.Errorf("--set %.100q: expected up to 63 lower case letters, digits, - and dots", q.Set)
	case q.Set == "" && q.Prune:
		return errors.New("--prune needs --set NAME")
	case q.Set == "" && q.Adopt:
		return errors.New("--adopt needs --set NAME")
	case q.Set != "" && q.Delete:
		return errors.New("a request to delete objects has no set")
	case len(q.PruneKinds) > 0 && !q.Prune && !q.Delete:
		return errors.New("--prune-kind needs --prune")
	}
	return CheckKinds(q.PruneKinds)
}

// CheckKinds returns an error if a word is no kind.
func CheckKinds(words []string) error {
	for _, word := range words {
		if _, err := resource.FindKind(word); err != nil {
			return err
		}
	}
	return nil
}

// itemsOf validates a request as far as that needs no state. It returns the items in the order of their writes.
func itemsOf(q api.SyncRequest) (items []item, err error) {
	if err := CheckRequest(q); err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	if len(q.Documents) == 0 { // or an empty checkout would prune everything
		return nil, refusal([]error{errors.New("there are no objects")})
	}
	var mistakes []error
	first := map[itemKey]item{}
	for _, doc := range q.Documents {
		more, err := decode(doc)
		if err != nil {
			mistakes = append(mistakes, atPlace(doc.Place, err))
		}
		for _, i := range more {
			switch other, twice := first[i.key()]; {
			case !twice:
				first[i.key()] = i
				items = append(items, i)
			case !i.equal(other):
				mistakes = append(mistakes, i.errorAt(fmt.Errorf("%s has this object, too; remove one", other.place)))
			}
		}
		if len(items) > itemsMax {
			return nil, refusal([]error{plain.Limitf("there are more objects than the limit of %d", itemsMax)})
		}
	}
	slices.SortFunc(items, inOrder)
	return items, refusal(mistakes)
}

func atPlace(place string, err error) error {
	if place == "" {
		return err
	}
	return fmt.Errorf("%s: %s", place, strings.ReplaceAll(err.Error(), "\n", "\n"+place+": "))
}

// equal reports whether two items with the same key ask for the same.
func (i item) equal(other item) bool {
	switch i.value.(type) {
	case meta.Binding, api.OwnedTagRule:
		return i.value == other.value
	}
	return bytes.Equal(i.doc, other.doc)
}

// decode returns the items of a document.
func decode(doc api.Document) (items []item, err error) {
	d, err := resource.DecodeJSON(doc.Object)
	if err != nil {
		return nil, err
	}
	add := func(name string, value any) { items = append(items, item{d.Kind, name, doc.Place, doc.Object, value}) }
	switch spec := d.Spec().(type) {
	case nil:
		add(d.Name, d)
	case resource.RoleBindingSpec:
		for _, on := range spec.Repositories {
			b := meta.Binding{Role: spec.Role, Kind: spec.Subject.Kind, Subject: spec.Subject.Name, On: on}
			add(bindingName(b), b)
		}
	case resource.TagRuleSpec:
		for _, repositories := range spec.Repositories {
			rule := api.OwnedTagRule{
				Namespace: d.Namespace(),
				TagRule:   meta.TagRule{Repositories: repositories, Tags: spec.Tags, Except: spec.Except},
			}
			add(ruleName(rule), rule)
		}
	default:
		add(d.Name, spec)
	}
	return items, nil
}

func bindingName(b meta.Binding) string { return computedName(string(b.Kind), b.Subject, b.Role, b.On) }

// ruleName has the same key as skerry tag protect, so a rule keeps its name when its exception changes.
func ruleName(r api.OwnedTagRule) string {
	if r.Namespace != "" {
		return computedName(r.Namespace, r.Repositories, r.Tags)
	}
	return computedName(r.Repositories, r.Tags)
}

// computedName returns the letters and digits of a key, and a hash of the whole key.
func computedName(parts ...string) string {
	const wordsMax, hashLength = 80, 12
	whole := strings.Join(parts, "\x00")
	words := notOfAnyKey().ReplaceAllString(strings.ToLower(whole), "-")
	words = strings.Trim(words[:min(len(words), wordsMax)], "-")
	return strings.TrimPrefix(words+"-"+digest.FromString(whole).Encoded()[:hashLength], "-")
}

// inOrder compares items by the order of their writes. Removals have the reverse order. Names decide within a kind,
// because the first retention policy that matches a tag decides.
func inOrder(a, b item) int {
	return cmp.Or(rank(a)-rank(b), cmp.Compare(a.kind.Name, b.kind.Name), cmp.Compare(a.name, b.name))
}

// These are the ranks of items. An object follows the objects that it names. Everything that protects images precedes
// everything that deletes images.
const (
	rankReferable = iota
	rankAdmin     // precedes the demotion of another one
	rankUser
	rankToken
	rankBinding
	rankImage // a new mirror starts at once, and needs its CAs and its blocked and insecure registries
	rankOther
	rankRetention
	rankTeamRetention // a central policy may keep tags from it
	rankSingle        // such as the ImagePruner
)

func rank(i item) int {
	user, _ := i.value.(resource.UserSpec)
	switch {
	case i.kind.Referable():
		return rankReferable
	case user.Admin && (user.Disabled == nil || !*user.Disabled):
		return rankAdmin
	case i.kind.Name == resource.UserKind:
		return rankUser
	case i.kind.Name == resource.TokenKind:
		return rankToken
	case i.kind.Name == resource.RoleBindingKind:
		return rankBinding
	case i.key().isTeamPolicy():
		return rankTeamRetention
	case i.kind.Name == resource.RetentionKind:
		return rankRetention
	case i.kind.Name == resource.ImageKind:
		return rankImage
	case i.kind.Single():
		return rankSingle
	}
	return rankOther
}
