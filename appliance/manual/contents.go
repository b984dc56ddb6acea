package manual

import "bytes"

// A Topic is a group of pages.
type Topic struct {
	Title string  `json:"title"`
	Pages []Entry `json:"pages"`
}

// An Entry is a page in the table of contents.
type Entry struct {
	Name  string `json:"name"`
	Title string `json:"title"`
}

// Contents returns all pages by topic.
func Contents() ([]Topic, error) {
	var all []Topic
	for _, g := range pageGroups() {
		topic := Topic{Title: g.title}
		for _, name := range g.pages {
			source, err := read(name)
			if err != nil {
				return nil, err
			}
			firstLine, _, _ := bytes.Cut(source, []byte("\n"))
			topic.Pages = append(topic.Pages, Entry{name, parse(name, firstLine).Title()})
		}
		all = append(all, topic)
	}
	return all, nil
}

// Names returns the names of the pages in [Contents].
func Names() (names []string) {
	for _, g := range pageGroups() {
		names = append(names, g.pages...)
	}
	return names
}

type pageGroup struct {
	title string
	pages []string
}

// pageGroups has the same topics and order as the README. A test compares them.
func pageGroups() []pageGroup {
	return []pageGroup{
		{"Start", []string{"tutorial", "architecture"}},
		{"Install", []string{
			"install", "kubernetes-install", "kubernetes-drains", "openshift", "migration", "harbor",
			"openshift-migration",
		}},
		{"Configure", []string{"configuration", "gitops", "certificates", "proxies", "machines"}},
		{"Control access", []string{"access", "oidc", "ldap", "keys", "compromise", "fips", "quotas", "signatures"}},
		{"Manage content", []string{"images", "console", "webhooks", "files", "scans", "scans-coverage"}},
		{"Store data", []string{"disk", "mounts", "object-storage", "backup", "kubernetes-backup"}},
		{"Replicate", []string{"cluster", "caches", "sites", "rollouts", "bandwidth"}},
		{"Cross an air gap", []string{
			"air-gaps", "air-gaps-charts", "air-gaps-registries", "air-gaps-archives", "air-gaps-openshift",
			"air-gaps-operators", "openshift-updates",
		}},
		{"Work with Kubernetes", []string{
			"kubernetes-chart", "kubernetes-secrets", "kubernetes-machines", "kubernetes", "imagestreams",
			"openshift-projects",
		}},
		{"Fix a problem", []string{
			"troubleshooting", "problems", "monitoring", "cluster-repair", "corruption", "salvage", "clock",
		}},
		{"Look up", []string{
			"commands", "reference", "performance", "performance-idle", "performance-growth", "performance-deltas",
			"sizing", "compatibility", "invariants", "threat-model",
		}},
	}
}
