package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// guessHint returns advice for the words of a command that does not exist, or "". The noun may stand before or after
// the verb.
func guessHint(commands []*cli.Command, words []string) string {
	words = append(slices.Clone(words), "")
	if advice := taskHint(words[0] + " " + words[1]); advice != "" {
		return advice
	}
	subject, verb := words[0], commonVerb(words[1])
	if first := commonVerb(words[0]); first != "" {
		subject, verb = words[1], first
	}
	subject = strings.TrimSuffix(strings.ToLower(subject), "s")
	if subject == "tag" && verb == "delete" {
		return "to delete a tag, run skerry tag delete REPOSITORY:TAG; skerry rm also takes digests and repositories"
	}
	if commandAt(commands, subject, verb) != nil {
		return "run skerry " + subject + " " + verb
	}
	if advice := conceptHint(subject); advice != "" {
		return advice
	}
	if k, err := resource.FindKind(subject); err == nil && named(commands, subject) == nil {
		return "run skerry get " + k.Short + " to list these objects, and skerry apply -f FILE to create one"
	}
	return ""
}

// taskHint returns advice for a noun and a verb whose task needs a flag or another noun, or "".
func taskHint(guess string) string {
	switch guess {
	case "user disable", "user enable":
		return "run skerry user edit NAME --" + strings.TrimPrefix(guess, "user ")
	case "auth can-i", "auth whoami":
		return "to list permissions, run skerry whoami, skerry user show NAME or skerry token show NAME"
	case "token edit", "token update":
		return "to change the roles of a token, run skerry role grant or skerry role revoke with --token NAME"
	case "token rotate", "token refresh", "token renew":
		return "run skerry token create with a new name, update the clients, and then run skerry token delete"
	case "retention run", "retention preview", "retention test", "retention dry-run":
		return "skerry prune --retention --dry-run shows what the policies would delete; without --dry-run, it deletes"
	case "webhook test", "webhook ping":
		return "push a tag, and then run skerry webhook list to see whether the delivery failed"
	}
	return ""
}

// commonVerb returns the common verb that word means in other programs, or "".
func commonVerb(word string) string {
	switch word {
	case "list", "ls", "get":
		return "list"
	case "show", "describe", "inspect", "info", "view":
		return "show"
	case "create", "add", "new":
		return "create"
	case "edit", "update", "set", "change", "modify", "disable", "enable":
		return "edit"
	case "delete", "rm", "remove", "del", "revoke":
		return "delete"
	}
	return ""
}

// conceptHint returns advice for a noun of other registries, or "". The noun must have no final s.
func conceptHint(word string) string {
	switch word {
	case "robot", "serviceaccount", "bot":
		return "a robot account is a token: run skerry token create, or skerry token list"
	case "team", "project", "namespace", "org", "organization":
		return "a namespace is the first part of a repository name, and the first push creates it; " +
			"give access with skerry role grant ROLE --on NAMESPACE, and list its images with skerry ls NAMESPACE"
	case "group", "member", "permission":
		return "set the groups of a user with skerry user edit, and give access with skerry role grant"
	case "doc", "docs", "documentation", "guide", "tutorial":
		return "to list the pages of the documentation, run skerry manual"
	case "audit", "log", "activity", "event":
		return "the console's Activity page shows recent changes; the full audit log is in the registry's log " +
			"(journalctl -u skerry), or in the file of the setting audit-log"
	case "image", "repo", "repository", "repositorie", "artifact":
		return "for images and repositories, run skerry ls, skerry show or skerry rm"
	case "cache", "proxy", "registry", "replication":
		return "to cache or mirror another registry, run skerry upstream create"
	case "node":
		return "run skerry cluster members; skerry cluster --help lists the other commands for nodes"
	case "account":
		return "run skerry user list, or skerry user create"
	case "push", "pull":
		return "use podman or docker for images, and skerry upload or skerry download for files"
	case "start", "stop", "restart":
		return "run sudo systemctl " + word + " skerry; without systemd, skerry serve runs the registry"
	}
	return ""
}

// typedWords returns the words of the command line before the first flag.
func typedWords(c *cli.Context) (words []string) {
	args, _ := c.App.Metadata[cmdutil.MetaArgs].([]string)
	for _, arg := range args[1:] {
		if strings.HasPrefix(arg, "-") {
			break
		}
		words = append(words, arg)
	}
	return words
}

// unknownKind adds advice to the error for an argument that names no kind, but perhaps an image or a user.
func unknownKind(c *cli.Context, arg string, err error) error {
	verb := c.Command.Name
	if strings.ContainsAny(arg, "/:@") && (verb == "delete" || verb == "get") {
		command := map[string]string{"delete": "rm", "get": "show"}[verb]
		return cmdutil.Usagef("%w\nFor an image, run: %s", err, plain.Command("skerry", command, arg))
	}
	if hint := guessHint(c.App.Commands, []string{cmp.Or(commonVerb(verb), "edit"), arg}); hint != "" {
		return cmdutil.Usagef("there are no objects of kind %q; %s", arg, hint)
	}
	return cmdutil.Usage(err)
}
