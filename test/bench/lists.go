package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
)

// api is where Skerry answers what skerry ls asks.
const api = "/apis/skerry.dev/v1/"

// largeRepo has a twentieth of all tags. All other repositories share the rest, in a hundred namespaces.
const largeRepo = "large/tags"

// listedRepo is the name of repository i.
func listedRepo(i int) string {
	if i == 0 {
		return largeRepo
	}
	return fmt.Sprintf("team%02d/r%d", i%100, i)
}

// listedEach is the number of tags of each repository but the large one.
const listedEach = 38

func (s Sizes) largeTags() int   { return s.Listed / 20 }
func (s Sizes) listedRepos() int { return 1 + (s.Listed-s.largeTags())/listedEach }

// listed returns the repository and the tag of manifest i.
func (s Sizes) listed(i int) (repo, tag string) {
	of := 0
	if i >= s.largeTags() {
		of = min(1+(i-s.largeTags())/listedEach, s.listedRepos()-1)
	}
	return listedRepo(of), fmt.Sprint("v", i)
}

// lists are the questions that are measured. Their filters let nothing or everything through, so that no full page ends
// the search early.
func lists() []struct{ name, what, query string } {
	return []struct{ name, what, query string }{
		{"by-name", "by name", "sort=name"},
		{"by-size", "by size", "sort=size"},
		{"by-push", "by last push", "sort=pushed"},
		{"older", "pushed long ago", "before=2000-01-01T00:00:00Z"},
		{"larger", "larger than 1 TB", "larger=1000000000000"},
		{"idle", "neither pulled nor pushed lately, by last push", "sort=pushed&idle=2100-01-01T00:00:00Z"},
		{"untagged", "untagged", "untagged=true"},
		{"match", "with a pattern", "match=*nothing*"},
	}
}

// listRows are the rows about a registry with many repositories and tags.
func listRows(s Sizes) []Row {
	rows := []Row{
		{Name: "idle-listed", What: "RSS idle, " + count(s.Listed) + " tags", Unit: memory},
		{Name: "idle-listed-cpu", What: "CPU per second, the same", Unit: perOp},
		{Name: "ls-first", What: "first list after a start", Unit: perOp, Most: 0.050, Sized: true},
	}
	for _, of := range []struct{ name, what string }{
		{"repos", count(s.listedRepos()) + " repositories"},
		{"few", "the same, if the account may pull from one namespace"},
		{"tags", count(s.largeTags()) + " tags"},
	} {
		for _, l := range lists() {
			rows = append(rows, Row{
				Name: "ls-" + of.name + "-" + l.name, What: of.what + ", " + l.what, Unit: perOp, Most: 0.050, Sized: true,
			})
		}
	}
	return append(rows,
		Row{Name: "idle-after-ls", What: "RSS idle, after these lists", Unit: memory},
		Row{Name: "ls-first-killed", What: "first list after kill -9 while idle", Unit: perOp, Most: 0.050, Sized: true},
		Row{Name: "idle-killed", What: "RSS idle, after that list", Unit: memory},
	)
}

// lists measures what skerry ls asks for, and the memory that two versions of Skerry need for the same data.
func (b *Bench) lists(ctx context.Context) error {
	if b.opts.Before == "" {
		return nil
	}
	kind := b.sides()[ours]
	dir := b.place(filepath.Join(b.dir, "lists"), ours)
	if err := b.fillLists(ctx, kind, dir); err != nil {
		return fmt.Errorf("make many tags: %w", err)
	}
	if err := b.idleListed(ctx, dir); err != nil {
		return err
	}
	if err := b.pullAll(ctx, kind, dir); err != nil {
		return fmt.Errorf("pull many tags: %w", err)
	}
	s, err := start(ctx, kind, dir, clientOptions{})
	if err != nil {
		return err
	}
	defer s.kill()
	few, err := limited(ctx, s)
	if err != nil {
		return err
	}
	if err := b.list(ctx, s, "ls-first", 1, s.client, "repositories"); err != nil {
		return err
	}
	if err := awaitQuiet(ctx, s); err != nil {
		return err
	}
	for _, of := range []struct {
		name, path string
		client     *Client
	}{
		{"repos", "repositories?", s.client},
		{"few", "repositories?", few},
		{"tags", "tags?repository=" + largeRepo + "&", s.client},
	} {
		for _, l := range lists() {
			row := "ls-" + of.name + "-" + l.name
			path := of.path + "limit=1000&" + l.query
			if err := b.list(ctx, s, row, b.opts.Rounds, of.client, path); err != nil {
				return err
			}
		}
	}
	if err := b.watchIdle(ctx, "idle-after-ls", ours, s); err != nil {
		return err
	}
	b.tell("idle-after-ls")
	s.kill()
	if s, err = start(ctx, kind, dir, clientOptions{}); err != nil {
		return err
	}
	defer s.kill()
	if err := b.list(ctx, s, "ls-first-killed", 1, s.client, "repositories"); err != nil {
		return err
	}
	if err := b.watchIdle(ctx, "idle-killed", ours, s); err != nil {
		return err
	}
	b.tell("idle-killed")
	return nil
}

