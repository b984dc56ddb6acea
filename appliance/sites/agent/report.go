package agent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
)

// finish completes the report.
func (p *reconcilePass) finish(unwritable, failed error) {
	r := &p.report
	r.Run = p.term.run
	r.State = p.l.State
	r.Version = p.Version
	r.Problem = p.term.refusal
	r.Paused = p.l.paused(p.now)
	r.Held = p.l.Desired.Hold
	r.DiskFree, r.DiskTotal = p.Disk.Usage()
	r.CanFetch = !r.Paused && unwritable == nil && !p.term.resting && p.link != nil && p.link.Wait(remote.ForMirror) == 0
	if p.lacksOnlyDenied() { // otherwise the site would keep its turn, and other sites would wait forever
		r.CanFetch = false
	}
	var opens time.Duration
	behind := slices.ContainsFunc(p.l.Withdrawals, func(w withdrawal) bool { return !w.Done })
	for _, j := range p.jobs {
		r.Rollouts = append(r.Rollouts, j.report)
		r.ToComeBytes = r.ToComeBytes + j.toCome
		if len(j.missing) > 0 || j.report.Waits != "" {
			behind, opens = true, max(opens, j.opens)
		}
	}
	if unwritable != nil && behind {
		r.Problem = "the images of the site cannot be changed: " + unwritable.Error()
	}
	if failed != nil {
		r.Problem = failed.Error()
	}
	for _, w := range p.l.Withdrawals {
		if w.Lacked {
			r.Withdrawals = append(r.Withdrawals, w.Withdrawal)
		}
	}
	if len(r.Withdrawals) > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("%s stays withdrawn, although the centre has lost the withdrawal",
			r.Withdrawals[0]))
	}
	for _, j := range p.jobs {
		r.Notes = append(r.Notes, j.summary()...)
	}
	r.Notes = append(r.Notes, p.immutableNotes()...)
	if r.Unlisted = p.l.unlisted(); r.Unlisted {
		r.Notes = append(r.Notes, unlistedNote)
	}
	r.Upgraded = p.l.State != "" && p.l.Epoch == "" && !r.Held
	r.ChecksFiles = true
	if p.Fingerprint != nil {
		r.OwnCA = p.Fingerprint()
	}
	r.CentreKey = p.login.CentreKey.ID()
	use, _ := p.Meta.DiskUse() // only a hint; the status reports unreadable metadata
	p.kept.ReclaimableBytes = use.Deleted
	r.Kept = p.kept
	r.ReadySeconds = int64(p.readyIn(opens).Seconds())
	r.Trim()
}

// readyIn estimates how long the site needs to become ready, or returns 0. opens is the time until the last window.
func (p *reconcilePass) readyIn(opens time.Duration) time.Duration {
	if p.report.ToComeBytes == 0 {
		return opens
	}
	limits, err := p.l.Desired.Spec.LinkAt(p.now)
	if err != nil || p.link == nil {
		return 0
	}
	if takes, known := remote.Takes(p.report.ToComeBytes, p.link.Under(cache.LimitsOf(limits))); known {
		return max(takes.Whole, opens, time.Second)
	}
	return 0
}

// status returns the row of the site, as its centre would show it.
func (p *reconcilePass) status() api.CentreStatus {
	withdrawals := make([]api.Withdrawal, len(p.l.Withdrawals))
	for n, w := range p.l.Withdrawals {
		withdrawals[n] = w.Withdrawal
	}
	s := api.CentreStatus{
		Centre: p.login.URL, Error: p.term.failure, Rejected: p.term.rejected,
		SiteStatus: sites.NewJudge(p.revisions, withdrawals).Row(&p.l.Desired, p.l.State, &p.report, p.now),
	}
	s.Kept = p.kept
	s.Name = p.login.Site
	s.CentreKey = p.login.CentreKey.Fingerprint()
	s.Seen = cmp.Or(p.term.contact, p.l.Contact)
	if p.l.State == "" {
		sites.Worsen(&s.SiteStatus, api.StateWaiting, "no state has come from the centre yet")
	}
	if p.report.Paused {
		s.PausedUntil = p.l.PausedUntil
	}
	return s
}
