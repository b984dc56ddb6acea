package remote

import (
	"errors"
	"net/url"
	"strings"
)

// ThisRegistry is a placeholder host for the registry that a command connects to, which may have only a Unix socket.
// The command's [Config.Transport] must replace the placeholder. Messages must not show it; see [DisplayName].
const ThisRegistry = "this.registry"

// InThisRegistry reports whether the host of a repository is [ThisRegistry].
func InThisRegistry(repository string) bool { return strings.HasPrefix(repository, ThisRegistry+"/") }

// DisplayName returns the name of a repository or a host for messages.
func DisplayName(name string) string {
	switch host, path, _ := strings.Cut(name, "/"); {
	case host != ThisRegistry:
		return name
	case path == "":
		return "this registry"
	default:
		return path + " in this registry"
	}
}

// withoutURL returns the cause of a failed request, without the URL that net/http has added.
func withoutURL(err error) error {
	if failed := new(url.Error); errors.As(err, &failed) {
		return failed.Err
	}
	return err
}
