package harbor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
)

// Options are the inputs of a translation that do not come from Harbor.
type Options struct {
	// GroupProvider is Skerry's name for Harbor's LDAP directory or OIDC issuer. If it is empty, groups get no roles.
	GroupProvider string
	Now           time.Time // decides which robots have expired
	// TeamRules gives the retention and the tag rules of each project to its administrators, as in Harbor.
	TeamRules bool
}

type translator struct {
	Result
	Options
	harbor *Installation

	projects []project            // those with valid names, sorted
	withheld map[string]string    // from a project to the reason why it gets no roles
	users    map[string]string    // from Harbor's name to Skerry's, for users that can have roles
	logins   map[string]int       // the number of users for each name in lower case
	tokens   map[string]bool      // the names that are taken
	bindings map[binding][]string // the namespaces of each binding

	objects, tagRules, quotas int  // how many were written
	widensListing             bool // a token can list repositories that its robot could not
}

// Translate returns the objects for an installation. The order of Harbor's lists does not affect the result.
func Translate(h *Installation, o Options) *Result {
	t := &translator{
		Options: o, harbor: h, withheld: map[string]string{}, users: map[string]string{},
		logins: map[string]int{builtInAdmin: 1}, tokens: map[string]bool{}, bindings: map[binding][]string{},
	}
	t.comment("The settings of %s. Read the comments, then run: skerry apply --set harbor -f FILE", h.host)
	t.comment("Users need skerry user passwd NAME, and tokens need skerry token renew NAME.")
	for _, p := range sortedBy(h.projects, func(p project) string { return p.Name }) {
		if !isNamespace(p.Name) {
			t.omit("project %q with all its settings: the name is not valid for a namespace", p.Name)
			continue
		}
		t.projects = append(t.projects, p)
		t.withheld[p.Name] = cmp.Or(pullRestriction(p), t.proxyRestriction(p), t.unreadRestriction(p))
	}
	t.writeSystem()
	for _, p := range t.projects {
		t.writeProject(p)
	}
	t.writeBindings()
	t.heading("Summary")
	t.warnOfLimits()
	if t.widensListing {
		t.note("a token can list the repositories that it can pull, unlike a robot in Harbor; see the comments with wider:")
	}
	t.comment("%s", t.Summary())
	t.writeImports()
	return &t.Result
}

func isNamespace(name string) bool {
	return !strings.ContainsAny(name, "/*?") && naming.CheckRepositories(name+"/*") == nil
}

func sortedBy[T any](all []T, key func(T) string) []T {
	return slices.SortedStableFunc(slices.Values(all), func(a, b T) int { return strings.Compare(key(a), key(b)) })
}

// pullRestriction describes a rule by which Harbor denies pulls even to members. It returns "" if there is none.
func pullRestriction(p project) string {
	switch {
	case p.enabled("enable_content_trust"), p.enabled("enable_content_trust_cosign"):
		return "Harbor serves only signed images"
	case p.enabled("prevent_vul"):
		return "Harbor blocks vulnerable images"
	case p.isProxy() && p.Metadata["proxy_cache_filter_pattern"] != "":
		return "Harbor serves only some repositories of the upstream"
	}
	return ""
}

func (t *translator) writeSystem() {
	t.heading("System")
	if t.harbor.config.ReadOnly.Value {
		t.omit("read-only mode")
		t.warn("Harbor is read-only now, but the roles allow pushes and deletion as without that mode")
	}
	t.omitNamed("replication", t.harbor.replications, "create a mirror or a site")
	t.omitAllowlist(t.harbor.allowlist)
	t.omitUnread("the system", t.harbor.unread)
	t.writeUsers()
	t.writeRobots(t.harbor.robots, "", t.projects)
}

