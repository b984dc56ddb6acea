//go:build vm

package vm_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"skerry.dev/skerry/test/tour"
)

func TestTourUnderTheUnit(t *testing.T) {
	m := newMachine(t)
	m.boot(dataDisk)
	m.install("new")
	tour.Run(t, tour.Use{
		IP: "127.0.0.1", Expose: m.tunnel, Start: m.configure,
		FileDir: "/etc/skerry", BackupDir: "/mnt/backup/skerry", AuditLog: auditLog,
	})
	if n := m.run("systemctl show --value -p NRestarts skerry"); n != "0" {
		t.Errorf("systemd has restarted the service %s times", n)
	}
}

const auditLog = "/var/log/skerry/audit.log"

// configure gives the settings to the service, as install.md and backup.md say. The second disk takes the backups.
func (m *machine) configure(s tour.Settings) tour.Registry {
	for name, content := range s.Files {
		m.run(fmt.Sprintf("install -g skerry -m 640 /dev/stdin /etc/skerry/%s <<'END'\n%s\nEND", name, content))
	}
	for name, content := range s.Objects {
		m.run(fmt.Sprintf("umask 077; mkdir -p /etc/skerry/objects/team; cat >/etc/skerry/objects/team/%s <<'END'\n%s\nEND",
			name, content))
	}
	m.run("chgrp -R skerry /etc/skerry/objects && chmod -R g+rX /etc/skerry/objects") // as gitops.md says
	s.Values["objects-dir"] = "/etc/skerry/objects"
	var lines []byte
	for key, value := range s.Values {
		text, _ := json.Marshal(value) // strings always encode
		lines = fmt.Appendf(lines, "%s: %s\n", key, text)
	}
	m.run(fmt.Sprintf("cat >>/etc/skerry/skerry.yaml <<'END'\n%sEND", lines))
	m.run(`mkdir /mnt/backup /etc/systemd/system/skerry.service.d; mount -L data /mnt/backup
		skerry backup init /mnt/backup/skerry/
		printf '[Service]\nReadWritePaths=-/mnt/backup\n' >/etc/systemd/system/skerry.service.d/override.conf
		systemctl daemon-reload; skerry config validate; systemctl restart skerry`)
	return tour.Registry{
		Address: "127.0.0.1:" + m.registry, CA: m.run("cat /var/lib/skerry/trust/ca.crt"),
		User: "admin", Password: m.run("cat /var/lib/skerry/admin-password"),
		Exec:     func(input, arguments string) (string, error) { return m.try([]byte(input), "skerry "+arguments) },
		AuditLog: func() string { return m.run("cat " + auditLog) },
	}
}
