package tour

import "errors"

func prepareBackups(w *tour, s Settings) {
	w.runManual("age-keygen -o backup.key")
	s.Values["backup-recipients"] = []string{w.run("age-keygen -y backup.key")}
	s.Values["backup-dir"] = w.use.BackupDir
}

// scheduledBackup checks the first backup, which the registry has written from within its sandbox or its pod.
func scheduledBackup(w *tour) {
	w.awaitOutput(w.use.BackupDir+" from", "skerry status")
	dir := " " + w.use.BackupDir + "/"
	w.await(func() error {
		out, err := w.registry.Exec(w.read(w.path("backup.key")), "backup check --identity -"+dir)
		return errors.Join(err, contains(out, "good"))
	})
	w.await(func() error { // a node may have locked the directory
		out, err := w.registry.Exec("", "backup check"+dir)
		if err == nil {
			w.t.Fatal("the backup is readable without the key")
		}
		return contains(out, "encrypted")
	})
}

// encryptedBackup saves the results of all steps, and serves a restored copy.
func encryptedBackup(w *tour) {
	const example, dir = "/mnt/backup/skerry/", "backup/"
	w.runManual("skerry backup init", example, dir)
	w.runManual("skerry backup create --server", example, dir, "registry.example:5000", w.registry.Address,
		"--password-file", "--username "+w.registry.User+" --password-file")
	w.hasNoSecrets("the backup", w.run("find backup -type f -exec cat {} +"))
	w.runManual("skerry backup check --identity backup.key", example, dir)

	restored := w.prepareRegistry("--isolated")
	restore := func(key string) string {
		return w.manual("skerry restore --identity", example, dir, "backup.key", key,
			"/var/lib/skerry", restored.Options.Data)
	}
	w.run("age-keygen -o wrong.key")
	w.output(1, "encrypted", restore("wrong.key"))
	w.run(restore("backup.key"))
	restored.User, restored.Password = w.registry.User, w.registry.Password
	restored.Restart()
	defer restored.Kill()
	w.await(pull(restored, w.cache+"/base/os:cached"))
	restored.User, restored.Password = w.ann.User, w.ann.Password
	w.await(pull(restored, "team/carried:in"))
	w.run(at(restored, "skerry get ldap/corp; skerry get secret/corp; skerry get configmap/image-policy"))
}
