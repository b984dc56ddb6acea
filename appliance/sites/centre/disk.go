package centre

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/sites"
)

// Disk is [api.SiteDisksOperator.SiteDisk].
func (c *Centre) Disk(ctx context.Context, q api.SiteDiskRequest) (d api.SiteDisk, err error) {
	t, err := c.table(ctx)
	if err != nil {
		return d, err
	}
	if t.stalled != nil && len(q.Sites) > 0 {
		return d, fmt.Errorf("update the rollouts: %w", t.stalled)
	}

	d = api.SiteDisk{States: map[string]api.Signed{}, Revisions: map[digest.Digest][]byte{}, Held: t.held}
	layers, states := omittableLayers{}, map[string]sites.State{}
	for _, name := range q.Sites {
		if states[name], err = c.addToDisk(ctx, &d, name, q.All, layers); err != nil {
			return d, err
		}
	}
	if err := c.signStates(&d, states); err != nil { // only now, because the first state creates the key
		return d, err
	}

	d.Without = layers.sorted()
	d.Notes = slices.Compact(slices.Sorted(slices.Values(d.Notes)))
	d.Lacking = slices.Compact(slices.Sorted(slices.Values(d.Lacking)))
	return d, nil
}

// addToDisk returns the state of a site, and adds its revisions and the images that it lacks. With all, its report
// counts as having no image.
func (c *Centre) addToDisk(
	ctx context.Context, d *api.SiteDisk, name string, all bool, layers omittableLayers,
) (state sites.State, err error) {
	s, err := c.site(name)
	if err != nil {
		return state, err
	}
	state, rollouts, err := c.diskState(ctx, s)
	if err != nil {
		return state, err
	}
	l, err := c.login(s)
	if err != nil {
		return state, err
	}
	if !state.Hold {
		addSurprises(d, name, rollouts)
	}
	last := cmp.Or(c.lastContact(s, l.SecretHash), &contact{})
	state.Order = last.Peer.Order(state.Epoch, state.Counter)
	judge := sites.NewJudge(c.revisions, state.Withdrawals)
	var needed []sites.Image
	var had sites.Stock
	if !all {
		had = c.stock(l, last, state)
	}
	for _, r := range state.Rollouts {
		if r.Revision == "" {
			continue
		}
		if d.Revisions[r.Revision], err = c.revisions.JSON(r.Revision); err != nil {
			return state, err
		}
		if err := sites.Reader(c.revisions.Lists.JSON).Collect(r.Attached, d.Revisions); err != nil {
			return state, err
		}
		lacking, err := judge.Lacking(r, had)
		if err != nil {
			return state, err
		}
		needed = append(needed, lacking...)
	}
	needed, denied, err := c.admittedOnDisk(ctx, needed, state.Spec.Platforms)
	if err != nil {
		return state, err
	}
	d.Lacking = append(d.Lacking, denied...)
	for _, i := range needed {
		d.Images = append(d.Images, c.onDisk(ctx, i, state.Spec.Platforms))
	}
	if !reportsComplete(&last.Report) { // the last disk may have failed for a layer that the site has lost
		had = nil
	}
	layers.add(ctx, c.Meta.DB, state.Spec.Platforms, needed, had)
	return state, nil
}

// addSurprises notes why a site with these rollouts may not get the newest images. Its disk may travel for weeks, so
// the writer must learn that now.
func addSurprises(d *api.SiteDisk, site string, rollouts []*rollout) {
	if len(rollouts) == 0 {
		d.Notes = append(d.Notes, "no rollout selects "+site+"; run skerry rollout list")
	}
	for _, r := range rollouts {
		switch {
		case r.told.Paused && !r.Spec.Paused:
			d.Notes = append(d.Notes, "sites load nothing for the rollout "+r.Name+", until its withdrawn image is "+
				"replaced: "+r.history.Problem)
		case r.told.Paused:
			d.Notes = append(d.Notes, "sites load nothing for the rollout "+r.Name+", because it is paused")
		case r.history.awaitsImage():
			d.Lacking = append(d.Lacking, "the changes of the rollout "+r.Name+": "+r.history.Problem)
		case r.history.Problem != "":
			d.Notes = append(d.Notes, "the rollout "+r.Name+" may lack images: "+r.history.Problem)
		case r.history.AwaitsPass:
			d.Lacking = append(d.Lacking, r.history.LeftOut...)
		default:
			d.Notes = append(d.Notes, r.history.LeftOut...)
		}
		if r.history.Note != "" {
			d.Notes = append(d.Notes, r.history.Note)
		}
	}
}

// onDisk returns an image for the disk of a site with these platforms. It names the attachments with tags, because
// these tags can move before the disk is written.
func (c *Centre) onDisk(ctx context.Context, i sites.Image, platforms []string) api.DiskImage {
	on := i.OnDisk(nil)
	g, err := i.Walk(ctx, graph.Stored{DB: c.Meta.DB, Repo: i.Repository}, platforms)
	if err != nil { // the writer of the bundle reports it
		return on
	}

	for _, n := range g.Nodes {
		if len(n.Tags) > 0 {
			on.With = append(on.With, n.Digest)
		}
		if sites.HasOtherPlatforms(n.Payload, platforms) {
			on.Platforms = platforms
		}
	}
	return on
}

