package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// A newSitePage has the form for a new site, or the join token of the site that the form has created.
type newSitePage struct {
	formError

	Name, Labels, Platforms string
	Disk, Managed           bool
	Made                    *newSecretView
}

// Crumbs returns the path to the page.
func (newSitePage) Crumbs() []breadcrumb {
	return []breadcrumb{{"Sites", sitesRoot}, {"New site", sitesRoot + "-/new"}}
}

// Fields returns the text fields of the form.
func (p newSitePage) Fields() []textField {
	return []textField{
		{"name", "Name", p.Name, "For example ship-7", true},
		{"labels", "Labels", p.Labels, "Rollouts select sites by label, for example kind=ship, canary=true", false},
		{"platforms", "Platforms", p.Platforms, "For example linux/arm64. Leave it empty for all platforms.", false},
	}
}

// document returns the Site that the form describes.
func (p newSitePage) document() ([]byte, error) {
	k, _ := resource.KindOf(resource.SiteKind)
	o := resource.SiteObject{Spec: resource.SiteSpec{Platforms: words(p.Platforms), Managed: p.Managed}}
	o.APIVersion, o.Kind = k.APIVersion(), k.Name
	o.Name = p.Name
	o.Labels = map[string]string{}
	for _, text := range words(p.Labels) {
		key, value, ok := strings.Cut(text, "=")
		if !ok {
			return nil, fmt.Errorf("label %q: expected KEY=VALUE, for example kind=ship", text)
		}
		o.Labels[key] = value
	}
	return json.Marshal(o)
}

// sitesForm shows and handles the forms of the Sites page.
func (pr *pageRequest) sitesForm(rest string) error {
	switch rest {
	case "-/new":
		return pr.newSite()
	case "-/withdraw":
		return pr.withdraw()
	}
	return errMethod
}

func (pr *pageRequest) newSite() error {
	form := pr.r.PostForm
	p := newSitePage{
		Name: strings.TrimSpace(form.Get("name")), Labels: form.Get("labels"), Platforms: form.Get("platforms"),
		Disk: form.Has("disk"), Managed: form.Has("managed"),
	}
	if pr.r.Method == http.MethodPost {
		if err := pr.addSite(&p); err != nil {
			return err
		}
	}
	return pr.show(p.status(), "newsite.html", "New site", sitesKey, p)
}

// addSite creates the site of a form, and gives p its join token or a formError.
func (pr *pageRequest) addSite(p *newSitePage) error {
	doc, err := p.document()
	if err != nil {
		p.Error = inWords(err)
		return nil
	}
	applied, err := pr.applyOrCreate(api.ApplyRequest{Document: string(doc)}, true)
	if m, is := reasonOf(err); is {
		p.formError = m
		return nil
	}
	if err != nil {
		return err
	}
	t, err := pr.apiClient().SiteToken(pr.r.Context(), api.SiteTokenRequest{Site: p.Name, Disk: p.Disk})
	if err != nil {
		p.Error = "The site was created, but has no join token. Run skerry site token " + p.Name + ". " + inWords(err)
		p.code = http.StatusServiceUnavailable
		return nil
	}
	valid, centre := "once, within 7 days", pr.at.Scheme+"://"+pr.at.Host
	if p.Disk {
		valid, centre = "once", "--disk"
	}
	name := p.Name
	stands := func(later *pageRequest) (bool, error) { return later.hasSite(name, applied.Document) }
	p.Made = pr.secretView("The site "+name+" was created. Its join token works "+valid+".", name, t.Token,
		shownSecret{stands: stands})
	p.Made.Warnings = append(p.Made.Warnings, applied.Warnings...)
	p.Made.Commands = []shellCommand{{"Run at the site", " " + plain.Command("skerry", "site", "join", centre, t.Token)}}
	return nil
}

// hasSite reports whether the site with the document created still exists, and is no later one with its name.
func (pr *pageRequest) hasSite(name string, created []byte) (bool, error) {
	k, _ := resource.KindOf(resource.SiteKind)
	stored, err := pr.apiClient().Object(pr.r.Context(), k, name)
	if refused, is := refusal(err); is && refused.Code == http.StatusNotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	var was, now resource.SiteObject
	err = errors.Join(json.Unmarshal(created, &was), json.Unmarshal(stored, &now))
	return was.UID == now.UID, err
}

// withdraw asks for an image, and withdraws it.
func (pr *pageRequest) withdraw() error {
	q := confirmationPage{
		Crumbs: []breadcrumb{{"Sites", sitesRoot}, {"Withdraw", pr.r.URL.Path}}, Title: "Withdraw an image from all sites?",
		Lines: []string{
			"Sites remove the image at their next contact, even outside their windows.",
			"They get the previous version instead, unless the rollout is pinned or paused.",
			"The image is kept in this registry. To allow it again, run skerry rollout withdraw --lift IMAGE.",
		},
		Label: "Image", Hint: "For example team/app:4.2", Typed: strings.TrimSpace(pr.r.PostForm.Get("typed")),
		Button: "Withdraw image", Danger: true, Back: sitesRoot,
	}
	if pr.r.Method != http.MethodPost {
		return pr.confirm(sitesKey, q)
	}
	w, err := pr.apiClient().Withdraw(pr.r.Context(), api.WithdrawRequest{Image: q.Typed})
	if err != nil {
		return pr.confirmAgain(sitesKey, q, err)
	}
	if len(w.Elsewhere) > 0 {
		w.Warnings = append(w.Warnings, "the same image remains as "+listing(w.Elsewhere))
	}
	r := withWarnings("Withdrew "+q.Typed+".", w.Warnings...)
	r.Lines = append(r.Lines, w.Changes...)
	return pr.redirectWithResult(sitesRoot, r)
}
