//go:build kubelet

package kubelet

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/tour"
)

// tourTheChart installs the chart with three pods and its default rights, and takes the tour through the Service.
func tourTheChart(t *testing.T, m *machine.Machine) (r *machine.Registry) {
	tour.Run(t, tour.Use{
		IP: machine.Address, FileDir: "/etc/files", BackupDir: "/backup/skerry", AuditLog: "/var/lib/skerry/audit.log",
		Expose: func(address string) string { return line.Tunnel(t, m.Listen(t), new(net.Dialer).DialContext, address) },
		Start: func(s tour.Settings) tour.Registry {
			r = installChart(t, m, s)
			near, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			return tour.Registry{
				Address: line.Tunnel(t, near, m.Dial, r.IP+":5000"), CA: string(r.CA), User: "admin", Password: machine.Password,
				AuditLog: func() string { return m.Run(t, "cat "+m.VolumeDir("*")+"/audit.log") },
				Exec: func(input, arguments string) (string, error) {
					return m.Try(r.Exec(0, arguments) + " 2>&1 <<'END'\n" + input + "\nEND")
				},
			}
		},
	})
	installation{m, r}.allowed(t)
	return r
}

// installChart gives the settings as values, and mounts a ConfigMap and a backup volume as kubernetes-install.md says.
func installChart(t *testing.T, m *machine.Machine, s tour.Settings) *machine.Registry {
	files, _ := json.Marshal(s.Files) // strings always encode
	settings, _ := json.Marshal(s.Values)
	// All pods are on one machine, so they can share a local volume.
	m.Apply(t, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "skerry"}}
		{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "tour", "namespace": "skerry"}, "data": %s}
		{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backup", "namespace": "skerry"},
		"spec": {"volumeName": "local-6", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`,
		files))
	// If the pods start without the directory, they look for it again only after a minute.
	m.Run(t, "cd "+m.VolumeDir("local-6")+"; skerry backup init skerry/; chown -R 65532 skerry")
	install, _, _ := strings.Cut(machine.Manual(t, installPage, "helm install"), " --set image=")
	m.Run(t, fmt.Sprintf(`%s --values - <<-'END'
		replicas: 3
		settings: %s
		objects: %s
		extraVolumes: [{name: tour, configMap: {name: tour}}, {name: backup, persistentVolumeClaim: {claimName: backup}}]
		extraVolumeMounts: [{name: tour, mountPath: /etc/files, readOnly: true}, {name: backup, mountPath: /backup}]
		END`, install, settings, s.Objects["users.json"]))
	r := m.Connect(t, "skerry", "skerry")
	inPod := machine.Manual(t, "backup.md", "skerry backup init /backup/skerry/")
	m.Run(t, strings.Replace(inPod, "/backup/skerry/", "/backup/spare/", 1))
	r.AwaitNodes(t, 3)
	return r
}
