package tour

// builtInManual searches the manual on the administrator's machine, and reads a section on a node.
func builtInManual(w *tour) {
	w.must(contains(w.runManual("skerry manual --search"), "skerry manual configuration#rate-limits"))
	section, err := w.registry.Exec("", "manual configuration#rate-limits")
	w.must(err)
	w.must(contains(section, "# Rate limits"))
}
