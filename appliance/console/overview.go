package console

import (
	"fmt"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/auth"
)

const (
	recentMax = 7  // repositories in the list of recent pushes
	teamsMax  = 10 // namespaces on the first page
)

// An overviewPage is the first page.
type overviewPage struct {
	State   state
	About   string // the line below the state
	Time    time.Time
	Notices []notice // for administrators
	Recent  []api.Repository
	Push    string // the namespace in the example push command; "" if the reader may not push

	// For administrators.
	Admin bool
	Disk  *disk
	Nodes []node

	// For other users.
	Teams     []team
	TeamsMore int
	Login     string // the name for podman login; "" if the reader has no password here
}

// A team is a namespace, as its members see it.
type team struct {
	Name         string
	Label        *label
	May          string
	Repositories int
}

// A node is a node of the cluster.
type node struct {
	Name, Zone string
	State      label
	Bar        bar
	Used       string
}

func (v *visit) overview(string) error {
	p := overviewPage{Admin: v.viewer.Admin, Time: time.Now()}
	recent, err := v.Catalog.Repositories(v.r.Context(), v.viewer, api.RepositoriesQuery{
		Filter: api.Filter{Sort: api.ByPushed, Limit: recentMax},
	})
	if err != nil {
		return err
	}
	p.Recent = recent.Items
	if p.Admin {
		p.Push = "team"
		err = v.forAdmin(&p)
	} else {
		err = v.forTeams(&p)
	}
	if err != nil {
		return err
	}
	return v.show(200, "overview.html", "Overview", "overview", p)
}

// forAdmin adds the figures of skerry status and skerry disk to the page.
func (v *visit) forAdmin(p *overviewPage) error {
	ctx := v.r.Context()
	s, err := v.Operator.Status(ctx)
	if err != nil {
		return err
	}
	verdict := health.Judge(s, p.Time)
	p.State = state{signOf(verdict.Level), verdict.Summary}
	p.Notices = noticesOf(verdict.Findings)
	if s.Partial { // the figures are unknown, and asking for more would hang
		p.About = "Skerry " + s.Version
		return nil
	}
	p.About = fmt.Sprintf("%s, %s · %s · Skerry %s", many(s.Contents.Repositories, "repository", "repositories"),
		many(s.Contents.Tags, "tag", "tags"), lastBackup(s.Backup), s.Version)
	members, err := v.Operator.Members(ctx)
	if err != nil {
		return err
	}
	if len(members) > 1 {
		p.Nodes = nodesOf(members)
	}
	usage, err := v.Catalog.DiskUsage(ctx, v.viewer)
	if err != nil { // the rest of the page is still useful
		v.Log.WarnContext(ctx, "cannot measure the disk", "err", err)
		p.Notices = append(p.Notices, notice{Sign: "warn", Title: "The disk usage is unknown.", Text: inWords(err)})
		return nil
	}
	p.Disk = diskOf(usage)
	return nil
}

// forTeams adds the data for a user who is not an administrator.
func (v *visit) forTeams(p *overviewPage) error {
	status, err := v.Operator.Status(v.r.Context())
	if err != nil {
		return err
	}
	p.State = stateForTeams(status, p.Time)
	if err := v.Pushable(); err != nil {
		p.State = state{"warn", "Pushes are rejected: " + err.Error() + "."}
	}
	p.About = "You are " + v.who.String()
	switch groups := v.who.Groups; len(groups) {
	case 0:
	case 1:
		p.About += ", in the group " + groups[0]
	default:
		p.About += ", in the groups " + strings.Join(groups, ", ")
	}
	p.About += "."
	if v.who.HasAccount() || v.who.Method == auth.MethodToken {
		p.Login = v.who.Name
	}
	spaces, err := v.Catalog.Namespaces(v.r.Context(), v.viewer)
	if err != nil {
		return err
	}
	p.TeamsMore = max(0, len(spaces)-teamsMax)
	for _, s := range spaces[:min(len(spaces), teamsMax)] {
		audience, err := v.Authority.NamespaceAudience(s.Name)
		if err != nil {
			return err
		}
		t := team{Name: s.Name, Label: audienceLabel(audience), May: v.teamRole(s.Name), Repositories: s.Repositories}
		if v.who.Has("system:image-pusher", s.Name) {
			p.Push = s.Name
		}
		p.Teams = append(p.Teams, t)
	}
	return nil
}

func nodesOf(members []api.Member) (all []node) {
	for _, m := range members {
		n := node{Name: m.Name, Zone: m.Zone, State: label{"pf-m-green", "ok", "Healthy"}}
		switch {
		case m.Away():
			n.State = label{"pf-m-orange", "warning", "Unreachable"}
		case m.State != "active":
			n.State = label{"pf-m-blue", "clock", "Draining"}
		case m.Leader:
			n.State.Text = "Leader"
		}
		if m.KnowsFree() {
			used := m.Capacity - m.Free
			n.Used = humanPercent(percent(used, m.Capacity))
			n.Bar = newBar("sk-thin", n.Used+" in use", m.Capacity, share{"sk-own", used})
		}
		all = append(all, n)
	}
	return all
}

func humanPercent(p float64) string { return fmt.Sprintf("%.0f%%", p) }
