package console

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An objectPage is the form for a configuration object. The form sends the whole object as YAML, and the fields that
// the user has changed replace their values in the YAML. So values without a field are never lost.
type objectPage struct {
	formError

	Crumbs      []breadcrumb
	Title, Help string
	Back        string
	Delete      string // the path of the page that deletes the object; "" for a new object
	Inputs      []objectInput
	Items       []itemInputs
	Signing     *signingInput // only for a webhook
	Deletes     *jobReport    // what a retention policy would delete, after a dry run
	Others      string        // a warning that the form shows only the first items of a list; may be empty
	Document    string
	Hint        string // shown below the YAML
	Open        bool   // whether the YAML is visible at first
	Checked     bool   // a dry run has filled Changes
	Changes     []resource.Change
	Warnings    []string
	Earlier     string         // if the form has an earlier document, the change that has replaced it
	Unrestored  []string       // what applying that document does not undo
	History     *objectHistory // nil for a new object
}

// Errors returns the lines of the error.
func (p objectPage) Errors() []string { return strings.Split(p.Error, "\n") }

// An objectInput is a field with its present text.
type objectInput struct {
	textField

	Was     string // the text that the YAML had when the form was made
	Flag    bool
	Options []selectOption
}

// wasPrefix begins the names of the hidden fields for [objectInput.Was].
const wasPrefix = "was-"

// root returns the path below which the forms are.
func (k objectKind) root() string {
	if k.team != "" {
		return k.list() + "/-/" + k.key + "/"
	}
	return cmp.Or(k.forms, k.list())
}

// list returns the path of the page that lists the objects.
func (k objectKind) list() string {
	if k.team != "" {
		return teamsRoot + k.team
	}
	return root + k.key + "/"
}

// resource returns the kind for the control API.
func (k objectKind) resource() resource.Kind {
	kind, _ := resource.KindOf(k.kind) // all kinds with a form exist
	return kind
}

// page returns the form for the object name, or for a new object if name is "". form has the texts of the fields.
func (k objectKind) page(name string, form url.Values) objectPage {
	p := objectPage{
		Title: "Add " + k.one, Help: k.help, Back: k.list(), Document: form.Get("document"),
		Hint: "Here you can also set " + k.more + ". A field that you change above replaces its value here. " +
			"The command skerry explain " + k.resource().Short + " describes all settings.",
	}
	if name != "" {
		p.Title = "Change " + name
		p.Delete = k.root() + "delete?" + url.Values{"name": {name}}.Encode()
		p.Open = true
	}
	p.Crumbs = []breadcrumb{{k.title, k.list()}, {p.Title, k.root() + "change"}}
	for _, f := range k.fieldsOf(form) {
		if f.name == nameField && name != "" {
			continue
		}
		in := objectInput{
			Name: f.name, Label: f.label, Value: form.Get(f.name), Hint: f.hint,
			Was: form.Get(wasPrefix + f.name), Flag: f.is == flagValue,
		}
		for _, o := range f.choices {
			in.Options = append(in.Options, selectOption{o.Value, o.Name, o.Value == in.Value})
		}
		if in.Options != nil && !slices.ContainsFunc(in.Options, func(o selectOption) bool { return o.Chosen }) {
			in.Options = append(in.Options, selectOption{in.Value, in.Value, true})
		}
		p.addInput(k, f, in)
	}
	if object, err := parseObject(p.Document); err == nil {
		if list, n := k.longList(object); n > itemsMax {
			p.Others = fmt.Sprintf("%s has %d entries. The fields show the first %d, and the YAML has all.", list, n, itemsMax)
		}
	}
	return p
}

// longList returns the path and the length of the list whose items have fields.
func (k objectKind) longList(object *yamlv3.Node) (path string, length int) {
	for _, f := range k.fields {
		if path, _, is := strings.Cut(f.path, " "+firstItem); is {
			if list := lookUp(object, strings.Fields(path)); list != nil {
				return strings.ReplaceAll(path, " ", "."), len(list.Content)
			}
		}
	}
	return "", 0
}

