package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// A newSitePage has the form for a new site, or a new join token.
type newSitePage struct {
	formError

	Title                   string
	Name, Labels, Platforms string
	Disk, Managed           bool
	Made                    *newSecretView
}

// Crumbs returns the path to the page.
func (p newSitePage) Crumbs() []breadcrumb {
	return []breadcrumb{{"Sites", sitesRoot}, {p.Title, sitesRoot + "-/new"}}
}

// Fields returns the text fields of the form.
func (p newSitePage) Fields() []textField {
	return []textField{
		{"name", "Name", p.Name, "For example ship-7", true},
		{"labels", "Labels", p.Labels, labelsHint, false},
		{"platforms", "Platforms", p.Platforms, platformsHint, false},
	}
}

// document returns the Site that the form describes.
func (p newSitePage) document() (doc []byte, err error) {
	k, _ := resource.KindOf(resource.SiteKind)
	o := resource.SiteObject{Spec: resource.SiteSpec{Platforms: words(p.Platforms), Managed: p.Managed}}
	o.APIVersion, o.Kind = k.APIVersion(), k.Name
	o.Name = p.Name
	if o.Labels, err = parseLabels(p.Labels); err != nil {
		return nil, err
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
	case "-/token":
		return pr.renewSite(pr.r.URL.Query().Get("name"))
	case "-/change", "-/delete":
		return siteKind().serve(pr, strings.TrimPrefix(rest, "-/"))
	}
	return errMethod
}

func (pr *pageRequest) newSite() error {
	form := pr.r.PostForm
	p := newSitePage{
		Name: strings.TrimSpace(form.Get("name")), Labels: form.Get("labels"), Platforms: form.Get("platforms"),
		Title: "New site", Disk: form.Has("disk"), Managed: form.Has("managed"),
	}
	if pr.r.Method == http.MethodPost {
		if err := pr.addSite(&p); err != nil {
			return err
		}
	}
	return pr.show(p.status(), "newsite.html", p.Title, sitesKey, p)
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
	p.Made, err = pr.siteToken("The site "+p.Name+" was created.", api.SiteTokenRequest{Site: p.Name, Disk: p.Disk})
	if err != nil {
		pr.noteSaved("The site " + p.Name + " was created.")
		p.Error = "The site has no join token. Choose New token on its page. " + inFormWords(err)
		p.code = http.StatusServiceUnavailable
		return nil
	}
	p.Made.Warnings = append(p.Made.Warnings, applied.Warnings...)
	return nil
}

// siteToken creates a join token, and returns the part of the page that shows it once.
func (pr *pageRequest) siteToken(title string, q api.SiteTokenRequest) (*newSecretView, error) {
	t, err := pr.apiClient().SiteToken(pr.r.Context(), q)
	if err != nil {
		return nil, err
	}
	stands := func(later *pageRequest) (bool, error) {
		s, err := later.apiClient().Site(later.r.Context(), q.Site)
		if refused, is := refusal(err); is && refused.Code == http.StatusNotFound {
			return false, nil
		}
		return s.Login == nil || s.Login.TokenID == t.ID, err
	}

	valid, centre := "once, within 7 days", pr.at.Scheme+"://"+pr.at.Host
	if q.Disk {
		valid, centre = "once", "--disk"
	}
	made := pr.secretView(title+" Its join token works "+valid+".", q.Site, t.Token, shownSecret{stands: stands})
	made.Commands = []shellCommand{{"Run at the site", " " + plain.Command("skerry", "site", "join", centre, t.Token)}}
	return made, nil
}

// renewSite asks whether to give a site a new join token, and shows the token.
func (pr *pageRequest) renewSite(name string) error {
	q := confirmationPage{
		Crumbs: []breadcrumb{{"Sites", sitesRoot}, {"New token", pr.r.URL.RequestURI()}},
		Title:  "Give " + name + " a new join token?", Button: "Create token", Back: sitesRoot + url.PathEscape(name),
		Lines: []string{"An earlier token stops working. The site keeps its images, and must join with the new token."},
	}
	login, err := pr.addCutOff(&q, name)
	if err != nil {
		return err
	}
	request := api.SiteTokenRequest{Site: name, Replace: login.Joined, Disk: login.Disk || pr.r.URL.Query().Has("disk")}
	if request.Disk {
		q.Lines = append(q.Lines, "The token is for an air-gapped site, and does not expire.")
	}

	return pr.confirmThen(sitesKey, q, func() (err error) {
		p := newSitePage{Title: "New token"}
		if p.Made, err = pr.siteToken("The site "+name+" must join now.", request); err != nil {
			return pr.confirmAgain(sitesKey, q, err)
		}
		return pr.show(http.StatusOK, "newsite.html", p.Title, sitesKey, p)
	})
}

// addCutOff makes q warn if the site loses its credentials. The answer then covers only the present login.
func (pr *pageRequest) addCutOff(q *confirmationPage, name string) (api.SiteLogin, error) {
	s, err := pr.apiClient().Site(pr.r.Context(), name)
	login := cmp.Or(s.Login, &api.SiteLogin{Joined: true})
	const effect = "cuts it off, so it gets no more images or withdrawals until it joins again."
	switch {
	case s.Login == nil, login.Disk && !login.Joined:
		q.Warning = "It is unknown whether " + name + " has joined. If so, this " + effect
	case login.Joined:
		q.Warning = "The site " + name + " has joined. This " + effect
	}
	q.Danger = q.Danger || q.Warning != ""
	q.State += login.TokenID
	return *login, err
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
	for _, one := range w.Withdrawals { // a tag may have moved since the user has seen it
		r.Lines = append(r.Lines, "The withdrawn image is "+string(one.Repository)+"@"+one.Digest.String()+".")
	}
	r.Lines = append(r.Lines, w.Changes...)
	return pr.redirectWithResult(sitesRoot, r)
}
