package test_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A lifetime is something that ends by time alone (I17).
type lifetime struct {
	what      string
	renewedBy string
	problems  string // the reasons by which the status warns if the renewal does not happen
	test      string // the package and the name of a test that is about this lifetime, or ""
}

// lifetimes lists everything that expires. A new credential, certificate or deadline needs a row.
var lifetimes = []lifetime{
	// Certificates.
	{
		"CA certificate, 30 years", "each node, a year before its end",
		"CAFileExpires", "tls TestARenewedAuthorityIsHandedOutAndCanBeUndone",
	},
	{
		"CA file of a client", "an operator; sites, ConfigMaps and the DaemonSet follow by themselves",
		"CAFileExpires", "appliance/keys TestAnEndingCAFileIsAProblemUntilAnOperatorConfirms",
	},
	{
		"server certificate of the own CA, 825 days", "each node, after 60 days",
		"CertificateDegraded", "tls TestForTenYearsLeavesTolerateAClockThatIsAYearOff",
	},
	{
		"ACME certificate", "the registry, in the last third of its life",
		"CertificateDegraded", "test/acme TestCertificatesAreRenewedWithoutARestart",
	},
	{
		"certificate of tls-cert or of a route", "an operator",
		"CertificateEnds CertificateExpired", "tls TestNewFilesAreShownWithoutARestart",
	},
	{"CA in client-ca", "an operator", "CertificateEnds", "tls TestAClientCAThatEndsIsNamedUntilItIsReplaced"},
	{"certificate of the image policy", "an operator", "PolicyCertificateEnds", ""},
	{
		"certificate between nodes", "not needed, because its dates are ignored",
		"", "tls TestNoClockSeparatesMembers",
	},
	{
		"former node key, 15 lockouts", "a kept node, when it returns",
		"NodeKeysOutdated", "tls TestANodeCanMissFifteenLockoutsAndLearnsTheCauseAfterMore",
	},

	// Credentials. Passwords, the cluster secret, current keys and the credentials of sites do not expire.
	{"token", "its owner", "TokenExpiring TokenExpired", "test/node TestALongLivedTokenWarnsAroundItsExpiry"},
	{
		"docker login with a token", "not needed, because it ends with the token",
		"TokenExpiring", "appliance/auth TestALoginLastsAsLongAsItsToken",
	},
	{
		"docker login with a password, 90 days", "its user, whom the error asks to log in",
		"", "appliance/auth TestALoginLastsAsLongAsItsToken",
	},
	{"bearer token, 5 minutes", "the client", "", "appliance/auth TestTokensEndAfterFiveMinutes"},
	{"session, 12 hours", "its user", "", "appliance/auth TestSessionInUseLastsTwelveHours"},
	{
		"retired token key, 90 days", "not needed, because its tokens end first",
		"", "appliance/keys TestARetiredTokenKeyOutlivesItsTokens",
	},
	{"join token of a node or a site", "not needed after the join", "", ""},

	// What other systems issue. The registry does not follow these deadlines, so it warns only after a failure.
	{
		"bearer token of an upstream", "the registry",
		"UpstreamRefusesLogin", "appliance/remote TestAnExpiredTokenIsRenewedOnce",
	},
	{
		"signing key of an OIDC issuer", "the registry",
		"OIDCFails", "appliance/auth TestAnIssuersNewKeyIsFetchedWhenItIsMet",
	},
	{"service account token", "the kubelet", "KubernetesAway", ""},
	{"temporary credentials of a bucket", "the driver", "StorageFails", ""},
	{
		"password, certificate or CA of another server", "its owner, and an operator",
		"UpstreamRefusesLogin UpstreamFails LDAPFails OIDCFails WebhookFails StorageFails KubernetesAway", "",
	},
	{"client certificate", "its owner; only the client sees the failure", "", ""},

	// Data that gets old.
	{"vulnerability database", "a mirror, a rollout or an operator", "ScanDatabaseStale", ""},
	{"backup", "its schedule, or an operator", "BackupOverdue BackupOld", ""},
	{"verification of blobs", "the scrub", "ScrubOverdue", ""},
	{"undelivered event, 3 days", "nothing", "WebhookFails EventsGivenUp", ""},
}

func TestTheTableOfLifetimesFitsTheProblemsAndTests(t *testing.T) {
	table := filesText(t, "appliance/api/problem/table*.go")
	var listed []string
	for _, l := range lifetimes {
		if strings.Contains(l.renewedBy, "operator") && l.problems == "" {
			t.Errorf("%s needs an operator, but no problem warns", l.what)
		}
		for reason := range strings.FieldsSeq(l.problems) {
			listed = append(listed, reason)
			if !strings.Contains(table, `row("`+reason+`"`) {
				t.Errorf("%s: unknown problem %s", l.what, reason)
			}
		}
		dir, name, has := strings.Cut(l.test, " ")
		if has && !strings.Contains(filesText(t, dir+"/*_test.go"), "func "+name+"(") {
			t.Errorf("%s: %s not found", l.what, l.test)
		}
	}
	for _, found := range regexp.MustCompile(`row\("(\w+(Ends|Expir\w+))"`).FindAllStringSubmatch(table, -1) {
		if !slices.Contains(listed, found[1]) {
			t.Errorf("the problem %s is about a deadline; add a row to lifetimes", found[1])
		}
	}
}

// filesText returns the content of the project's files that match a pattern.
func filesText(t *testing.T, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join("..", pattern))
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}