// formOf returns the texts of a form that shows doc.
func (k objectKind) formOf(doc string) (url.Values, error) {
	object, err := parseObject(doc)
	if err != nil {
		return nil, err
	}
	form := url.Values{"document": {doc}}
	_, items := k.longList(object)
	for _, f := range k.withItems(items + 1) {
		// A browser removes line breaks from a field, which would then look changed.
		text := strings.NewReplacer("\n", " ", "\r", " ").Replace(f.text(object))
		form.Set(f.name, text)
		form.Set(wasPrefix+f.name, text)
	}
	return form, nil
}

// documentOf returns the YAML of a form, with the values of the fields that the user has changed.
func (k objectKind) documentOf(form url.Values) (string, error) {
	changed := map[string]string{}
	fields := k.fieldsOf(form)
	for _, f := range fields {
		if text := form.Get(f.name); text != form.Get(wasPrefix+f.name) {
			changed[f.name] = strings.TrimSpace(text)
		}
	}
	return overlay(form.Get("document"), fields, changed)
}

// addFieldLabels puts the label of a field before each line of a message that begins with the path of the field.
func (k objectKind) addFieldLabels(message string, form url.Values) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		path, rest, _ := strings.Cut(strings.TrimSpace(line), ": ")
		for _, f := range k.fieldsOf(form) {
			if strings.HasPrefix(strings.ToLower(path)+"[", strings.ToLower(f.messagePath())+"[") {
				lines[i] = f.label + " (" + f.messagePath() + "): " + rest
			}
		}
	}
	return strings.Join(lines, "\n")
}

// objectForm shows the form for the object in the query, or for a new object.
func (pr *pageRequest) objectForm(k objectKind) error {
	name := pr.r.URL.Query().Get("name")
	var earlier []byte
	var change string
	var err error
	if before := pr.r.URL.Query().Get("before"); before != "" {
		if earlier, change, err = pr.earlierDocument(k.resource(), name, before); err != nil {
			return err
		}
	}
	doc, err := pr.editable(k, name, earlier)
	if err != nil {
		return err
	}
	form, err := k.formOf(doc)
	if err != nil {
		return err
	}
	if team := pr.r.URL.Query().Get("team"); name == "" && team != "" { // the link on the page of a team
		form.Set(nameField, team)
		form.Set("team", team)
	}
	if name == "" && k.team != "" {
		form.Set("repositories", k.team+"/*")
	}
	p := k.page(name, form)
	p.Earlier = change
	if earlier != nil {
		p.Unrestored = resource.Unrestored(earlier)
	}
	if earlier != nil && k.kind == resource.RolloutKind { // the form has a resourceVersion, unlike skerry get --before
		p.Unrestored = append(p.Unrestored, "They also replace the present pin and pause.")
	}
	return pr.showObject(k, p)
}

func (pr *pageRequest) showObject(k objectKind, p objectPage) error {
	if k.kind == resource.WebhookKind {
		p.Signing = pr.signingInput()
	}
	if name := pr.r.URL.Query().Get("name"); name != "" {
		p.History = pr.historyOf(k.resource().Short + "/" + name)
	}
	return pr.show(p.status(), "object.html", p.Title, k.key, p)
}

