//go:build directories

package directories_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf16"

	goldap "github.com/go-ldap/ldap/v3"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/peers"
)

// patience is how long a test waits for any event.
const patience = 3 * time.Minute

// TestMain runs the tests again in a new network namespace, which has only a loopback device.
func TestMain(m *testing.M) {
	const inside = "OWN_NETWORK"
	if os.Getenv(inside) != "" {
		os.Exit(m.Run())
	}
	args := append([]string{"-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)
	cmd := exec.CommandContext(context.Background(), "sh", args...)
	cmd.Env = append(os.Environ(), inside+"=1", "PATH="+os.Getenv("PATH")+":/usr/sbin:/sbin")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "the tests in their network namespace, which needs root:", err)
		os.Exit(1)
	}
}

// A server is a running directory.
type server struct {
	t       testing.TB
	windows bool
	dir     string
	command []string
	process *exec.Cmd

	plain, secure   string // addresses
	top, domain     string
	admin, searcher string
	ca              string // file
	roots           *x509.CertPool
}

const (
	adminPassword  = peers.AdminPassword
	searchPassword = "Passw0rd.search"
)

func passwordOf(user string) string { return "Company.1-" + strings.ToUpper(user[:1]) + "-pässword" }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until a function returns nil.
var eventually = await.Within(patience).Success

