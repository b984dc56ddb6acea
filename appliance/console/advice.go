package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

// remedyWords describes a remedy for the reader of a form. The action of a newer node keeps its text.
func remedyWords(r problem.Remedy) string {
	words := map[problem.Action]string{
		problem.AddPlatform:      "add it to Platforms",
		problem.AllowPlainHTTP:   r.Text + "; if it uses plain HTTP, allow that for its upstream",
		problem.ConvertImage:     " to the OCI format",
		problem.CopyImage:        "use Copy on the page of the image",
		problem.CreateUpstream:   "enter the Address " + r.Object,
		problem.EditRollout:      "change the rollout " + r.Object,
		problem.EditUpstream:     "change it, or enter another Name",
		problem.ForceRemoval:     "skerry cluster remove can give up",
		problem.ImportImage:      "or import it",
		problem.NameUpstream:     "enter a Name for '" + r.Object + "'",
		problem.ResumeRollout:    "resume the rollout " + r.Object,
		problem.SelectTags:       "select tags in the field Tags",
		problem.StoreCredentials: "under Connection of its upstream, or",
		problem.TrustCA:          "add it as an upstream or open its Connection, and fill in CA certificate; ",
		problem.UndoRollout:      "choose Undo for the rollout " + r.Object,
		problem.UnpinRollout:     "unpin the rollout " + r.Object,
		problem.UseConnector:     "enter that HOST:PORT as the Address",
	}
	return cmp.Or(words[r.Action], r.Text)
}

// remedyLink returns the page on which the user can apply the remedy of a failure, or nil.
func remedyLink(err error) *breadcrumb {
	failed, is := errors.AsType[*api.Failure](err)
	if !is {
		return nil
	}

	for _, r := range failed.Remedies {
		if r.Action == problem.EditUpstream {
			path := "/console/upstreams/connect?name=" + url.QueryEscape(r.Object)
			return &breadcrumb{"Change the upstream " + r.Object, path}
		}
	}
	return nil
}

// withoutCommand returns a note or a stored message of the control API for the reader of a form.
func withoutCommand(message string) string {
	return problem.ForConsole(message, problem.RemediesIn(message), remedyWords)
}

// inFormWords is [inWords] with the console's words for the remedies of err.
func inFormWords(err error) string {
	remedies := problem.RemediesIn(err.Error())
	if failed, is := errors.AsType[*api.Failure](err); is {
		remedies = slices.Concat(failed.Remedies, remedies)
	}
	return inWords(errors.New(problem.ForConsole(err.Error(), remedies, remedyWords)))
}
