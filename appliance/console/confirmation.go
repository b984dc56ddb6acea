package console

import (
	"cmp"
	"errors"
	"net/http"

	"skerry.dev/skerry/appliance/api"
)

// A confirmationPage is a page that describes a change and asks for confirmation. Its form posts to the page's own URL.
type confirmationPage struct {
	Crumbs  []breadcrumb
	Title   string
	Warning string   // in red; "" if the change can be undone
	Lines   []string // the consequences of the change
	Names   []string // the affected objects
	Hidden  []hiddenField
	Label   string // the label of the text field; "" means no text field
	Hint    string
	Typed   string
	Error   string // why the typed text was rejected
	Button  string
	Danger  bool
	Back    string // the page to return to
	Status  int    // 0 means 200, or 400 if Error is set
}

// Field returns the text field, or nil if the page has none.
func (p confirmationPage) Field() *textField {
	if p.Label == "" {
		return nil
	}
	return &textField{Name: "typed", Label: p.Label, Value: p.Typed, Hint: p.Hint, Required: true}
}

// A textField is a single-line input of a form.
type textField struct {
	Name, Label, Value string
	Hint               string // shown below the field
	Required           bool
}

// A rowCheckbox is the checkbox that selects a row of a list.
type rowCheckbox struct{ Field, Value, Name string }

// A hiddenField is a field of a form that the user does not see.
type hiddenField struct{ Name, Value string }

// confirm shows a confirmation page. here is the key of the section in the menu.
func (pr *pageRequest) confirm(here string, q confirmationPage) error {
	return pr.show(formError{q.Error, q.Status}.status(), "question.html", q.Title, here, q)
}

// confirmAgain shows a confirmation page again, with the typed text and the reason why the control API has refused it.
// If the user cannot correct err, confirmAgain returns err.
func (pr *pageRequest) confirmAgain(here string, q confirmationPage, err error) error {
	m, ok := formErrorOf(err)
	if !ok {
		return err
	}
	q.Error, q.Status = m.Error, m.code
	return pr.confirm(here, q)
}

// A formError is an error in a form, which the page shows with the form. The zero value means no error.
type formError struct {
	Error string
	code  int
}

// status returns the status of the page with the form.
func (e formError) status() int {
	if e.Error == "" {
		return http.StatusOK
	}
	return cmp.Or(e.code, http.StatusBadRequest)
}

// formErrorOf converts a refusal of the control API into a formError. ok is false if the user cannot correct err in the
// form.
func formErrorOf(err error) (m formError, ok bool) {
	refused, ok := refusal(err)
	if !ok {
		return m, false
	}
	return formError{inWords(errors.New(withoutCommand(refused.Message))), refused.Code}, true
}

// refusal returns the control API's answer in err. ok is true for client errors other than 401.
func refusal(err error) (refused *api.Failure, ok bool) {
	ok = errors.As(err, &refused) && refused.Code != http.StatusUnauthorized &&
		refused.Code < http.StatusInternalServerError
	return refused, ok
}