func (t *translator) writeProject(p project) {
	t.heading("Project " + p.Name)
	if why := t.withheld[p.Name]; why != "" {
		t.omit("all roles on %s: %s. The commands below grant them without this restriction.", p.Name, why)
	}
	t.proposeGate(p)
	t.grantMembers(p)
	t.omitNamed("webhook", p.webhooks, "Skerry sends other payloads")
	t.omitAllowlist(p.Allowlist)
	t.omitMetadata(p)
	t.omitUnread(p.Name, p.unread)
	t.writeUpstream(p)
	t.writeQuota(p)
	t.writeRobots(p.robots, p.Name, []project{p})
	t.writeTagRules(p)
	t.writeRetention(p)
}

// ownerOfRules returns the namespace for the rules of a project, or "" if they are central, as those of a cache are.
func (t *translator) ownerOfRules(p project) string {
	if !t.TeamRules || p.isProxy() {
		return ""
	}
	return p.Name
}

func (t *translator) omitNamed(kind string, all []named, advice string) {
	for _, n := range sortedBy(all, func(n named) string { return n.Name }) {
		t.omit("%s %q: %s", kind, n.Name, advice)
	}
}

func (t *translator) omitAllowlist(list allowlist) {
	var ids []string
	for _, item := range list.Items {
		ids = append(ids, item.ID)
	}
	slices.Sort(ids)
	if len(ids) > 0 {
		t.omit("CVE allowlist %q", ids)
	}
}

// omitMetadata names the other settings of a project that are turned on, including those of later versions of Harbor.
func (t *translator) omitMetadata(p project) {
	handled := []string{
		"public", "retention_id", "enable_content_trust", "enable_content_trust_cosign", "prevent_vul", "severity",
		"reuse_sys_cve_allowlist", "proxy_cache_filter_kind",
	}
	off := []string{"", "false", "0", "-1"}
	for _, key := range slices.Sorted(maps.Keys(p.Metadata)) {
		if !slices.Contains(handled, key) && !slices.Contains(off, p.Metadata[key]) {
			t.omit("setting %q of %s", key, p.Name)
		}
	}
}

func (t *translator) writeQuota(p project) {
	const unlimited, bytesMax = -1, 1 << 60
	i := slices.IndexFunc(t.harbor.quotas, func(q quota) bool { return q.Ref.Name == p.Name })
	if i < 0 {
		return
	}
	bytes, limited := t.harbor.quotas[i].Hard["storage"]
	if !limited || bytes == unlimited {
		return
	}
	bytes = min(max(bytes, 1), bytesMax) // no image fits into one byte
	t.quotas++
	t.object(configGroup, "ResourceQuota", objectName(p.Name),
		field("namespace", p.Name), "hard:", field("  storage", strconv.FormatInt(bytes, 10)))
	if t.harbor.config.Quotas.Value {
		t.Exact++
	} else {
		t.stricter("quota of %s: Harbor does not enforce its quotas", p.Name)
	}
}

// warnOfLimits reports in advance what an apply would reject.
func (t *translator) warnOfLimits() {
	const objectsMax, tagRulesMax, quotasMax = 10_000, 1000, 1000
	if t.objects > objectsMax {
		t.warn(fmt.Sprintf("a file can have %d objects, not %d; split it, and apply the directory", objectsMax, t.objects))
	}
	if t.tagRules > tagRulesMax {
		t.warn(fmt.Sprintf("Skerry accepts %d tag rules, not %d; join some with wider patterns", tagRulesMax, t.tagRules))
	}
	if t.quotas > quotasMax {
		t.warn(fmt.Sprintf("Skerry accepts %d quotas, not %d; remove some", quotasMax, t.quotas))
	}
}

func (t *translator) writeImports() {
	t.comment("Pause Harbor's retention, then import the images. Proxy projects need no import.")
	for _, p := range t.projects {
		if !p.isProxy() {
			t.writeImportsOf(p)
		}
	}
}

func (t *translator) writeImportsOf(p project) {
	if p.Repositories > 0 {
		t.comment("  %s", plain.Command("skerry", "import", t.harbor.host+"/"+p.Name+"/*", p.Name+"/*"))
	}
	for _, image := range slices.Sorted(slices.Values(p.untagged)) {
		repository, _, _ := strings.Cut(image, "@")
		t.comment("  %s", plain.Command("skerry", "import", t.harbor.host+"/"+image, repository))
	}
}
