package olm

import (
	"cmp"
	"path"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// ExtractDir returns the directory of a file-based catalog whose image has no program to serve it. OLM must extract
// such a catalog. For an image with a program, it returns "".
func ExtractDir(config ocispec.ImageConfig) string {
	if hasServer(slices.Concat(config.Entrypoint, config.Cmd)) {
		return ""
	}
	return path.Join("/", cmp.Or(config.Labels[ConfigsLabel], Dir))
}

func hasServer(command []string) bool {
	if len(command) == 0 || command[0] == "serve" { // a filtered catalog has opm's arguments even without opm
		return false
	}
	onlyShell := len(command) == 1 && slices.Contains([]string{"sh", "bash"}, path.Base(command[0]))
	return !onlyShell
}
