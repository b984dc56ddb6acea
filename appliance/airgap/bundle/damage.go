package bundle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A damagedSourceError means that a blob or a manifest cannot be loaded because the source is damaged.
type damagedSourceError struct{ error }

// flaw returns the message of a [damagedSourceError]. It returns "" for other errors, and if the load was cancelled.
func flaw(ctx context.Context, err error) string {
	var f damagedSourceError
	if ctx.Err() != nil || !errors.As(err, &f) {
		return ""
	}
	return f.Error()
}

// classifyError returns a [damagedSourceError] if the source caused err, because the blob was unreadable or had wrong
// bytes. Otherwise it returns err.
func (j *loadJob) classifyError(b Blob, count *blobProgress, err error) error {
	if err == nil {
		return nil
	}
	if count.err != nil {
		return damagedSourceError{fmt.Errorf("blob %s cannot be read: %w", b.Digest, count.err)}
	}
	if !wrongBytes(err) {
		return err
	}
	if source, is := j.from.(*Bundle); is {
		return damagedSourceError{source.damage(b)}
	}
	where := ""
	if files, is := j.from.(Filer); is {
		if all := files.Sections(b); len(all) > 0 {
			where = ", in " + all[0].Path
		}
	}
	if b.Size == 0 {
		return damagedSourceError{fmt.Errorf("blob %s is empty%s", b.Digest, where)}
	}
	return damagedSourceError{fmt.Errorf("blob %s does not match its digest%s", b.Digest, where)}
}

// read reads the manifests of a repository. It leaves out the manifests that cannot be loaded, and reports them as
// damaged.
func (j *loadJob) read(s *repoLoad, r Repository) []parsedManifest {
	if err := checkName(s.name, ""); err != nil {
		for _, m := range r.Manifests {
			j.reportDamaged(s.name, m, err.Error())
		}
		return nil
	}
	all := make([]parsedManifest, 0, len(r.Manifests))
	for _, m := range r.Manifests {
		payload, err := j.from.Document(m.Digest)
		var refs references
		if err == nil {
			refs, err = parseManifest(payload)
		}
		if err != nil {
			s.bad[m.Digest] = err.Error()
			j.reportDamaged(s.name, m, err.Error())
			continue
		}
		refs.require(func(d digest.Digest) bool { return m.carries(d) || j.offered[d] && !r.has(d) })
		one := parsedManifest{Manifest: m, references: refs, attached: attached(m, payload)}
		if one.attached {
			one.payload = payload // needed to check signatures
		}
		one.Tags = slices.DeleteFunc(slices.Clone(m.Tags), func(tag string) bool {
			err := checkName(s.name, tag)
			if err != nil {
				j.reportDamaged(s.name, Manifest{Tags: []string{tag}}, err.Error()+"; the image is there by its digest")
			}
			return err != nil
		})
		all = append(all, one)
	}
	return all
}

// checkName returns an error if the repository name or the tag is invalid. The tag may be "".
func checkName(repository, tag string) error {
	if _, err := meta.ParseRepoName(repository); err != nil {
		return fmt.Errorf("no repository can have the name %.300q: lower case letters and digits may be in it, "+
			"and single . _ - / between them; save the image under another name", repository)
	}
	if _, err := meta.ParseTag(tag); err != nil && tag != "" {
		return fmt.Errorf("%.300q is not a valid tag", tag)
	}
	return nil
}

// reportDamaged reports an image as damaged. It reports nothing for a child without tags, because the entry of its
// index names the child. No other goroutine may run.
func (j *loadJob) reportDamaged(repository string, m Manifest, why string) {
	for _, name := range m.names(repository) {
		if i, is := j.flawed[name]; is {
			j.report.Damaged[i].Why = why
			continue
		}
		j.report.Damaged = append(j.report.Damaged, Refusal{Name: name, Why: why})
	}
}

// reposNeeding returns the repositories in which an undamaged manifest waits for the blob d.
func (j *loadJob) reposNeeding(d digest.Digest) (repos []*repoLoad) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.wanted[d] {
		if slices.ContainsFunc(s.waiting[d], func(w *pendingManifest) bool { return w.why == "" }) {
			repos = append(repos, s)
		}
	}
	return repos
}

// markDependentsDamaged marks the manifests that wait for the blob d as damaged, because the blob cannot be loaded.
func (j *loadJob) markDependentsDamaged(d digest.Digest, why string) {
	for _, s := range j.wanted[d] {
		j.mu.Lock()
		for _, w := range s.waiting[d] {
			w.why, w.missingBlobs = cmp.Or(w.why, why), 0
		}
		delete(s.waiting, d)
		j.mu.Unlock()
		j.pushReadyManifests(s, "", kept)
	}
}

// pushOrReport pushes a manifest, or reports it if it is damaged.
func (p *loadStep) pushOrReport(ctx context.Context) error {
	s, w := p.repo, &p.manifest
	lacks := ""
	if w.why == "" && len(w.lists) > 0 {
		var err error
		if lacks, err = p.checkChildren(ctx, s, w); err != nil {
			return err
		}
	}
	if w.why == "" {
		err := p.repeatIfRaced(func() error { return p.put(ctx, s.name, w) })
		if err == nil {
			err = p.noteReferrer()
		}
		var refused *RefusedError
		var source damagedSourceError
		switch {
		case errors.As(err, &source):
			w.why = source.Error()
		case isBlockRefusal(err): // the block is newer than the plan
			p.result.Refused = append(p.result.Refused, blockRefusal(w.name(s.name), w.Digest))
		case p.To.rejects(err):
			p.reject(s, w, err)
		case errors.As(err, &refused) && refused.Status == http.StatusBadRequest:
			w.why = refused.Error()
		case err != nil:
			return err
		case lacks != "":
			p.damage = lacks
		}
	}
	if w.why != "" && !p.quiet {
		p.damage = w.why
	}
	return nil
}

