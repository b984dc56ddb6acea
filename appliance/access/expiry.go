package access

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain"
)

// tokensListed limits the problems with one reason that name a token. One more problem counts the other tokens.
const tokensListed = 10

// TokenProblems returns the tokens that expire soon, or have just expired.
func (a *Control) TokenProblems() (all []problem.Problem) {
	tokens, err := a.Authority.ExpiringTokens()
	if err != nil {
		return problem.StateUnknown.If("cannot read the tokens: " + err.Error())
	}
	for _, t := range tokens {
		reason, verb := problem.TokenExpiring, " expires on "
		if !a.Cluster.Clock.Latest().Before(t.Expires) {
			reason, verb = problem.TokenExpired, " expired on "
		}
		remedy := "To replace its secret, which all its clients then need, run: " +
			plain.Command("skerry", "token", "renew", t.Name)
		all = append(all, reason.New(remedy).About("token/"+t.Name).
			Titled("The token "+t.Name+verb+t.Expires.UTC().Format(time.DateOnly)+"."))
	}
	return problem.Limited(all, tokensListed, "Run: skerry token list")
}

// expiringGauge returns the metric for all tokens of [Control.TokenProblems].
func (a *Control) expiringGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "skerry_auth_expiring_tokens",
		Help: "Long-lived tokens that expire soon, or have expired in the last 7 days; NaN if that is unknown.",
	}, func() float64 {
		tokens, err := a.Authority.ExpiringTokens()
		if err != nil {
			return math.NaN()
		}
		return float64(len(tokens))
	})
}
