package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
)

// These documents need a number and the name of a repository.
const (
	manyPolicy = `{apiVersion: skerry.dev/v1, kind: RetentionPolicy, metadata: {name: many%d},
 spec: {rules: [{repositories: [%q], tags: ["pr-*"], keep: {mostRecentlyPushedCount: 1}}]}}`
	manyRule = `{apiVersion: access.skerry.dev/v1, kind: TagRule, metadata: {name: many%d},
 spec: {repositories: [%q], tags: "v*"}}`
	manyQuota = `{apiVersion: skerry.dev/v1, kind: ResourceQuota, metadata: {name: many%d},
 spec: {repository: %q, hard: {storage: 9Ti}}}`
)

const (
	// manyMax is the registry's limit for tag rules and for quotas.
	manyMax = 1000
	// repeats is how often a quick job is repeated, so that its cost stands out from the pulls and pushes.
	repeats = 100

	activitiesPath = "/apis/skerry.dev/v1/activities?kind=admin&limit=50"
)

// manyJobs returns the rows beside many settings: a retention policy, a tag rule and a quota for every 100 images. The
// last row deletes these, so that they do not change the cost of later rows.
func (r *jobRig) manyJobs() []job {
	return []job{
		{"many-policies", "scans", r.applyMany("retentionpolicy", manyPolicy)},
		{"many-rules", "many-policies", r.applyMany("tagrule", manyRule)},
		{"many-quotas", "many-rules", r.applyMany("resourcequota", manyQuota)},
		{"many-status", "many-quotas", repeated(r.get("{", statusPath))},
		{"many-metrics", "many-quotas", repeated(r.get("skerry_meta_tags", "/metrics"))},
		{"many-activity", "many-quotas", repeated(r.get("many", activitiesPath))},
		{"many-forecast", "many-quotas", r.awaitForecast},
		{"many-page", "many-forecast", r.openRepository},
		{"many-preview", "many-quotas", r.command("pr-", "prune", "--retention", "--dry-run")},
		{"many-rm", "many-quotas", r.command("pr-", "rm", grownRepo+":pr-*1")},
		{"many-delete", "many-quotas", r.deleteMany},
	}
}

func repeated(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for range repeats {
			if err := run(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

// applyMany returns a job that applies one file, with a document for each of the first small repositories.
func (r *jobRig) applyMany(kind, document string) func(context.Context) error {
	return func(ctx context.Context) error {
		var text []byte
		for n := range min(r.content.images/100, manyMax) {
			text = fmt.Appendf(text, "---\n"+document+"\n", n, smallRepo(n))
		}
		file := r.path(kind + ".yaml")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
		return r.command("", "apply", "-f", file)(ctx)
	}
}

func (r *jobRig) deleteMany(ctx context.Context) (err error) {
	for _, kind := range []string{"retentionpolicy", "tagrule", "resourcequota"} {
		err = errors.Join(err, r.command("deleted", "delete", "-f", r.path(kind+".yaml"), "--prune-kind", kind)(ctx))
	}
	return err
}

// awaitForecast loads a repository's page until it has a forecast. The first forecast searches all repositories for
// releases, and stops at its time limit.
func (r *jobRig) awaitForecast(ctx context.Context) error {
	client, err := r.signIn(ctx, io.Discard)
	if err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) { return hasForecast(ctx, client) })
}

func (r *jobRig) openRepository(ctx context.Context) error {
	client, err := r.signIn(ctx, io.Discard)
	if err != nil {
		return err
	}

	return repeated(func(ctx context.Context) error {
		has, err := hasForecast(ctx, client)
		if err == nil && !has {
			return errors.New("the repository's page lacks the forecast of retention")
		}
		return err
	})(ctx)
}

// hasForecast loads the page of a small repository with a policy.
func hasForecast(ctx context.Context, client *Client) (bool, error) {
	var page strings.Builder
	get := request{method: http.MethodGet, path: "/console/images/" + smallRepo(1)}
	_, err := client.expect(ctx, get, http.StatusOK, &page)
	return strings.Contains(page.String(), "The next run will delete"), err
}
