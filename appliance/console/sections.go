package console

import (
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// An audience is the set of readers who may open a section.
type audience int

const (
	everybody audience = iota
	users              // readers who are signed in
	admins             // administrators of the registry
)

// A section is an entry of the menu. It serves its own path and all paths below it.
type section struct {
	path  string // below /console/, with a slash at the end; "" for the first page
	icon  string
	name  string // "" if it is not in the menu
	group string // its heading in the menu; "" for the first entries
	sees  audience
	show  func(v *visit, rest string) error // rest is the path below that of the section
	post  func(v *visit, rest string) error // handles forms; nil if the section has none
}

// sections returns all sections in the order of the menu.
func sections() []section {
	return []section{
		{"", "home", "Overview", "", users, (*visit).overview, nil},
		{"images/", "layers", "Images", "", everybody, (*visit).imagesSection, (*visit).imagesForm},
		{securityKey + "/", "shield", "Security", "", everybody, (*visit).securitySection, nil},
		{"deleted/", "deleted", "Deleted", "", users, (*visit).deletedSection, (*visit).restoreChosen},
		{"activity/", "activity", "Activity", "", users, (*visit).activitySection, nil},
		{manualKey + "/", "file", "Manual", "", users, (*visit).manualSection, nil},
		{"teams/", "teams", "Namespaces", "Access", users, (*visit).teamsSection, (*visit).teamsForm},
		{"accounts/", "user", "Users", "Access", admins, (*visit).accountsSection, (*visit).accountsForm},
		{"robots/", "robot", "Tokens", "Access", users, (*visit).robotsSection, (*visit).robotsForm},
		{"tokens/", "", "", "", users, (*visit).tokensSection, (*visit).tokensForm},
		{"password/", "", "", "", users, (*visit).passwordSection, (*visit).passwordSection},
		{"oclogin/", "", "", "", users, (*visit).askOCLogin, (*visit).loginOC},
		{"disk/", "disk", "Disk", "This registry", admins, (*visit).diskSection, (*visit).postDisk},
		{"nodes/", "nodes", "Nodes and replicas", "This registry", admins, (*visit).nodesSection, (*visit).postNodes},
		{"upstreams/", "upstreams", "Upstreams", "This registry", admins, (*visit).upstreamsSection, (*visit).postUpstreams},
		{sitesKey + "/", "globe", "Sites", "This registry", admins, (*visit).sitesSection, (*visit).sitesForm},
		{"rollouts/", "", "", "", admins, (*visit).rolloutsSection, (*visit).rolloutsForm},
		quotaKind().section("layers"),
		retentionKind().section("clock"),
		webhookKind().section("globe"),
		{"jobs/", "", "", "", admins, (*visit).job, nil},
	}
}

// key returns the name of the section for [visit.show].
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

// enter returns an error unless the reader may open the section.
func (v *visit) enter(s section) error {
	switch {
	case s.sees == everybody:
		return nil
	case v.anonymous():
		return api.ErrUnauthorized
	case s.sees == admins && !v.viewer.Admin:
		return api.ErrForbidden
	}
	return nil
}

// anonymous reports whether the reader has not signed in.
func (v *visit) anonymous() bool { return v.who == nil || v.who.Anonymous() }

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
func (v *visit) menu(here string) (groups []menuGroup) {
	for _, s := range sections() {
		if s.name == "" || v.enter(s) != nil || s.key() == sitesKey && !v.HasSites() {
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
func (v *visit) imagesSection(rest string) error {
	if rest == "-/new" {
		return v.newRepository()
	}
	if name, action, asks := strings.Cut(rest, "/-/"); asks {
		return v.imagesQuestion(name, action)
	}
	p, err := parsePlace(rest)
	switch {
	case err != nil:
		return err
	case p.repo == "":
		return v.images(p.namespace)
	case p.reference == "":
		return v.repository(p.repo)
	}
	return v.image(p.repo, p.reference)
}
