package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// A newSitePage has the form for a new site, or the join token of the site that the form has created.
type newSitePage struct {
	mistake

	Name, Labels, Platforms string
	Disk, Managed           bool
	Made                    *madeSecret
}

// Crumbs returns the path to the page.
func (newSitePage) Crumbs() []crumb {
	return []crumb{{"Sites", sitesRoot}, {"New site", sitesRoot + "-/new"}}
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
func (v *visit) sitesForm(rest string) error {
	switch rest {
	case "-/new":
		return v.newSite()
	case "-/withdraw":
		return v.withdraw()
	}
	return errMethod
}

func (v *visit) newSite() error {
	form := v.r.PostForm
	p := newSitePage{
		Name: strings.TrimSpace(form.Get("name")), Labels: form.Get("labels"), Platforms: form.Get("platforms"),
		Disk: form.Has("disk"), Managed: form.Has("managed"),
	}
	if v.r.Method == http.MethodPost {
		if err := v.addSite(&p); err != nil {
			return err
		}
	}
	return v.show(p.status(), "newsite.html", "New site", sitesKey, p)
}

// addSite creates the site of a form, and gives p its join token or a mistake.
func (v *visit) addSite(p *newSitePage) error {
	doc, err := p.document()
	if err != nil {
		p.Error = inWords(err)
		return nil
	}
	_, err = v.applyOrCreate(api.ApplyRequest{Document: string(doc)}, true)
	if m, is := reasonOf(err); is {
		p.mistake = m
		return nil
	}
	if err != nil {
		return err
	}
	t, err := v.control().SiteToken(v.r.Context(), api.SiteTokenRequest{Site: p.Name, Disk: p.Disk})
	if err != nil {
		p.Error = "The site was created, but has no join token. Run skerry site token " + p.Name + ". " + inWords(err)
		p.code = http.StatusServiceUnavailable
		return nil
	}
	valid, centre := "once, within 7 days", v.at.Scheme+"://"+v.at.Host
	if p.Disk {
		valid, centre = "once", "--disk"
	}
	p.Made = v.made("The site "+p.Name+" was created. Its join token works "+valid+".", p.Name, t.Token)
	p.Made.Commands = []command{{"Run at the site", " " + plain.Command("skerry", "site", "join", centre, t.Token)}}
	return nil
}

// withdraw asks for an image, and withdraws it.
func (v *visit) withdraw() error {
	q := question{
		Crumbs: []crumb{{"Sites", sitesRoot}, {"Withdraw", v.r.URL.Path}}, Title: "Withdraw an image from all sites?",
		Lines: []string{
			"Sites remove the image at their next contact, even outside their windows.",
			"They get the previous version instead, unless the rollout is pinned or paused.",
			"The image is kept in this registry. To allow it again, run skerry rollout withdraw --lift IMAGE.",
		},
		Label: "Image", Hint: "For example team/app:4.2", Typed: strings.TrimSpace(v.r.PostForm.Get("typed")),
		Button: "Withdraw image", Danger: true, Back: sitesRoot,
	}
	if v.r.Method != http.MethodPost {
		return v.ask(sitesKey, q)
	}
	w, err := v.control().Withdraw(v.r.Context(), api.WithdrawRequest{Image: q.Typed})
	if err != nil {
		return v.askAgain(sitesKey, q, err)
	}
	if len(w.Elsewhere) > 0 {
		w.Warnings = append(w.Warnings, "the same image remains as "+listing(w.Elsewhere))
	}
	r := withWarnings("Withdrew "+q.Typed+".", w.Warnings...)
	r.Lines = append(r.Lines, w.Changes...)
	return v.done(sitesRoot, r)
}
