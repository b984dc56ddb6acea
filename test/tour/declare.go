package tour

import (
	"net/http"
	"regexp"
)

var passwordHash = regexp.MustCompile(`\$2[aby]\$\S+`)

// prepareObjects gives the registry a directory with a user, from the hash in the guide.
func prepareObjects(w *tour, s Settings) {
	const group = `"apiVersion": "access.skerry.dev/v1"`
	hash := passwordHash.FindString(w.block("passwordHash:"))
	s.Objects["users.json"] = `[{` + group + `, "kind": "User", "metadata": {"name": "edge"}, "spec": {"passwordHash": "` +
		hash + `"}}, {` + group + `, "kind": "RoleBinding", "spec": {"role": "registry-editor", ` +
		`"subject": {"kind": "User", "name": "edge"}, "repositories": ["edge"]}}]`
}

func objectsFromFiles(w *tour) {
	const password = "change-this-now"
	w.await(push(w.as("edge", password), "edge/app:v1"))

	w.runManual("mkdir -p registry/shop")
	ci := w.as("shop-ci", w.run(w.manual("skerry token generate")+" 2>secret; tail -1 secret"))
	w.write("registry/shop/shop.yaml", w.block("passwordHash:", "quay.io", "registry.invalid"))
	otherSet := []string{"--set directory", "--set shop"} // this registry has other files in objects-dir
	diff, apply := w.manual("skerry diff", otherSet...), w.manual("skerry apply --set directory --prune", otherSet...)
	w.output(1, "user/kim created", diff)
	w.run(apply)
	w.run(diff)
	w.await(push(ci, "shop/app:v1"))
	w.await(pull(w.as("kim", password), "shop/app:v1"))

	w.run("skerry token delete shop-ci")
	w.output(0, "deleted by hand", apply)
	w.awaitRejection(http.StatusUnauthorized, "", pull(ci, "shop/app:v1"))
	w.runManual("skerry export")
	w.run("skerry diff -f registry.yaml")
	w.runManual("skerry delete -R -f registry")
}