// checkChildren checks the children of an index. It returns a message that names the damaged children, or "". If no
// image is left, it marks the index itself as damaged.
func (p *loadStep) checkChildren(ctx context.Context, s *repoLoad, w *pendingManifest) (lacks string, err error) {
	var bad []string
	some := false
	for _, d := range w.lists {
		if w.unfetched[d.Digest] {
			continue
		}
		if why := p.whyBad(d.Digest); why != "" {
			bad = append(bad, part(d)+": "+why)
			continue
		}
		there := s.present[d.Digest]
		if !there && !some {
			if there, err = p.To.mayHave(ctx, s.name, d.Digest); err != nil {
				return "", err
			}
		}
		some = some || there && (d.Platform == nil || d.Platform.OS != "unknown") // attestations have the OS "unknown"
	}
	switch {
	case !some && len(bad) > 0:
		w.why = strings.Join(bad, "; ")
	case !some:
		w.why = "none of the images that it lists is there"
	case len(bad) > 0:
		return without(bad), nil
	}
	return "", nil
}

// A BaseError means that a bundle leaves out blobs that the registry does not have either.
type BaseError struct{ Missing []digest.Digest }

// Error implements error.
func (e *BaseError) Error() string {
	return fmt.Sprintf("%d blobs are neither in what is to be loaded nor in the registry, the first is %s: "+
		"load the bundle first that this one builds on, or make one without --base or with a new inventory",
		len(e.Missing), e.Missing[0])
}

// linkBaseBlobs looks in the registry for the blobs that the source leaves out, and links them where they are needed.
// If a blob is missing there too, its images count as damaged. If the source is a bundle with a base, it returns a
// [*BaseError] instead.
func (j *loadJob) linkBaseBlobs(ctx context.Context) error {
	missing, err := j.missingBlobs(ctx, j.linkAll)
	if err != nil {
		return err
	}

	j.report.LacksBlobs = len(missing) > 0
	for _, d := range missing {
		j.markDependentsDamaged(d, j.whyMissing(d))
	}
	return nil
}

// missingBlobs returns the blobs that neither the source nor the registry has. It calls there to look for a blob in the
// registry. It also adds the sizes of the needed blobs of the source to total, and reports partial indexes.
func (j *loadJob) missingBlobs(
	ctx context.Context, there func(context.Context, []*repoLoad, digest.Digest) (bool, error),
) (missing []digest.Digest, err error) {
	for _, b := range j.from.Blobs() {
		if j.wanted[b.Digest] != nil {
			j.total.Add(b.Size)
		}
	}
	for d, repos := range j.wanted {
		if j.offered[d] {
			continue
		}
		if is, err := there(ctx, repos, d); err != nil {
			return nil, err
		} else if !is {
			missing = append(missing, d)
		}
	}
	slices.Sort(missing)
	if j.hasBase() && len(missing) > 0 {
		return nil, j.baseError(ctx, missing)
	}
	j.findPartial(missing)

	for _, d := range missing { // before any tag moves, so that such images do not count as platforms of their index
		for _, s := range j.wanted[d] {
			for _, w := range s.waiting[d] {
				s.bad[w.Digest] = cmp.Or(s.bad[w.Digest], j.whyMissing(d))
			}
		}
	}
	return missing, nil
}

// hasBase reports whether the source was made for an inventory.
func (j *loadJob) hasBase() bool {
	from, is := j.from.(interface{ Based() bool })
	return is && from.Based()
}

// baseError returns a [*BaseError], unless the registry declines to tell whether it has the first missing blob.
func (j *loadJob) baseError(ctx context.Context, missing []digest.Digest) error {
	_, err := j.To.blob(ctx, j.wanted[missing[0]][0].name, missing[0])
	if j.To.unreadable(err) && !remote.Nonexistent(err) {
		return fmt.Errorf("cannot find the %d blobs that the bundle leaves out: %w; use an account that can pull, "+
			"or make a bundle without --base", len(missing), err)
	}
	return &BaseError{missing}
}

func (j *loadJob) whyMissing(d digest.Digest) string {
	why := fmt.Sprintf("blob %s is missing", d)
	if !j.from.Made().IsZero() {
		why += ": load the archives first that were made before this one"
	}
	return why
}

// linkAll links a blob that the source lacks into the repositories that need it. It returns false if the registry lacks
// the blob too.
func (j *loadJob) linkAll(ctx context.Context, repos []*repoLoad, d digest.Digest) (bool, error) {
	for _, s := range repos {
		is, err := j.To.blobIfShown(ctx, s.name, d)
		there := is != absent
		if err == nil && !there {
			there, err = j.mountFromAny(ctx, s, d)
		}
		if !there || err != nil {
			return false, err
		}
		s.markPresent(d, is)
	}
	return true, nil
}

// mountFromAny links a blob from any repository of the registry. It returns false if none has the blob.
func (j *loadJob) mountFromAny(ctx context.Context, s *repoLoad, d digest.Digest) (bool, error) {
	if j.To.foreign == nil {
		// Skerry tries only a few of the repositories with the blob, and an account may not pull from these.
		worthSearching := j.hasBase() && !j.To.Local && j.To.Untagged != nil
		if mounted, err := j.To.mount(ctx, s.name, d, ""); mounted || err != nil || !worthSearching {
			return mounted, err
		}
	}
	from, err := j.repoWithBlob(ctx, d) // a foreign registry mounts a blob only from a repository that the client names
	if from == "" || err != nil {
		return false, err
	}
	return j.To.mount(ctx, s.name, d, from)
}
