package access

import (
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/plain"
)

// IssuerFailures returns, by issuer URL, why this node cannot fetch the keys of an OIDC issuer.
func (a *Control) IssuerFailures() map[string]string { return a.oidc.Failures() }

// IssuerProblems returns the doubtful rules of the OIDC issuers, and the users whose groups an issuer has left out.
func (a *Control) IssuerProblems() (all []problem.Problem) {
	for _, doubt := range a.oidc.Doubts() {
		all = append(all, problem.OIDCRuleLiteral.New("In the file of the issuer "+doubt.Issuer+", "+doubt.Text+".").
			About("oidc/"+doubt.Issuer))
	}
	for _, o := range a.oidc.Overages(a.Cluster.Clock.Latest()) {
		all = append(all, problem.OIDCGroupOverage.New(o.User+" is in too many groups (group overage), and gets no roles "+
			"of groups. Let the issuer send only the groups that are assigned to the application.").About(o.Issuer))
	}
	return all
}

// ChangedIssuerFiles returns the files of OIDC issuers that have changed since [Control.Open].
func (a *Control) ChangedIssuerFiles() (changes []setting.Change) {
	now := a.sumIssuerFiles()
	for i, sum := range a.issuerSums {
		path := a.Settings.OIDC.IssuerFiles[i]
		if sum != now[i] {
			changes = append(changes, setting.Change{
				Key: "oidc-issuer-files", From: path, To: path + " (changed)",
			})
		}
	}
	return changes
}

// sumIssuerFiles returns a checksum of each issuer's file.
func (a *Control) sumIssuerFiles() (sums []string) {
	for _, path := range a.Settings.OIDC.IssuerFiles {
		content, _ := plain.ReadFile(path) // an unreadable file counts as empty, which no valid file is
		sums = append(sums, digest.FromBytes(content).String())
	}
	return sums
}
