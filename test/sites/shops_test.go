//go:build sites && bench

package sites_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/tls"
)

// A shop is a simulated site. It speaks the protocol with the transport of a real site, but fetches no image.
type shop struct {
	name, secret string
	url          string
	client       *http.Client
	centre       sites.Peer
	report       sites.Report
	bytes        atomic.Int64 // in both directions, with TLS but without the headers of TCP and IP
}

// A countedConn adds its bytes to a number.
type countedConn struct {
	net.Conn

	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(int64(n))
	return n, err
}

// connect gives the site a client for the centre, with a copy of a transport that trusts the centre.
func (s *shop) connect(centre *registry, trusting *http.Transport) {
	t := trusting.Clone()
	tls.ResumeSessions(t)
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return countedConn{c, &s.bytes}, nil
	}
	s.url, s.client = centre.URL, &http.Client{Transport: t}
}

// join adds the site at the centre, and uses its token. admin must trust the centre.
func (s *shop) join(ctx context.Context, centre *registry, admin *http.Client) error {
	asAdmin := func(r *http.Request) { r.SetBasicAuth(centre.User, centre.Password) }
	doc := "{apiVersion: skerry.dev/v1, kind: Site, metadata: {name: " + s.name + ", labels: {kind: shop}}, spec: {}}"
	err := post(ctx, admin, s.url+api.Prefix+"/objects/apply", asAdmin, map[string]string{"document": doc}, new(any))
	if err != nil {
		return err
	}
	var made api.SiteToken
	err = post(ctx, admin, s.url+api.Prefix+"/sitetokens", asAdmin, api.SiteTokenRequest{Site: s.name}, &made)
	if err != nil {
		return err
	}
	token, err := sites.ParseToken(made.Token)
	if err != nil {
		return err
	}
	_, public, err := bundle.NewKey()
	if err != nil {
		return err
	}
	s.secret = sites.NewSecret(s.name)
	s.report = sites.Report{Run: "FIRSTRUN", CanFetch: true, DiskFree: 61 << 30, DiskTotal: 100 << 30, Version: "1.2.3"}
	return post(ctx, admin, s.url+api.SitePath(s.name, api.SiteJoin), func(*http.Request) {},
		token.Join(s.secret, public), new(any))
}

// sync sends the report on a new connection, because a real connection is closed between two syncs. After a new state,
// the site reports at once that it has all images.
func (s *shop) sync(ctx context.Context) error {
	defer s.client.CloseIdleConnections()
	asSite := func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+s.secret) }
	for range 10 {
		var state sites.State
		s.report.Order = s.centre.Order("ANEPOCHWITH26CHARACTERSINIT", s.report.Counter+1)
		if err := post(ctx, s.client, s.url+api.SitePath(s.name, api.SiteSync), asSite, s.report, &state); err != nil {
			return err
		}
		if err := s.centre.Accept(state.Order); err != nil || state.DesiredState == nil {
			return err
		}
		s.report.State, s.report.Rollouts = state.State, nil
		for _, r := range state.Rollouts {
			s.report.Rollouts = append(s.report.Rollouts, sites.RolloutReport{Name: r.Name, Revision: r.Revision})
		}
	}
	return fmt.Errorf("%s gets a new state with each answer", s.name)
}

func post(ctx context.Context, c *http.Client, url string, login func(*http.Request), body, answer any) error {
	doc, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(doc))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	login(r)
	resp, err := c.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if doc, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", url, resp.Status, doc)
	}
	return json.Unmarshal(doc, answer)
}
