package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// An itemInputs has the fields for one item of a list.
type itemInputs struct {
	Title  string
	Open   bool
	Inputs []objectInput
}

// itemsMax limits the items that a submitted form can have.
const itemsMax = 200

func (f objectField) inList() bool { return strings.Contains(f.path, firstItem) }

// ofItem returns the field for the item with an index. The first item keeps the name of the field.
func (f objectField) ofItem(index int) objectField {
	f.item = index + 1
	f.path = strings.Replace(f.path, firstItem, fmt.Sprintf("[%d]", index), 1)
	if index > 0 {
		f.name = fmt.Sprintf("%s-%d", f.name, f.item)
	}
	return f
}

// withItems returns the fields of a form with n items of the kind's list.
func (k objectKind) withItems(n int) []objectField {
	all := slices.DeleteFunc(slices.Clone(k.fields), objectField.inList)
	for index := range n {
		for _, f := range k.fields {
			if f.inList() {
				all = append(all, f.ofItem(index))
			}
		}
	}
	return all
}

// fieldsOf returns the fields that a form has.
func (k objectKind) fieldsOf(form url.Values) []objectField {
	first := slices.IndexFunc(k.fields, objectField.inList)
	n := 1
	for first >= 0 && n < itemsMax && form.Has(wasPrefix+k.fields[first].ofItem(n).name) {
		n++
	}
	return k.withItems(n)
}

// addInput adds the input for a field to the page. An item without values is folded, unless it is the first one.
func (p *objectPage) addInput(k objectKind, f objectField, in objectInput) {
	if f.item == 0 {
		p.Inputs = append(p.Inputs, in)
		return
	}
	if f.item > len(p.Items) {
		p.Items = append(p.Items, itemInputs{Title: "Add a " + strings.ToLower(k.item)})
	}
	item := &p.Items[f.item-1]
	item.Inputs = append(item.Inputs, in)
	if f.item == 1 || in.Value+in.Was != "" {
		item.Title, item.Open = fmt.Sprintf("%s %d", k.item, f.item), true
	}
}
