package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube/resource"
)

// answerField marks the form of the question about a changed Site or Rollout.
const answerField = "answer"

// concernsSites reports whether doc is a Site or a Rollout. The YAML of any form can have one.
func concernsSites(doc string) bool {
	o, _ := resource.Identify([]byte(doc)) // the control API reports the error
	return o.Kind == resource.SiteKind || o.Kind == resource.RolloutKind
}

// addForecast makes q name what the sites lose. The answer then covers only these losses.
func (q *confirmationPage) addForecast(f api.Forecast) {
	q.Lines = append(sentences(f.Lines), q.Lines...)
	q.Danger = q.Danger || len(f.Lines) > 0
	q.State += f.Digest.String()
}

// forecast returns what the sites lose by a change of a stored rollout.
func (pr *pageRequest) forecast(name string, change func(*resource.RolloutSpec)) api.Forecast {
	ctx := outcome.WithWarnings(pr.r.Context()) // the result must not have the warnings of the dry run
	var o resource.RolloutObject
	var plan api.Applied
	doc, err := pr.apiClient().Object(ctx, rolloutKind().resource(), name)
	if err == nil {
		err = json.Unmarshal(doc, &o)
	}
	if err == nil {
		change(&o.Spec)
		doc, _ = json.Marshal(o) // it was JSON before
		plan, err = pr.apiClient().ApplyObject(ctx, api.ApplyRequest{Document: string(doc), DryRun: true, Forecast: true})
	}
	if err != nil {
		return api.Forecast{Lines: []string{api.UnknownLosses + withoutCommand(err.Error())}}
	}
	return plan.Forecast
}

// selectNoSite has the same effect on the sites as the deletion of the rollout.
func selectNoSite(s *resource.RolloutSpec) { s.Sites, _, _ = resource.ParseSelector("a,!a") }

// applyForSites stores a Site or a Rollout. If sites would lose something, it asks first. again shows the form with an
// error.
func (pr *pageRequest) applyForSites(doc string, create bool, again func(error) error) error {
	plan, err := pr.applyOrCreate(api.ApplyRequest{Document: doc, DryRun: true, Forecast: true}, create)
	if err != nil {
		return again(err)
	}

	form, here := pr.r.PostForm, pr.r.URL.RequestURI()
	q := confirmationPage{
		Crumbs: []breadcrumb{{"Sites", sitesRoot}, {"Apply", here}}, Title: "Apply the change of " + plan.Object + "?",
		Button: "Apply", Back: here, Hidden: []hiddenField{{answerField, "yes"}}, State: fmt.Sprint(plan.Changes),
	}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		if name != formIDField && name != shownField && name != answerField {
			q.Hidden = append(q.Hidden, hiddenField{name, form.Get(name)})
		}
	}
	q.addForecast(plan.Forecast)
	risky := len(q.Lines) > 0 && plan.Result != "unchanged"
	if strings.HasPrefix(plan.Object, "rollout/") {
		q.Lines = append(q.Lines, "If the change removes most images, or a whole repository, the rollout first waits. "+
			"Then press Resume on its page.")
	}
	switch {
	case risky && !form.Has(answerField):
		return pr.confirm(sitesKey, q)
	case risky && pr.outdated(q):
		return pr.confirmOutdated(sitesKey, q)
	}

	a, err := pr.applyOrCreate(api.ApplyRequest{Document: doc}, create)
	if err != nil {
		return again(err)
	}
	for i, text := range a.Warnings {
		a.Warnings[i] = withoutCommand(text) // the page has buttons instead
	}
	return pr.redirectWithResult(sitesRoot, withWarnings(a.Object+" is "+a.Result+".", a.Warnings...))
}
