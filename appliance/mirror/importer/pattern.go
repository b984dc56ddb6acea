package importer

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// repositoriesMax is how many repositories of one registry are imported or mirrored at once.
const repositoriesMax = remote.RequestsMax

// A pattern selects repositories in the catalog of a registry, and gives them their names here.
type pattern struct {
	host string
	glob string // of the paths; * also matches slashes
	base string // the elements of glob before the first one with a *, including the last slash

	renamed bool   // if false, each repository goes where a single import would put it
	target  string // replaces base; it may be empty
}

// parsePattern checks the source and the target of a request for several repositories.
func parsePattern(q api.ImportRequest) (p pattern, err error) {
	source, err := remote.Clean(q.Source)
	if err != nil {
		return p, err
	}
	p.host, p.glob, _ = strings.Cut(source, "/")
	if !naming.IsHost(p.host) || strings.Contains(p.host, "*") {
		return p, fmt.Errorf("pattern %q must start with one registry, for example harbor.example/team/*", source)
	}
	if strings.ContainsAny(p.glob, ":@") || q.Tag != "" {
		return p, fmt.Errorf("a pattern selects repositories, so it takes no tag; %w",
			problem.SelectTags.For(""))
	}
	if _, err := remote.Parse(p.host + "/" + p.sample()); err != nil {
		return p, fmt.Errorf("pattern %q matches no valid repository name; use only a-z, 0-9 and . _ - / *", source)
	}
	fixed, _, _ := strings.Cut(p.glob, "*")
	p.base, _ = path.Split(fixed)
	p.renamed = q.Repository != ""
	if !p.renamed || q.Repository == "*" {
		return p, nil
	}
	p.target = strings.TrimSuffix(strings.TrimSuffix(string(q.Repository), "/*"), "/")
	if _, err := meta.ParseRepoName(p.target); err != nil {
		return p, fmt.Errorf("the target of a pattern must be a prefix such as team/*, or *: %w", err)
	}
	return p, nil
}

// sample returns a path that matches p.
func (p pattern) sample() string { return strings.ReplaceAll(p.glob, "*", "any") }

// request narrows q to the repository with the path name.
func (p pattern) request(q api.ImportRequest, name string) api.ImportRequest {
	q.Source = p.host + "/" + name
	if p.renamed {
		q.Repository = meta.RepoName(path.Join(p.target, strings.TrimPrefix(name, p.base)))
	}
	if !hasFilter(q) {
		q.Filter.Tags = []string{"*"}
	}
	return q
}

