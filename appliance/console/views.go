package console

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A search is the field that filters a list.
type search struct{ Text, Hint string }

// signIcon returns the icon that says the same as the colour of a state.
func signIcon(sign string) string {
	return map[string]string{"ok": "ok", "warn": "warning", "bad": "danger", "dim": "clock"}[sign]
}

// Icon returns the icon of the state.
func (s state) Icon() string { return signIcon(s.Sign) }

// Icon returns the icon of the notice.
func (n notice) Icon() string { return signIcon(n.Sign) }

// orderText says how a list is sorted.
func orderText(order string) string {
	switch api.Order(order) {
	case api.BySize:
		return "Largest first"
	case api.ByPushed:
		return "Last push first"
	case api.ByName:
	}
	return "By name"
}

// listed says how many items a page has, for screen readers that follow a search.
func listed(n int, more bool, one, several string) string {
	if more {
		return fmt.Sprintf("The first %d %s", n, several)
	}
	return many(n, one, several)
}

// Crumbs returns the way to the namespace.
func (p imagesPage) Crumbs() []crumb {
	return []crumb{{"Images", imagesRoot}, {p.Namespace, imagesRoot + p.Namespace + "/"}}
}

// Count says how much there is, as far as the reader may see it.
func (p imagesPage) Count() string {
	text := many(p.Repositories, "repository", "repositories")
	if p.Namespace == "" && p.Spaces > 0 {
		text += " in " + many(p.Spaces, "namespace", "namespaces")
	}
	return text
}

// Search returns the field that filters the list.
func (p imagesPage) Search() search { return search{p.Query, "Repository, tag or digest"} }

// Says returns what the list has.
func (p imagesPage) Says() string { return listed(p.Rows, p.Next != "", "repository", "repositories") }

// Order says how the list is sorted.
func (p imagesPage) Order() string { return orderText(p.Sort) }

// Columns returns the number of columns of the list.
func (p imagesPage) Columns() int {
	switch {
	case p.Admin:
		return 7
	case p.Anonymous:
		return 5
	}
	return 6
}

// Has says how much the namespace has, also on other pages.
func (g group) Has() string { return many(g.Count, "repository", "repositories") }

// pushCommand returns the command that pushes into a namespace, or nil without one.
func pushCommand(host, namespace string) *command {
	if namespace == "" {
		return nil
	}
	return &command{"Push", plain.Command("podman", "push", "IMAGE", host+"/"+namespace+"/NAME:TAG")}
}

// FirstPush returns the command that pushes the first image.
func (p imagesPage) FirstPush(host string) *command { return pushCommand(host, p.Push) }

// FirstPush returns the command that pushes the first image.
func (p overviewPage) FirstPush(host string) *command { return pushCommand(host, p.Push) }

// Terminal returns the commands for every day.
func (p overviewPage) Terminal(host string) (all []command) {
	login := plain.Command("podman", "login", host)
	if p.Login != "" {
		login = plain.Command("podman", "login", "-u", p.Login, host)
	}
	all = append(all, command{"Log in", login})
	if push := pushCommand(host, p.Push); push != nil {
		all = append(all, *push)
	}
	if len(p.Recent) > 0 {
		all = append(all, command{"Pull", plain.Command("podman", "pull", host+"/"+string(p.Recent[0].Name)+":TAG")})
	}
	return all
}

// About says how much the repository has.
func (p repositoryPage) About() string {
	about := fmt.Sprintf("%s · %s", many(p.Tags, "tag", "tags"), size(p.Bytes))
	if p.Admin {
		about += ", of which " + size(p.OwnBytes) + " only here"
	}
	return about
}

// Search returns the field that filters the list.
func (p repositoryPage) Search() search { return search{p.Query, "Tag, as 2.14* or pr-"} }

// Says returns what the list has.
func (p repositoryPage) Says() string { return listed(len(p.Images), p.Next != "", "image", "images") }

// Order says how the list is sorted.
func (p repositoryPage) Order() string {
	if api.Order(p.Sort) == api.ByPushed {
		return "Newest first"
	}
	return orderText(p.Sort)
}

// A tab is a view of a page.
type tab struct {
	Name, Path string
	Current    bool
}

// Tabs returns the views that the reader may open.
func (p repositoryPage) Tabs() []tab {
	path := imagesRoot + string(p.Name)
	all := []tab{
		{"Tags " + humanize.Comma(p.Tags), path, p.View == viewTags},
		{"Without a tag", path + "?view=" + viewUntagged, p.Untagged()},
	}
	if p.MayPush {
		all = append(all, tab{"Deleted", path + "?view=" + viewDeleted, p.View == viewDeleted})
	}
	if p.Admin {
		all = append(all, tab{"Protected", path + "?view=" + viewProtected, p.View == viewProtected})
	}
	return all
}

// Untagged reports whether the page lists images without a tag.
func (p repositoryPage) Untagged() bool { return p.View == viewUntagged }

// Choice returns the box to choose an image.
func (p repositoryPage) Choice(i api.TaggedImage) choice {
	if i.Tag != "" {
		return choice{"tag", string(i.Tag), shortTag(i.Tag)}
	}
	return choice{"digest", i.Digest.String(), short(i.Digest)}
}

// What returns the platforms of an image, or what else it is. All images for linux go without saying it.
func (p repositoryPage) What(i api.TaggedImage) string {
	if len(i.Platforms) == 0 {
		return artifact(cmp.Or(i.Type, kindOfTag(i.Tag)))
	}
	var names []string
	for _, name := range i.Platforms {
		names = append(names, strings.TrimPrefix(name, "linux/"))
	}
	return strings.Join(names, ", ")
}

// kindOfTag returns what cosign stores under its tags.
func kindOfTag(tag meta.Tag) string {
	if strings.HasPrefix(string(tag), "sha256-") && strings.HasSuffix(string(tag), ".sig") {
		return "signature"
	}
	return ""
}

// Signature returns the label of an image with a signature. It is not green, because nobody has checked it.
func (p imagePage) Signature() label { return label{"pf-m-blue", "shield", "Has a signature"} }

// Happened returns a change of the tag in one word.
func (p imagePage) Happened(c api.TagChange) string {
	switch c.Change {
	case meta.ChangePush:
		return "Pushed"
	case meta.ChangeDelete:
		return "Deleted"
	case meta.ChangeUndelete:
		return "Restored"
	}
	return string(c.Change)
}

// MayPoint reports whether the reader can set the tag to an image that it had before.
func (p imagePage) MayPoint(c api.TagChange) bool {
	return p.MayPush && c.Digest != p.Digest && c.Change != meta.ChangeDelete
}

// PlatformName returns the name of a platform, or what else stands in its place.
func (p imagePage) PlatformName(i api.Platform) string {
	return cmp.Or(i.Platform, p.What(), "Unknown")
}

// Shared says which other repositories have the layer.
func (l layer) Shared() string {
	if l.Others == 0 {
		return "Only here"
	}
	return "Also in " + many(l.Others, "repository", "repositories")
}