// lastContact returns the last report of a site, or nil if it has come with another login.
func (c *Centre) lastContact(s *site, secretHash string) *contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := c.memory.contact(s); k != nil && secretHash != "" && k.Login == secretHash[:loginPart] {
		return k
	}
	return nil
}

// outdated reports whether the site has made the report in another epoch of the centre. The site may then have taken
// states that the centre has lost.
func (k *contact) outdated(epoch string) bool { return k.Report.Seen != "" && k.Report.Seen != epoch }

// Report is [api.SiteDisksOperator.SiteReport].
func (c *Centre) Report(ctx context.Context, signed api.Signed) (got api.SiteReported, err error) {
	if err := c.requireLeader(ctx); err != nil {
		return got, err
	}
	r, s, err := c.authenticReport(ctx, signed)
	if err != nil {
		return got, err
	}
	_, epoch, err := c.identityAndEpoch()
	if err != nil {
		return got, err
	}
	if err := c.keepLost(ctx, &r.Report, signed.Revisions); err != nil {
		return got, err
	}
	switch refused := c.noteDisk(s, r, epoch); {
	case errors.Is(refused, sites.ErrEpoch):
		got.Ignored = refused.Error() + "; if the site was restored, the report on the next disk counts"
	case refused != nil:
		got.Ignored = refused.Error()
	default:
		c.noteKey(ctx, s, r.Join.SecretHash, &r.Report)
	}
	if err := c.save(ctx, pageOf(s.name)); err != nil { // the site does not repeat its report by itself
		return got, err
	}
	got.SiteStatus, err = c.Site(ctx, s.name)
	return got, err
}

// authenticReport checks that the key of the site has signed a report. The first report of a site uses its token.
func (c *Centre) authenticReport(ctx context.Context, signed api.Signed) (*sites.DiskReport, *site, error) {
	r := new(sites.DiskReport)
	if json.Unmarshal(signed.Text, r) != nil || !bundle.SignedBy(r.Join.PublicKey, signed.Text, signed.Signature) {
		return nil, nil, fmt.Errorf("%w: the report is corrupt or was changed, because its signature is wrong; "+
			"run skerry site read at the site again", api.ErrInvalid)
	}
	r.Trim()
	_, err := c.Join(ctx, r.Join)
	if errors.Is(err, api.ErrUnauthorized) {
		c.refuse(r.Join.Site)
		return nil, nil, fmt.Errorf("%w: this centre does not know the credentials of %.100q; if that is its site, "+
			"run skerry site token --disk --replace, and join again", api.ErrInvalid, r.Join.Site)
	}
	if err != nil {
		return nil, nil, err
	}
	s, err := c.site(r.Join.Site)
	return r, s, err
}

// noteDisk stores an authentic report, or returns why it is out of order.
func (c *Centre) noteDisk(s *site, r *sites.DiskReport, epoch string) error {
	next := &contact{
		UID: s.uid, Login: r.Join.SecretHash[:loginPart], Report: r.Report, Seen: c.Now(), Epoch: epoch, Disk: !r.Line,
	}
	if !r.Written.IsZero() && r.Written.Before(next.Seen) { // the disk may have travelled for weeks
		next.Seen = r.Written
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.memory.contact(s)
	if before != nil && before.Login == next.Login {
		if before.restartedSince(r) {
			return sites.ErrOlder
		}
		next.Peer = before.Peer
	}
	if err := next.Peer.Accept(r.Order); err != nil { // only a peer of before refuses
		kept := *before
		kept.Peer = next.Peer
		kept.Restored = kept.Restored || errors.Is(err, sites.ErrEpoch) && !r.Written.Before(before.Written)
		c.memory.contacts[pageOf(s.name)][s.name] = &kept
		return err
	}
	if before != nil && r.Written.Equal(before.Written) { // the same report does not get younger
		next.Seen = before.Seen
		next.Restored = before.Restored && r.Order == before.Report.Order
	}
	next.Written = r.Written
	c.memory.recordContact(s, next)
	return nil
}

// restartedSince reports whether r is from an earlier run of the site. Its counter does not show that if the site has
// changed nothing in between, so the return of the run would look like a second registry.
func (k *contact) restartedSince(r *sites.DiskReport) bool {
	sameCounter := r.Epoch == k.Peer.Epoch && r.Counter == k.Peer.Counter
	earlierRun := r.Run != k.Report.Run && slices.Contains(k.Runs, r.Run)
	return sameCounter && earlierRun && !r.Written.After(k.Written)
}

// byDisk gives a site without a line its state. It is Ready, or it waits for the next disk, unless it has a problem.
func byDisk(row *api.SiteStatus) {
	if row.State != api.StateWaiting && row.State != api.StateLoading {
		return
	}
	row.State = api.StateByDisk
	row.ReadyBy = (time.Time{})
	if row.Ready < row.Images {
		row.Problem = ""
	}
}
