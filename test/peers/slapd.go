package peers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// AdminPassword is the password of cn=admin,dc=corp,dc=example.
const AdminPassword = "Passw0rd.admin"

const slapdConf = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
moduleload ppolicy
allow bind_anon_dn
TLSCertificateFile %s
TLSCertificateKeyFile %s
database mdb
dbnosync
suffix dc=corp,dc=example
rootdn cn=admin,dc=corp,dc=example
rootpw ` + AdminPassword + `
directory %s
security simple_bind=128
access to attrs=userPassword by anonymous auth
access to * by users read by anonymous auth
overlay memberof
overlay ppolicy
ppolicy_default cn=policy,dc=corp,dc=example
ppolicy_use_lockout
`

const slapdBase = `dn: dc=corp,dc=example
objectClass: domain

dn: cn=policy,dc=corp,dc=example
objectClass: device
objectClass: pwdPolicy
pwdAttribute: userPassword
pwdLockout: TRUE
pwdMaxFailure: 12
pwdMaxAge: 100000000

`

// Slapd creates the OpenLDAP directory dc=corp,dc=example with further entries in LDIF. It returns the command that
// serves the directory at the URLs. A search needs a bind, and a bind needs TLS.
func Slapd(t testing.TB, c Certificate, entries, urls string) []string {
	t.Helper()
	dir := t.TempDir()
	conf := filepath.Join(dir, "slapd.conf")
	must(t, os.WriteFile(conf, fmt.Appendf(nil, slapdConf, c.Cert, c.Key, dir), 0o600))
	fill := exec.CommandContext(t.Context(), "/usr/sbin/slapadd", "-f", conf)
	fill.Stdin = strings.NewReader(slapdBase + entries)
	if out, err := fill.CombinedOutput(); err != nil {
		t.Fatalf("slapadd, of the Debian package slapd: %v\n%s", err, out)
	}
	return []string{"/usr/sbin/slapd", "-d", "stats", "-f", conf, "-h", urls}
}