// editable returns the YAML of an object without the values that the registry computes. The YAML keeps the
// resourceVersion, so that the form cannot undo the change of another user. If name is "", the object is new.
// If earlier is not nil, it replaces the stored document, and the object may be absent.
func (pr *pageRequest) editable(k objectKind, name string, earlier []byte) (string, error) {
	var o struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Metadata   struct {
			Name        string            `json:"name"`
			Namespace   string            `json:"namespace,omitempty"`
			Version     string            `json:"resourceVersion,omitempty"`
			Labels      map[string]string `json:"labels,omitempty"`
			Annotations map[string]string `json:"annotations,omitempty"`
		} `json:"metadata"`
		Spec json.RawMessage `json:"spec,omitempty"`
	}
	o.Metadata.Namespace = k.team
	if name != "" {
		stored, err := pr.apiClient().Object(pr.r.Context(), k.resource(), name)
		if refused, is := refusal(err); is && refused.Code == http.StatusNotFound {
			if earlier == nil {
				return "", meta.ErrNotFound
			}
			stored, err = []byte(`{"metadata": {"resourceVersion": "0"}}`), nil // only an absent object has this version
		}
		if err != nil {
			return "", err
		}
		if err := json.Unmarshal(stored, &o); err != nil {
			return "", fmt.Errorf("read %s: %w", name, err)
		}
	}
	if earlier != nil { // it has no resourceVersion, so the present one stays
		o.Metadata.Labels, o.Metadata.Annotations, o.Spec = nil, nil, nil
		if err := json.Unmarshal(earlier, &o); err != nil {
			return "", fmt.Errorf("read %s: %w", name, err)
		}
	}

	o.Spec = json.RawMessage(human.DurationsIn(string(o.Spec)))
	o.APIVersion = k.resource().APIVersion()
	o.Kind = k.kind
	doc, err := json.Marshal(o)
	if err != nil {
		return "", err
	}
	text, err := resource.YAML(doc)
	return string(text), err
}

// applyObject stores the object of a form, or shows the changes of a dry run. After an error, the form has the input as
// it was sent.
func (pr *pageRequest) applyObject(k objectKind) error {
	name := pr.r.URL.Query().Get("name")
	form := pr.r.PostForm
	again := func(m formError) error {
		p := k.page(name, form)
		p.formError = formError{k.addFieldLabels(m.Error, form), m.code}
		p.Open = true
		return pr.showObject(k, p)
	}
	doc, err := k.documentOf(form)
	if err != nil {
		return again(formError{Error: inWords(err)})
	}
	q := api.ApplyRequest{Document: doc, DryRun: form.Get("do") != "apply"}
	refused := func(err error) error {
		if m, is := reasonOf(err); is {
			return again(explainConflict(m, err))
		}
		return err
	}
	if q.Forecast = concernsSites(doc); q.Forecast && !q.DryRun {
		return pr.applyForSites(doc, name == "", refused)
	}
	apply := pr.applyOrCreate
	if k.kind == resource.WebhookKind {
		apply = pr.applyWebhook
	}
	a, err := apply(q, name == "")
	if err != nil {
		return refused(err)
	}
	if !q.DryRun {
		_, pr.row, _ = strings.Cut(a.Object, "/")
		return pr.redirectWithResult(k.list(), appliedResult(a.Object+" is "+a.Result+".", a))
	}
	if merged, err := k.formOf(doc); err == nil {
		form = merged
	}
	p := k.page(name, form)
	p.Checked = true
	if k.kind == resource.RetentionKind {
		p.Deletes = pr.previewRetention(doc)
	}
	p.Changes = a.Changes
	p.Warnings = slices.Concat(sentences(a.Forecast.Lines), pr.warnings(), a.Warnings)
	p.Open = true
	return pr.showObject(k, p)
}

// explainConflict puts the cause before the control API's error about an outdated resourceVersion.
func explainConflict(m formError, err error) formError {
	switch {
	case api.HasCause(err, problem.CauseObjectDeleted):
		m.Error = "The object was deleted since you opened this form, so your change was not saved."
	case api.HasCause(err, problem.CauseObjectChanged):
		m.Error = "The object has changed since you opened this form, so your change was not saved. " +
			"Open the form again, and repeat your change.\n" + m.Error
	}
	return m
}

// applyOrCreate applies an object. If create is set, it refuses to replace an object with the same name.
func (pr *pageRequest) applyOrCreate(q api.ApplyRequest, create bool) (api.Applied, error) {
	if create {
		plan := q
		plan.DryRun = true
		a, err := pr.apiClient().ApplyObject(pr.r.Context(), plan)
		if err == nil && a.Result != "created" {
			err = &api.Failure{
				Code: http.StatusConflict, Message: "there is already " + a.Object + "; change it, or choose another name",
			}
		}
		if err != nil || q.DryRun {
			return a, err
		}
	}
	return pr.apiClient().ApplyObject(pr.r.Context(), q)
}
