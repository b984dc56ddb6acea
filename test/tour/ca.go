package tour

// nextCA publishes the next CA. It does not finish the rotation, because the later steps trust only the first CA.
func nextCA(w *tour) {
	w.awaitOutput("Published", w.manual("skerry key rotate ca"))
	w.await(pull(w.ci, "team/app:v1"))
}
