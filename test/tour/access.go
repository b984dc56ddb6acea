package tour

import (
	"errors"
	"net"
	"net/http"
	"os/exec"
	"path"
	"strings"
	"syscall"

	"skerry.dev/skerry/test/peers"
	"skerry.dev/skerry/test/skerry"
)

func login(w *tour) {
	r := w.registry
	w.write("ca.crt", r.CA)
	w.write("admin-password", r.Password)
	w.admin = w.as(r.User, r.Password)
	w.run(w.manual("skerry login registry.example:5000 --username ann --ca ca.crt",
		"registry.example:5000", r.Address, "ann", r.User) + " --password-stdin <admin-password")
}

func usersAndTokens(w *tour) {
	w.ann = w.as("ann", w.runManual("skerry user create ann"))
	w.awaitRejection(http.StatusForbidden, "", push(w.ann, "team/app:v1"))
	w.runManual("skerry role grant registry-editor --user ann --on team")
	w.await(push(w.ann, "team/app:v1"))
	w.awaitRejection(http.StatusUnauthorized, "", pull(w.as("ann", "wrong"), "team/app:v1"))

	revoked := w.as("ci", w.runManual("skerry token create ci"))
	w.await(pull(revoked, "team/app:v1"))
	w.runManual("skerry token delete ci")
	w.ci = w.as("ci", w.runManual("skerry token create ci"))
	w.await(push(w.ci, "team/app:by-token"))
	w.awaitRejection(http.StatusForbidden, "", push(w.ci, "others/app:v1"))
	w.awaitRejection(http.StatusUnauthorized, "", pull(revoked, "team/app:v1"))

	w.runManual("skerry user edit ann --disable")
	w.awaitRejection(http.StatusUnauthorized, "", pull(w.ann, "team/app:v1"))
	w.run("skerry user edit ann --enable")
	w.await(pull(w.ann, "team/app:v1"))
}

// keys rotates the keys. The later steps use the same logins.
func keys(w *tour) {
	w.runManual("skerry key rotate token")
	w.runManual("skerry key rotate centre")
	w.awaitOutput("centre:", w.manual("skerry key list"))
	w.await(pull(w.ci, "team/app:v1"))
}

const (
	bindPassword = "password-of-the-bind-account"

	entries = `dn: cn=skerry,dc=corp,dc=example
objectClass: person
sn: skerry
userPassword: ` + bindPassword + `

dn: uid=dev1,dc=corp,dc=example
objectClass: inetOrgPerson
cn: dev1
sn: dev1
userPassword: password-of-dev1

dn: cn=Registry Editors,dc=corp,dc=example
objectClass: groupOfNames
member: uid=dev1,dc=corp,dc=example
`
)

func ldap(w *tour) {
	certificate := w.certify()
	create := w.manual("skerry ldap create corp", "dc1.corp.example", w.use.Expose(w.startSlapd(certificate)),
		"corp-ca.crt", certificate.CA, "skerry@corp.example", "cn=skerry,dc=corp,dc=example")
	w.write("secret", bindPassword)
	if out := w.output(0, "dev1 can log in", "echo password-of-dev1 | "+create); strings.Contains(out, "spec.") {
		w.t.Errorf("the command has notes about fields that it wrote itself:\n%s", out)
	}
	w.runManual("skerry role grant registry-editor --group 'corp:Registry Editors'")
	w.dev1 = w.as("dev1", "password-of-dev1")
	w.await(push(w.dev1, "team/app:by-ldap"))
	w.awaitRejection(http.StatusForbidden, "", push(w.dev1, "others/app:v1"))
	w.awaitRejection(http.StatusUnauthorized, "", pull(w.as("dev1", "wrong"), "team/app:v1"))
}

// startSlapd returns the address of a directory that ends with the test.
func (w *tour) startSlapd(c peers.Certificate) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	w.must(err)
	address := free.Addr().String()
	command := peers.Slapd(w.t, c, entries, "ldaps://"+address)
	slapd := exec.CommandContext(w.t.Context(), command[0], command[1:]...)
	slapd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	w.must(free.Close())
	w.must(slapd.Start())
	w.t.Cleanup(func() { _ = slapd.Wait() }) // the end of the test has killed it
	w.await(func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return address
}

func prepareOIDC(w *tour, s Settings) {
	w.issuer = peers.NewIssuer(w.t, w.certify())
	w.issuer.Addr = w.use.Expose(w.issuer.Addr)
	s.Files["github-ca.crt"] = w.read(w.issuer.CA)
	s.Files["github.yaml"] = "ca: github-ca.crt\n" +
		w.block("name: github", "https://token.actions.githubusercontent.com", w.issuer.URL())
	s.Values["oidc-issuer-files"] = []string{path.Join(w.use.FileDir, "github.yaml")}
}

func oidc(w *tour) {
	job := func(owner string) *skerry.Server {
		return w.as("ci", w.issuer.Token(w.t, map[string]any{
			"aud": "registry.example", "sub": "job", "repository": "example/app", "repository_owner_id": owner,
		}))
	}
	w.runManual("skerry role grant system:image-pusher --group oidc/github:example/app")
	w.await(push(job("4711"), "team/app:by-oidc"))
	w.awaitRejection(http.StatusForbidden, "", push(job("4711"), "team/web:by-oidc"))
	w.awaitRejection(http.StatusUnauthorized, "", push(job("4712"), "team/app:by-stranger"))
}

func prepareAuditLog(w *tour, s Settings) { s.Values["audit-log"] = w.use.AuditLog }

func auditLog(w *tour) {
	w.await(func() error {
		log := w.registry.AuditLog()
		return errors.Join(contains(log, "by-token"), contains(log, "by-ldap"), contains(log, `"oidc/github:job"`))
	})
	w.hasNoSecrets("the audit log", w.registry.AuditLog())
}

func (w *tour) hasNoSecrets(what, text string) {
	w.t.Helper()
	for _, secret := range []string{bindPassword, webhookKey, w.ann.Password, w.ci.Password, "PRIVATE KEY"} {
		if strings.Contains(text, secret) {
			w.t.Fatalf("%s has the secret %q", what, secret)
		}
	}
}