// idleListed measures both versions of Skerry while nobody asks for anything.
func (b *Bench) idleListed(ctx context.Context, dir string) error {
	if !b.wants("idle-listed", "idle-listed-cpu") {
		return nil
	}
	for range b.opts.Rounds {
		for side, kind := range b.sides() {
			if err := b.timeStart(ctx, "", side, kind, dir, "idle-listed"); err != nil {
				return err
			}
		}
	}
	b.tell("idle-listed", "idle-listed-cpu")
	return nil
}

// list measures one question.
func (b *Bench) list(ctx context.Context, s *Server, row string, rounds int, c *Client, path string) error {
	w := Work{row: row, clients: 1, once: rounds == 1, op: func(ctx context.Context, _ *Server, _ int) error {
		return c.get(ctx, api+path, -1)
	}}
	return b.alone(ctx, s, w, rounds)
}

// fillLists makes the repositories and tags.
func (b *Bench) fillLists(ctx context.Context, kind Kind, dir string) error {
	s, err := start(ctx, kind, dir, clientOptions{})
	if err != nil {
		return err
	}
	defer s.kill()
	sizes := b.opts.Sizes
	fmt.Fprintf(b.progress, "making %s tags\n", count(sizes.Listed))
	return plantImages(ctx, s, sizes.listedRepos(), listedRepo, sizes.Listed, sizes.listed)
}

// limited returns a client that may pull from one namespace only.
func limited(ctx context.Context, s *Server) (*Client, error) {
	const name = "few"
	q := url.Values{"role": {"registry-viewer"}, "on": {"team07"}, "expires": {"never"}}
	var answer strings.Builder
	r := request{method: http.MethodPost, path: api + "tokens/" + name + "?" + q.Encode()}
	if _, err := s.client.expect(ctx, r, http.StatusOK, &answer); err != nil {
		return nil, fmt.Errorf("create a token: %w", err)
	}
	var made struct{ Secret string }
	if err := json.Unmarshal([]byte(answer.String()), &made); err != nil {
		return nil, fmt.Errorf("create a token: %w", err)
	}
	c := newClient(strings.TrimPrefix(s.client.base, "http://"), clientOptions{})
	return c, c.logIn(name, made.Secret)
}

// setQuota limits a namespace, so that each push to it is checked.
func setQuota(ctx context.Context, s *Server, namespace string) error {
	object := fmt.Sprintf(`{"apiVersion":"skerry.dev/v1","kind":"ResourceQuota","metadata":{"name":%q},`+
		`"spec":{"namespace":%[1]q,"hard":{"storage":"1Pi","openshift.io/image-tags":1000000000}}}`, namespace)
	text, err := json.Marshal(map[string]string{"document": object})
	if err != nil {
		return fmt.Errorf("encode quota: %w", err)
	}
	r := request{
		method: http.MethodPost, path: api + "objects/apply", body: bytes.NewReader(text), length: int64(len(text)),
	}
	_, err = s.client.expect(ctx, r, http.StatusOK, io.Discard)
	return err
}

// pullAll pulls an image from each repository, and each tag of the large one.
func (b *Bench) pullAll(ctx context.Context, kind Kind, dir string) error {
	s, err := start(ctx, kind, dir, clientOptions{})
	if err != nil {
		return err
	}
	defer s.kill()
	if err := setQuota(ctx, s, "team00"); err != nil { // so the registry counts pulls at once
		return err
	}
	sizes := b.opts.Sizes
	large := sizes.largeTags()
	err = seedServer(ctx, s, large+sizes.listedRepos()-1, func(ctx context.Context, s *Server, i int) error {
		repo, tag := sizes.listed(i + max(0, i-large)*(listedEach-1))
		return s.client.get(ctx, "/v2/"+repo+"/manifests/"+tag, -1)
	})
	if err != nil {
		return err
	}
	return s.stop() // it writes the last pulls
}

// counted has our server sum up what repositories have, and check each push to a namespace, unless distribution is
// measured beside it.
func (b *Bench) counted(ctx context.Context, p *Pair, namespace string) error {
	if b.opts.Before == "" {
		return nil
	}
	if err := setQuota(ctx, p.servers[ours], namespace); err != nil {
		return err
	}
	return p.servers[ours].client.get(ctx, api+"repositories", -1)
}
