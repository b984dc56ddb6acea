package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// grantsEach is how many roles each account has.
const grantsEach = 4

// manyRows are the rows about an image with many referrers, and about many accounts.
func manyRows(s Sizes) []Row {
	users := count(s.Accounts) + " accounts"
	return []Row{
		{Name: "many-referrers", What: "list " + count(s.Referrers) + " referrers", Unit: perOp, Most: 0.050, Sized: true},
		{Name: "many-users", What: "list " + users, Unit: perOp, Most: 0.050, Sized: true},
		{Name: "many-grant", What: "grant a role among " + users + ", and use it", Unit: perOp, Most: 0.005, Sized: true},
	}
}

// many measures referrers, accounts and roles where there are many.
func (b *Bench) many(ctx context.Context) error {
	if b.opts.Before == "" {
		return nil
	}
	const repo = "many/referrers"
	kind := b.sides()[ours]
	dir := b.place(filepath.Join(b.dir, "many"), ours)
	s, err := start(ctx, kind, dir, clientOptions{})
	if err != nil {
		return err
	}
	defer func() { s.kill() }()
	image := newImage(6, 0)
	if err := pushImage(ctx, s, repo, "signed", image); err != nil {
		return s.explain(err)
	}
	err = s.plant(ctx, func(ctx context.Context, m *meta.Store) error {
		if err := plantReferrers(ctx, m, repo, image, b.opts.Sizes.Referrers); err != nil {
			return err
		}
		return plantAccounts(ctx, m, b.opts.Sizes.Accounts)
	})
	if err != nil {
		return fmt.Errorf("make referrers and accounts: %w", err)
	}
	if s, err = start(ctx, kind, dir, clientOptions{}); err != nil {
		return err
	}
	referrers := "/v2/" + repo + "/referrers/" + digest.FromBytes(image.Manifest).String()
	for _, w := range []Work{
		{row: "many-referrers", op: func(ctx context.Context, s *Server, _ int) error {
			return s.client.get(ctx, referrers, -1)
		}},
		{row: "many-users", op: func(ctx context.Context, s *Server, _ int) error {
			return s.client.get(ctx, api+"users", -1)
		}},
		{row: "many-grant", writes: true, op: func(ctx context.Context, s *Server, i int) error {
			if err := grant(ctx, s, fmt.Sprint("new", i)); err != nil {
				return err
			}
			return s.client.get(ctx, "/v2/"+repo+"/manifests/signed", -1)
		}},
	} {
		w.clients = 1
		if err := b.alone(ctx, s, w, b.opts.Rounds); err != nil {
			return err
		}
	}
	return nil
}

// grant gives an account a role in a namespace.
func grant(ctx context.Context, s *Server, namespace string) error {
	q := url.Values{"role": {"registry-viewer"}, "kind": {"User"}, "subject": {"user0"}, "on": {namespace}}
	r := request{method: http.MethodPost, path: api + "grants?" + q.Encode()}
	_, err := s.client.expect(ctx, r, http.StatusOK, io.Discard)
	return err
}

// plantReferrers writes n manifests that refer to an image, as signatures do.
func plantReferrers(ctx context.Context, m *meta.Store, repo string, image Image, n int) error {
	subject := digest.FromBytes(image.Manifest)
	return together(ctx, plantersMax, n, func(ctx context.Context, i int) error {
		payload, err := json.Marshal(map[string]any{
			"schemaVersion": 2, "mediaType": indexType, "manifests": []any{}, "artifactType": "application/x-signature",
			"subject":     map[string]any{"mediaType": manifestType, "digest": subject, "size": len(image.Manifest)},
			"annotations": map[string]string{"n": fmt.Sprint(i)},
		})
		if err != nil {
			return err
		}
		return m.PutManifest(ctx, meta.PutManifest{
			Repo: meta.RepoName(repo), Actor: account, Digest: digest.FromBytes(payload), MediaType: indexType,
			Payload: payload, Subject: subject, ArtifactType: "application/x-signature",
		})
	})
}

// plantAccounts writes n accounts, each with some roles. They have no valid passwords.
func plantAccounts(ctx context.Context, m *meta.Store, n int) error {
	return together(ctx, plantersMax, n, func(ctx context.Context, i int) error {
		name := fmt.Sprint("user", i)
		if err := m.PutAccount(ctx, meta.Account{Name: name, Secret: "-"}); err != nil {
			return err
		}
		for j := range grantsEach {
			b := meta.Binding{Role: "registry-viewer", Kind: meta.SubjectUser, Subject: name, On: fmt.Sprint("team", j)}
			if err := m.Grant(ctx, b, account); err != nil {
				return err
			}
		}
		return nil
	})
}