func (s *server) write(name, content string) string {
	path := filepath.Join(s.dir, name)
	must(s.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (s *server) run(command ...string) {
	if out, err := exec.CommandContext(s.t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
}

// certify writes ca.crt, and tls.crt with tls.key for 127.0.0.1.
func (s *server) certify() peers.Certificate {
	c := peers.Certify(s.t, s.dir)
	s.ca, s.roots = c.CA, c.Roots
	return c
}

// slapdBase has a user and a group that are older than the overlay memberof.
const slapdBase = `dn: cn=brief,dc=corp,dc=example
objectClass: device
objectClass: pwdPolicy
pwdAttribute: userPassword
pwdMaxAge: 1

dn: cn=strict,dc=corp,dc=example
objectClass: device
objectClass: pwdPolicy
pwdAttribute: userPassword
pwdMustChange: TRUE

dn: cn=Old Hands,dc=corp,dc=example
objectClass: groupOfNames
member: cn=dev1,ou=Büro\, 2,ou=Staff,dc=corp,dc=example
`

func startSlapd(t testing.TB, port int) *server {
	s := &server{
		t: t, dir: t.TempDir(), plain: fmt.Sprint("127.0.0.1:", port), secure: fmt.Sprint("127.0.0.1:", port+1),
		top:    "dc=corp,dc=example",
		domain: "corp.example", admin: "cn=admin,dc=corp,dc=example", searcher: "cn=skerry,ou=Services,dc=corp,dc=example",
	}
	s.command = peers.Slapd(t, s.certify(), slapdBase, "ldap://"+s.plain+" ldaps://"+s.secure)
	s.begin()
	return s
}

func startSamba(t *testing.T) *server {
	dir, err := os.MkdirTemp("", "samba") //nolint:usetesting // the paths of its sockets must be short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &server{
		t: t, windows: true, dir: dir, plain: "127.0.0.1:389", secure: "127.0.0.1:636", top: "DC=ad,DC=example",
		domain: "ad.example", admin: "Administrator@ad.example", searcher: "skerry@ad.example",
	}
	s.certify()
	provision := []string{
		"samba-tool", "domain", "provision", "--realm=AD.EXAMPLE", "--domain=EX", "--adminpass=" + adminPassword,
		"--server-role=dc", "--dns-backend=NONE", "--host-name=dc1", "--host-ip=127.0.0.1", "--targetdir=" + dir,
		"--option=interfaces=lo", "--option=bind interfaces only=yes",
	}
	s.run(provision...)
	conf, err := os.ReadFile(dir + "/etc/smb.conf")
	must(t, err)
	more := strings.ReplaceAll(`server services = ldap
tls certfile = DIR/tls.crt
tls keyfile = DIR/tls.key
tls cafile = DIR/ca.crt
pid directory = DIR
ncalrpc dir = DIR/ncalrpc
log file = DIR/samba.log
log level = 0 auth_audit:3
old password allowed period = 0`, "DIR", dir)
	conf = regexp.MustCompile(`server services = .*`).ReplaceAllLiteral(conf, []byte(more))
	s.command = []string{"samba", "-s", s.write("etc/smb.conf", string(conf)), "-i", "-M", "single"}
	s.begin()
	s.set(s.top, "lockoutThreshold", "12")
	return s
}

// begin starts a new directory, and adds what all tests need.
func (s *server) begin() {
	s.t.Cleanup(func() {
		s.kill()
		if log := s.log(); s.t.Failed() {
			s.t.Logf("log of the directory:\n%s", log[max(0, len(log)-2000):])
		}
	})
	s.start()
	for _, unit := range []string{"Services", "Staff", `Büro\, 2,ou=Staff`, "Teams", "Clubs", "Empty"} {
		s.add("ou="+unit+","+s.top, "objectClass", "organizationalUnit")
	}
	s.addUser("skerry", "ou=Services", searchPassword)
}

func (s *server) start() {
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(s.t, err)
	defer log.Close()
	s.process = exec.CommandContext(context.Background(), s.command[0], s.command[1:]...) // kill ends it
	s.process.Stdout, s.process.Stderr = log, log
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(s.t, s.process.Start())
	eventually(s.t, "the directory", func() error {
		return s.as(s.admin, adminPassword, func(*goldap.Conn) error { return nil })
	})
}

func (s *server) kill() {
	if s.process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait() // it was killed
		s.process = nil
	}
}

func (s *server) log() string {
	log, err := os.ReadFile(filepath.Join(s.dir, "log"))
	must(s.t, err)
	return string(log)
}

// binds returns how many passwords the directory has got for a user.
func (s *server) binds(user string) int {
	form := `BIND dn="cn=` + user + `,.*method=128`
	if s.windows {
		form = `(?i)Auth: \[LDAP,simple bind.*?\] user \[[^]]*\]\\\[cn=` + user + `,`
	}
	return len(regexp.MustCompile(form).FindAllStringIndex(s.log(), -1))
}

func (s *server) as(dn, password string, f func(*goldap.Conn) error) error {
	conn, err := goldap.DialURL("ldaps://"+s.secure, goldap.DialWithTLSConfig(&tls.Config{RootCAs: s.roots}))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.Bind(dn, password); err != nil {
		return err
	}
	return f(conn)
}

func (s *server) do(f func(*goldap.Conn) error) {
	s.t.Helper()
	must(s.t, s.as(s.admin, adminPassword, f))
}

// add creates an entry. pairs are attributes and their values.
func (s *server) add(dn string, pairs ...string) {
	s.t.Helper()
	values := map[string][]string{}
	for i := 0; i < len(pairs); i += 2 {
		values[pairs[i]] = append(values[pairs[i]], pairs[i+1])
	}
	q := goldap.NewAddRequest(dn, nil)
	for attribute, all := range values {
		q.Attribute(attribute, all)
	}
	s.do(func(c *goldap.Conn) error { return c.Add(q) })
}

func (s *server) set(dn, attribute string, values ...string) {
	s.t.Helper()
	q := goldap.NewModifyRequest(dn, nil)
	q.Replace(attribute, values)
	s.do(func(c *goldap.Conn) error { return c.Modify(q) })
}

func (s *server) remove(dn string) {
	s.t.Helper()
	s.do(func(c *goldap.Conn) error { return c.Del(goldap.NewDelRequest(dn, nil)) })
}

// move gives an entry another parent.
func (s *server) move(dn, parent string) {
	s.t.Helper()
	rdn, _, _ := strings.Cut(dn, ",")
	s.do(func(c *goldap.Conn) error { return c.ModifyDN(goldap.NewModifyDNRequest(dn, rdn, true, parent)) })
}

// dn returns the DN of a user that hire has created.
func (s *server) dn(user string) string { return "cn=" + user + `,ou=Büro\, 2,ou=Staff,` + s.top }

func (s *server) hire(users ...string) {
	s.t.Helper()
	for _, user := range users {
		s.addUser(user, `ou=Büro\, 2,ou=Staff`, passwordOf(user))
	}
}

func (s *server) addUser(name, unit, password string) {
	s.t.Helper()
	dn := "cn=" + name + "," + unit + "," + s.top
	if s.windows {
		s.add(dn, "objectClass", "user", "sAMAccountName", name, "userPrincipalName", name+"@"+s.domain,
			"unicodePwd", quotedUTF16(password), "userAccountControl", "512")
		return
	}
	s.add(dn, "objectClass", "inetOrgPerson", "objectClass", "shadowAccount", "sn", name, "uid", name,
		"userPassword", password)
}

func quotedUTF16(password string) string {
	var b []byte
	for _, c := range utf16.Encode([]rune(`"` + password + `"`)) {
		b = append(b, byte(c), byte(c>>8))
	}
	return string(b)
}

// addGroup creates a group in a unit, and returns its DN.
func (s *server) addGroup(name, unit string, members ...string) string {
	s.t.Helper()
	dn, pairs := "cn="+name+",ou="+unit+","+s.top, []string{"objectClass", "groupOfNames"}
	if s.windows {
		pairs = []string{"objectClass", "group", "sAMAccountName", name + "-" + unit}
	}
	for _, m := range members {
		pairs = append(pairs, "member", m)
	}
	s.add(dn, pairs...)
	return dn
}

// either returns the value for this kind of directory.
func (s *server) either(slapd, samba string) string {
	if s.windows {
		return samba
	}
	return slapd
}

// change sets an attribute, given as NAME=VALUE for each kind of directory. An empty value removes the attribute.
func (s *server) change(dn, slapd, samba string) {
	s.t.Helper()
	attribute, value, _ := strings.Cut(s.either(slapd, samba), "=")
	s.set(dn, attribute, strings.Fields(value)...)
}

func (s *server) disable(user string) {
	s.change(s.dn(user), "pwdAccountLockedTime=000001010000Z", "userAccountControl=514")
}

func (s *server) enable(user string) {
	s.change(s.dn(user), "pwdAccountLockedTime=", "userAccountControl=512")
}

// outdate makes the directory refuse a password until it is changed.
func (s *server) outdate(dn, password string) {
	s.t.Helper()
	s.change(dn, "pwdPolicySubentry=cn=brief,"+s.top, "pwdLastSet=0")
	eventually(s.t, "the end of the password", func() error {
		if s.as(dn, password, func(*goldap.Conn) error { return nil }) == nil {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
}

// newPassword is the password of a user after [server.changePassword].
const newPassword = "Another.Passw0rd"

// changePassword changes a password. OpenLDAP notes the time in seconds, so it is repeated until that time is new.
func (s *server) changePassword(dn string) {
	s.t.Helper()
	if s.windows {
		s.set(dn, "unicodePwd", quotedUTF16(newPassword))
		return
	}
	began := time.Now().Unix()
	eventually(s.t, "the next second", func() error {
		if time.Now().Add(-100*time.Millisecond).Unix() <= began {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	s.set(dn, "userPassword", newPassword)
}
