package console

import (
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

// A sectionAccess is the set of readers who may open a section.
type sectionAccess int

const (
	everybody sectionAccess = iota
	users                   // readers who are signed in
	admins                  // administrators of the registry
)

// A section is an entry of the menu. It serves its own path and all paths below it.
type section struct {
	path  string // below /console/, with a slash at the end; "" for the first page
	icon  string
	name  string // "" if it is not in the menu
	group string // its heading in the menu; "" for the first entries
	sees  sectionAccess
	show  func(v *pageRequest, rest string) error // rest is the path below that of the section
	post  func(v *pageRequest, rest string) error // handles forms; nil if the section has none
}

// sections returns all sections in the order of the menu.
func sections() []section {
	return []section{
		{"", "home", "Overview", "", users, (*pageRequest).overview, nil},
		{"images/", "layers", "Images", "", everybody, (*pageRequest).imagesSection, (*pageRequest).imagesForm},
		{securityKey + "/", "shield", "Security", "", everybody, (*pageRequest).securitySection, nil},
		{"deleted/", "deleted", "Deleted", "", users, (*pageRequest).deletedSection, (*pageRequest).restoreChosen},
		{"activity/", "activity", "Activity", "", users, (*pageRequest).activitySection, nil},
		{manualKey + "/", "file", "Manual", "", users, (*pageRequest).manualSection, nil},
		{"teams/", "teams", "Namespaces", "Access", users, (*pageRequest).teamsSection, (*pageRequest).teamsForm},
		{"accounts/", "user", "Users", "Access", admins, (*pageRequest).accountsSection, (*pageRequest).accountsForm},
		{"robots/", "robot", "Tokens", "Access", users, (*pageRequest).robotsSection, (*pageRequest).robotsForm},
		{"tokens/", "", "", "", users, (*pageRequest).tokensSection, (*pageRequest).tokensForm},
		{"password/", "", "", "", users, (*pageRequest).passwordSection, (*pageRequest).passwordSection},
		{"oclogin/", "", "", "", users, (*pageRequest).confirmOCLogin, (*pageRequest).loginOC},
		{"disk/", "disk", "Disk", "This registry", admins, (*pageRequest).diskSection, (*pageRequest).postDisk},
		{
			"nodes/", "nodes", "Nodes and replicas", "This registry", admins,
			(*pageRequest).nodesSection, (*pageRequest).postNodes,
		},
		{
			"upstreams/", "upstreams", "Upstreams", "This registry", admins,
			(*pageRequest).upstreamsSection, (*pageRequest).postUpstreams,
		},
		{
			requestedKey + "/", "search", "Requested images", "This registry", admins,
			(*pageRequest).requestedSection, (*pageRequest).dismissRequest,
		},
		{sitesKey + "/", "globe", "Sites", "This registry", admins, (*pageRequest).sitesSection, (*pageRequest).sitesForm},
		{"rollouts/", "", "", "", admins, (*pageRequest).rolloutsSection, (*pageRequest).rolloutsForm},
		quotaKind().section("layers"),
		retentionKind().section("clock"),
		webhookKind().section("globe"),
		{"jobs/", "", "", "", admins, (*pageRequest).job, (*pageRequest).postJob},
	}
}

// key returns the name of the section for [pageRequest.show].
func (s section) key() string {
	if s.path == "" {
		return "overview"
	}
	return strings.TrimSuffix(s.path, "/")
}

// sectionOf returns the section that serves a path below /console/, and the rest of the path.
func sectionOf(path string) (s section, rest string, err error) {
	for _, s := range sections() {
		rest, is := strings.CutPrefix(path, s.path)
		if is && (s.path != "" || rest == "") {
			return s, rest, nil
		}
	}
	return s, "", meta.ErrNotFound
}

// checkSectionAccess returns an error unless the reader may open the section.
func (pr *pageRequest) checkSectionAccess(s section) error {
	switch {
	case s.sees == everybody:
		return nil
	case pr.anonymous():
		return api.ErrUnauthorized
	case s.sees == admins && !pr.viewer.Admin:
		return api.ErrForbidden
	}
	return nil
}

// anonymous reports whether the reader has not signed in.
func (pr *pageRequest) anonymous() bool { return pr.who == nil || pr.who.Anonymous() }

// A menuGroup has the entries of the menu below a heading.
type menuGroup struct {
	Name    string // "" for the first one
	Entries []menuEntry
}

type menuEntry struct {
	Path, Icon, Name string
	Current          bool
}

// menu returns the sections that the reader may open. here is the key of the current one.
func (pr *pageRequest) menu(here string) (groups []menuGroup) {
	for _, s := range sections() {
		if s.name == "" || pr.checkSectionAccess(s) != nil || s.key() == sitesKey && !pr.HasSites() {
			continue
		}
		if n := len(groups); n == 0 || groups[n-1].Name != s.group {
			groups = append(groups, menuGroup{Name: s.group})
		}
		last := &groups[len(groups)-1]
		last.Entries = append(last.Entries, menuEntry{root + s.path, s.icon, s.name, s.key() == here})
	}
	return groups
}

// imagesSection serves all pages about images. Their paths are image names.
func (pr *pageRequest) imagesSection(rest string) error {
	if rest == "-/new" {
		return pr.newRepository()
	}
	if name, action, asks := strings.Cut(rest, "/-/"); asks {
		return pr.imagesConfirmation(name, action)
	}

	local, err := pr.localName(names.Restore, rest) // the page of a repository offers to restore its images
	if err != nil {
		return err
	}
	if local != rest {
		pr.redirect((&url.URL{Path: imagesRoot + local, RawQuery: pr.r.URL.RawQuery}).String())
		return nil
	}

	p, err := parsePlace(rest)
	switch {
	case err != nil:
		return err
	case p.repo == "":
		return pr.images(p.namespace)
	case p.reference == "":
		return pr.repository(p.repo)
	}
	return pr.image(p.repo, p.reference)
}
