// Package packaging embeds the example files that the manual links to.
package packaging

import "embed"

// Examples has the configurations for reverse proxies, and the alert rules.
//
//go:embed proxies prometheus/skerry.rules.yaml
var Examples embed.FS
