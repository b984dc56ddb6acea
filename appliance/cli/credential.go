package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

const (
	credentialCommandName = "credential-provider"
	// credentialRequestMax limits the size of a request, in bytes. A request has a token and the annotations of a service
	// account.
	credentialRequestMax = 1 << 20
	// credentialKept is how long kubelet may cache an answer for one token. The time covers the start of the containers of
	// a pod. It is safe because kubelet renews a token long before the token expires.
	credentialKept = "10m"
	// credentialUser is the user name of the login. The registry ignores the name and checks only the token.
	credentialUser = "serviceaccount"
)

var errNoToken = errors.New("kubelet sent no service account token: that needs Kubernetes 1.34, and in " +
	"kubelet's CredentialProviderConfig apiVersion credentialprovider.kubelet.k8s.io/v1 and tokenAttributes, " +
	"as in packaging/kubernetes/credential-provider.yaml")

// credentialRequest and credentialResponse are the messages between kubelet and its plugins. They fit all versions of
// credentialprovider.kubelet.k8s.io, but older versions send no token.
type credentialRequest struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Image      string `json:"image"`
	Token      string `json:"serviceAccountToken"`
}

type credentialResponse struct {
	APIVersion    string                `json:"apiVersion"`
	Kind          string                `json:"kind"`
	CacheKeyType  string                `json:"cacheKeyType"`
	CacheDuration string                `json:"cacheDuration"`
	Auth          map[string]credential `json:"auth"` // by host of the registry
}

type credential struct {
	Username string `json:"username"`
	Password string `json:"password"`
}

func credentialCommand() *cli.Command {
	return &cli.Command{
		Name:      credentialCommandName,
		Usage:     "give kubelet the credentials to pull an image",
		ArgsUsage: " ",
		Description: "This is a credential provider plugin for kubelet (--image-credential-provider-config). With\n" +
			"it, pods pull images with the permissions of their service accounts. You can also install the\n" +
			"program under the name skerry-credential-provider, which runs this command.",
		Action: func(c *cli.Context) error {
			if in, ok := c.App.Reader.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
				return cmdutil.Usagef("%s is for kubelet, which writes a CredentialProviderRequest to it", c.Command.FullName())
			}
			answer, err := answerCredential(c.App.Reader)
			if err != nil {
				return err
			}
			return json.NewEncoder(c.App.Writer).Encode(answer)
		},
	}
}

// answerCredential returns the token of the pod's service account as the password for the registry of the image. It
// does not check the registry, because kubelet asks only for images in matchImages, and the audience of the token
// limits it to Skerry registries.
func answerCredential(in io.Reader) (credentialResponse, error) {
	var q credentialRequest
	if err := json.NewDecoder(io.LimitReader(in, credentialRequestMax)).Decode(&q); err != nil {
		return credentialResponse{}, fmt.Errorf("read the request of kubelet: %w", err)
	}
	if q.Kind != "CredentialProviderRequest" || q.Image == "" {
		return credentialResponse{}, fmt.Errorf("read the request of kubelet: it is a %q for image %q", q.Kind, q.Image)
	}
	if q.Token == "" {
		return credentialResponse{}, errNoToken
	}
	registry, _, _ := strings.Cut(q.Image, "/")
	return credentialResponse{
		APIVersion: q.APIVersion, Kind: "CredentialProviderResponse",
		CacheKeyType: "Registry", CacheDuration: credentialKept,
		Auth: map[string]credential{registry: {Username: credentialUser, Password: q.Token}},
	}, nil
}

// byName inserts the command credential-provider if the program runs under the name skerry-credential-provider. Kubelet
// selects a plugin by its file name.
func byName(args []string) []string {
	if len(args) == 0 || filepath.Base(args[0]) != "skerry-"+credentialCommandName {
		return args
	}
	return append([]string{args[0], credentialCommandName}, args[1:]...)
}
