package harbor

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/lazy"
)

// requestsMax is the number of concurrent requests. Harbor hashes the password for each one.
const requestsMax = 4

// Read returns the settings, and notes those that Harbor cannot deliver. It requires a system administrator.
func (c Client) Read(ctx context.Context) (*Installation, error) {
	if err := c.checkLogin(ctx); err != nil {
		return nil, err
	}
	h := &Installation{host: c.Host, unread: unreadSettings{}}
	if err := c.readSystem(ctx, h); err != nil {
		return nil, err
	}
	var mu sync.Mutex // guards done
	done := 0
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(requestsMax)
	for i := range h.projects {
		g.Go(func() error {
			if err := c.readProject(ctx, &h.projects[i]); err != nil {
				return fmt.Errorf("project %q: %w", h.projects[i].Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			done++
			if c.Progress != nil {
				c.Progress(done, len(h.projects))
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return h, nil
}

// checkLogin is needed because Harbor sends shorter lists to other users, and after a wrong password, without an error.
func (c Client) checkLogin(ctx context.Context) error {
	var info struct {
		AuthMode string `json:"auth_mode"`
	}
	anonymous := c
	anonymous.Password = ""
	_, err := anonymous.get(ctx, "systeminfo", &info)
	if errors.Is(err, errUnauthorized) { // a proxy may require credentials for all paths
		_, err = c.get(ctx, "systeminfo", &info)
	}
	switch {
	case errors.Is(err, errNotFound), errors.Is(err, errFormat), err == nil && info.AuthMode == "":
		return fmt.Errorf("%s is not Harbor 2: %ssysteminfo does not describe one; check the address", c.Host, apiPath)
	case errors.Is(err, errUnauthorized), errors.Is(err, errForbidden):
		return fmt.Errorf("%s is not Harbor 2, or the password is wrong: %w", c.Host, err)
	case err != nil:
		return err
	}
	var current user
	switch _, err = c.get(ctx, "users/current", &current); {
	case errors.Is(err, errUnauthorized):
		return fmt.Errorf("%s rejects the password of %q; check --username and --password-file", c.Host, c.Username)
	case errors.Is(err, errForbidden), err == nil && !current.Admin && !current.AdminByGroup:
		return fmt.Errorf("%q is not a system administrator of %s, and cannot see all settings; use an account such as admin",
			c.Username, c.Host)
	}
	return err
}

func (c Client) readSystem(ctx context.Context, h *Installation) error {
	if _, err := c.get(ctx, "configurations", &h.config); err != nil {
		return err
	}
	if err := list(ctx, c, "projects", "", &h.projects); err != nil {
		return err
	}
	return h.unread.readAll([]settingReader{
		{quotasSetting, func() error { return list(ctx, c, "quotas", "", &h.quotas) }},
		{"CVE allowlist", func() error { return c.getObject(ctx, "system/CVEAllowlist", &h.allowlist) }},
		{"users", func() error { return c.readUsers(ctx, h) }},
		{"groups", func() error { return list(ctx, c, "usergroups", "", &h.groups) }},
		{"robots", func() error { return list(ctx, c, "robots", "", &h.robots) }},
		{"upstreams", func() error { return list(ctx, c, "registries", "", &h.endpoints) }},
		{"replication rules", func() error { return list(ctx, c, "replication/policies", "", &h.replications) }},
	})
}

func (c Client) getObject(ctx context.Context, path string, into any) error {
	_, err := c.get(ctx, path, into)
	return err
}

// countsAdmin matches the versions of Harbor that count the built-in administrator, but do not list that user.
var countsAdmin = lazy.Regexp(`^v?2\.[3-5]\.`)

func (c Client) readUsers(ctx context.Context, h *Installation) error {
	err := list(ctx, c, "users", "", &h.users)
	if count, ok := errors.AsType[*countError](err); !ok || count.sent != count.total-1 {
		return err
	}
	var info struct {
		Version string `json:"harbor_version"`
	}
	if c.getObject(ctx, "systeminfo", &info) == nil && countsAdmin().MatchString(info.Version) {
		return nil
	}
	return err
}

func (c Client) readProject(ctx context.Context, p *project) error {
	path := fmt.Sprintf("projects/%d/", p.ID)
	ownRobots := fmt.Sprintf("Level=project,ProjectID=%d", p.ID)
	p.unread = unreadSettings{}
	err := p.unread.readAll([]settingReader{
		{"members", func() error { return list(ctx, c, path+"members", "", &p.members) }},
		{"robots", func() error { return list(ctx, c, "robots", ownRobots, &p.robots) }},
		{immutabilitySetting, func() error { return list(ctx, c, path+"immutabletagrules", "", &p.immutable) }},
		{"webhooks", func() error { return list(ctx, c, path+"webhook/policies", "", &p.webhooks) }},
		{retentionSetting, func() error { return c.readRetention(ctx, p) }},
	})
	if err != nil || p.isProxy() || p.Repositories == 0 || !isNamespace(p.Name) {
		return err
	}
	return c.readUntagged(ctx, p)
}

func (c Client) readRetention(ctx context.Context, p *project) error {
	id := p.Metadata["retention_id"]
	if id == "" {
		return nil
	}
	return c.getObject(ctx, "retentions/"+url.PathEscape(id), &p.retention)
}

func (c Client) readUntagged(ctx context.Context, p *project) error {
	path := "projects/" + p.Name + "/repositories"
	var repositories []named
	if err := p.unread.note("untagged images", list(ctx, c, path, "", &repositories)); err != nil {
		return err
	}
	for _, r := range repositories {
		name := url.PathEscape(url.PathEscape(strings.TrimPrefix(r.Name, p.Name+"/"))) // Harbor decodes it twice
		var artifacts []struct{ Digest string }
		err := list(ctx, c, path+"/"+name+"/artifacts", "tags=nil", &artifacts)
		if err := p.unread.note("untagged images in "+r.Name, err); err != nil {
			return err
		}
		for _, a := range artifacts {
			p.untagged = append(p.untagged, r.Name+"@"+a.Digest)
		}
	}
	return nil
}