// runPattern is [Importer.run] for all repositories that match the source of q.
func (im *Importer) runPattern(
	ctx context.Context, q api.ImportRequest, prepare func(*transfer),
) (api.ImportReport, error) {
	sum := api.ImportReport{Images: []api.ImportedImage{}}
	p, err := parsePattern(q)
	if err != nil {
		return sum, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	sample, _, err := im.newTransfer(p.request(q, p.sample()))
	if err != nil {
		return sum, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	names, err := im.matching(ctx, p, sample.repo, &sum)
	if err != nil {
		return sum, err
	}
	var database, others []api.ImportRequest // the others may wait for their scan with that database
	for _, name := range names {
		one := p.request(q, name)
		if i, _, err := im.newTransfer(one); err == nil && im.admission.HasDatabase(i.repo) {
			database = append(database, one)
		} else {
			others = append(others, one)
		}
	}
	run := &runReport{report: sum}
	if err = im.importRepositories(ctx, database, prepare, run); err == nil {
		err = im.importRepositories(ctx, others, prepare, run)
	}
	if err == nil && len(run.report.Lacking) == 0 && len(q.Only) == 0 {
		run.report.Lacking = unmatchedTags(q, slices.Concat(run.report.Images, run.report.Kept))
	}
	return run.report, err
}

// importRepositories imports several repositories at once, and adds their results to sum in the order of the requests.
func (im *Importer) importRepositories(
	ctx context.Context, requests []api.ImportRequest, prepare func(*transfer), sum *runReport,
) (failed error) {
	type result struct {
		found findings
		err   error
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	one := func(ctx context.Context, q api.ImportRequest) (r result) {
		if r.err = ctx.Err(); r.err == nil {
			r.found, r.err = im.importRepository(ctx, q, prepare)
		}
		return r
	}
	for _, r := range remote.Overlap(ctx, repositoriesMax, requests, one) {
		sum.add(&r.found) // also after a failure, because later repositories may have got images
		if failed == nil && r.err != nil {
			failed = r.err
			stop()
		}
	}
	return failed
}

// unmatchedTags returns a message for each tag pattern of q that has selected none of the images.
func unmatchedTags(q api.ImportRequest, images []api.ImportedImage) (messages []string) {
	if len(images) == 0 {
		return []string{q.Source + ": no repository has a matching tag"}
	}
	for _, glob := range q.Filter.Tags {
		fits := func(i api.ImportedImage) bool { return naming.TagPattern(glob).Matches(string(i.Tag)) }
		if !slices.ContainsFunc(images, fits) {
			messages = append(messages, fmt.Sprintf("%s: no repository has a tag that matches %s", q.Source, glob))
		}
	}
	return messages
}

// selectsAllTags reports whether f excludes no tag.
func selectsAllTags(f resource.TagFilter) bool {
	return slices.Contains(f.Tags, "*") && f.TagRegex == "" && f.Semver == ""
}

// isImage reports whether i is not an attachment. oc-mirror tags an image with its own digest.
func isImage(i api.ImportedImage) bool {
	subject := i.Tag.AttachedTo()
	return subject == "" || subject == i.Digest
}

// matching returns the paths in the catalog that match p. It uses the credentials for the local repository via.
func (im *Importer) matching(
	ctx context.Context, p pattern, via meta.RepoName, sum *api.ImportReport,
) (names []string, err error) {
	catalog, err := remote.Parse(p.host + "/" + p.base + remote.CatalogName)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	var anonymous bool
	err = im.Upstreams.AskNames(ctx, meta.Origin{Name: catalog, Via: via}, func(r remote.Repository) (err error) {
		if r.Name != catalog { // a mirror has other names, and may have fewer
			return meta.ErrNotFound
		}
		anonymous = len(r.Logins.Of(p.host, p.base+remote.CatalogName)) == 0
		if names, err = im.Client.Catalog(ctx, r); errors.Is(err, remote.ErrTruncated) {
			sum.Lacking = append(sum.Lacking, "other repositories of "+err.Error())
			return nil
		}
		return err
	})
	switch {
	case errors.Is(err, meta.ErrNotFound):
		return nil, fmt.Errorf("%w: a mirror set forbids contact with %s; use a pattern with the mirror's name",
			api.ErrInvalid, p.host)
	case remote.Rejected(err):
		return nil, fmt.Errorf("cannot list repositories: %w; store credentials that can read the catalog "+
			"(in Harbor, an administrator's) %w import each repository by name", err, problem.StoreCredentials.For(""))
	case err != nil:
		return nil, fmt.Errorf("cannot list repositories: %w", err)
	}
	if anonymous {
		sum.Notes = append(sum.Notes, "there are no credentials for "+p.host+", so it lists no private repositories")
	}
	listed := len(names)
	names = slices.DeleteFunc(names, func(name string) bool { return !meta.MatchGlob(p.glob, name) })
	if len(names) == 0 {
		sum.Lacking = append(sum.Lacking, fmt.Sprintf(
			"%s/%s: no match among the %d listed repositories; check the pattern and the credentials", p.host, p.glob, listed))
	}
	return names, nil
}

// importRepository imports one repository of a pattern. It returns an error only if the other repositories would also
// fail.
func (im *Importer) importRepository(
	ctx context.Context, q api.ImportRequest, prepare func(*transfer),
) (findings, error) {
	i, from, err := im.newTransfer(q)
	if err != nil {
		return findings{lacking: []string{fmt.Sprintf("%s: %v", q.Source, err)}}, nil
	}
	prepare(i)
	i.ofPattern = true
	i.everyTag = selectsAllTags(q.Filter) && len(q.Platforms) == 0 && !i.legacy
	err = i.importAll(ctx, from, "")
	i.logGaps(ctx)

	complete := err == nil && len(i.report.Lacking)+len(i.report.Kept)+len(q.Only) == 0
	if complete && selectsAllTags(q.Filter) && !slices.ContainsFunc(i.report.Images, isImage) {
		i.add(&findings{lacking: []string{q.Source + ": no image has a tag, and untagged images cannot be listed; " +
			"import them by digest, or use a bundle for releases and operators"}})
	}
	ofRepository := ofOneImage(err) || remote.Rejected(err) || errors.Is(err, remote.ErrBlocked)
	if ctx.Err() == nil && ofRepository {
		i.add(&findings{lacking: []string{err.Error()}})
		err = nil
	}
	return findings{images: i.report.Images, kept: i.report.Kept, lacking: i.report.Lacking, notes: i.report.Notes}, err
}
