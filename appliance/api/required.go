package api

import "strings"

// requiredInput returns the query parameters and the fields of the body without which a route always fails. The
// operations check their input themselves. A test in test/node compares this table with their responses.
func requiredInput(pattern string) []string {
	return map[string][]string{
		"DELETE /grants":                {"role", "kind", "subject", "on"},
		"GET /history":                  {"repository", "tag"},
		"GET /image":                    {"repository", "reference"},
		"GET /images/locate":            {"digest"},
		"GET /images/name":              {"use"},
		"GET /kubernetes/streams/check": {"repository"},
		"GET /reports/revisions":        {"rollout"},
		"GET /tags":                     {"repository"},
		"POST /admit":                   {"digest"},
		"POST /backup/result":           {"target"},
		"POST /centre":                  {"action"},
		"POST /cluster/tokens":          {"expires"},
		"POST /grants":                  {"role", "kind", "subject", "on"},
		"POST /images/block":            {"image"},
		"POST /images/copy":             {"source", "target"},
		"POST /images/delete":           {"images"},
		"POST /images/hold":             {"repository"},
		"POST /images/revert":           {"image"},
		"POST /images/unblock":          {"image"},
		"POST /images/undelete":         {"images"},
		"POST /import":                  {"source"},
		"POST /kubernetes/streams":      {"repository"},
		"POST /objects/apply":           {"document"},
		"POST /objects/delete":          {"kind", "name"},
		"POST /objects/reveal":          {"kind", "name"},
		"POST /objects/sync":            {"documents"},
		"POST /ready/dismiss":           {"image"},
		"POST /repositories/move":       {"source", "target"},
		"POST /rolloutpins":             {"name", "action"},
		"POST /sitereports":             {"text", "signature"},
		"POST /sitetokens":              {"site"},
		"POST /tokens/{name}":           {"expires"},
		"POST /undelete":                {"repository"},
		"POST /upstreams/setup":         {"name"},
		"POST /withdrawals":             {"image"},
		"PUT /users/{name}/ldap":        {"directory"},
	}[strings.Replace(pattern, Prefix, "", 1)]
}
