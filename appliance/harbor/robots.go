package harbor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

const (
	neverExpires = -1
	// expiryMax is in the year 2200. Harbor accepts later dates than a token can store.
	expiryMax = 7_258_118_400
)

// writeRobots writes tokens with their roles on projects. owner is the project of the robots, or "" for the system.
func (t *translator) writeRobots(robots []robot, owner string, projects []project) {
	for _, r := range sortedBy(robots, func(r robot) string { return r.Name }) {
		switch name := t.tokenName(r, owner); {
		case r.Disable, r.ExpiresAt != neverExpires && r.ExpiresAt <= t.Now.Unix():
			t.Exact++
			t.comment("robot %q is disabled or has expired, and gets no token", r.Name)
		case name == "":
			t.omit("robot %q: the name is taken, or not valid for a token", r.Name)
		default:
			t.writeToken(r, name)
			t.grantRobot(r, name, owner != "", projects)
		}
	}
}

// tokenName returns shop/ci for robot$shop+ci. If that is not possible, it returns Harbor's name, or else "".
func (t *translator) tokenName(r robot, owner string) string {
	short := strings.TrimPrefix(r.Name, t.harbor.config.RobotPrefix.Value)
	if owner != "" {
		short = owner + "/" + strings.TrimPrefix(short, owner+"+")
	}
	for _, name := range []string{short, r.Name} {
		first, _, nested := strings.Cut(name, "/")
		ofUser := t.logins[strings.ToLower(first)] > 0 // USER/NAME is for personal tokens
		if !ofUser && (!nested || first == owner) && !t.tokens[name] && auth.CheckName(name) == nil {
			return name
		}
	}
	return ""
}

func (t *translator) writeToken(r robot, name string) {
	expires := "never"
	if r.ExpiresAt != neverExpires {
		expires = time.Unix(min(r.ExpiresAt, expiryMax), 0).UTC().Format(time.RFC3339)
	}
	t.tokens[name] = true
	t.object(accessGroup, "Token", name, field("secretHash", auth.UnusableHash(name)), field("expires", expires))
	t.comment("this token replaces %q", r.Name)
}

// grantRobot gives a token the roles of its robot. A robot for all projects gets roles only on the present ones.
func (t *translator) grantRobot(r robot, token string, ofProject bool, projects []project) {
	lost := r.untranslated()
	var listable []string
	for _, p := range projects {
		roles, complete := r.rolesOn(p, ofProject)
		for _, role := range roles {
			if !t.grant(binding{meta.SubjectToken, token, role}, p) {
				complete = false
			}
		}
		if !complete {
			lost = append(lost, "some access to "+p.Name)
		}
		hasRole := len(roles) > 0 && t.withheld[p.Name] == ""
		if hasRole && !r.allows(p, "list") && !p.enabled("public") {
			listable = append(listable, p.Name)
		}
	}
	if len(listable) > 0 {
		t.widensListing = true
		t.comment("wider: the token can list the repositories of %s, which robot %q could not",
			strings.Join(listable, ", "), r.Name)
	}
	slices.Sort(lost)
	if len(lost) > 0 {
		t.stricter("robot %q loses %s", r.Name, strings.Join(slices.Compact(lost), ", "))
	} else {
		t.Exact++
	}
}

// rolesOn returns the roles that have no more than the robot's permissions, and whether they have all of them.
func (r robot) rolesOn(p project, ofProject bool) (roles []string, complete bool) {
	push, remove := r.allows(p, "push"), r.allows(p, "delete")
	// Only for the robot of a project does a push include a pull.
	pull := r.allows(p, "pull") || push && ofProject && !r.denies(p, "pull")
	reads := pull || p.enabled("public")
	switch {
	case push && reads && !p.isProxy():
		roles = append(roles, pusherRole)
	case pull:
		roles = append(roles, pullerRole)
	}
	prunes := remove && !p.isProxy() && (reads || r.allows(p, "list")) // the role also lists names
	if prunes {
		roles = append(roles, prunerRole)
	}
	return roles, prunes == remove && (reads || !push)
}

func (r robot) accessTo(p project) (all []access) {
	for _, permission := range r.Permissions {
		if permission.Kind == "project" && (permission.Namespace == p.Name || permission.Namespace == "*") {
			all = append(all, permission.Access...)
		}
	}
	return all
}

// allows reports whether the robot has an action on the repositories of p. As in Harbor, any denial wins.
func (r robot) allows(p project, action string) bool {
	return !r.denies(p, action) && slices.ContainsFunc(r.accessTo(p), func(a access) bool {
		return a.Resource == "repository" && a.Action == action
	})
}

func (r robot) denies(p project, action string) bool {
	return slices.ContainsFunc(r.accessTo(p), func(a access) bool {
		return a.isDenial() && (a.Resource == "repository" || a.Resource == "*") && (a.Action == action || a.Action == "*")
	})
}

func (a access) isDenial() bool { return a.Effect != "" && a.Effect != "allow" }

// untranslated names the permissions that no role stands for.
func (r robot) untranslated() (all []string) {
	translated := []string{"repository:pull", "repository:push", "repository:delete"}
	for _, permission := range r.Permissions {
		if permission.Namespace == "*" {
			all = append(all, "access to future projects")
		}
		for _, a := range permission.Access {
			name := a.Resource + ":" + a.Action
			if !a.isDenial() && (permission.Kind != "project" || !slices.Contains(translated, name)) {
				all = append(all, fmt.Sprintf("%q", name))
			}
		}
	}
	return all
}
