package remote

import "net/http"

// Ollama is the registry of Ollama's models (ADR 207).
const Ollama = "registry.ollama.ai"

// acceptMissingRoot turns Ollama's 404 for /v2/ into a success, because that registry lacks the route. At other hosts,
// this status is a failure, because a proxy without a backend also sends it.
func acceptMissingRoot(r *http.Request, answer *http.Response) {
	if r.URL.Hostname() == Ollama && r.URL.Path == "/v2/" && answer.StatusCode == http.StatusNotFound {
		answer.StatusCode = http.StatusOK
	}
}
