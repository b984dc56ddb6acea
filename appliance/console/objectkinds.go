package console

import "skerry.dev/skerry/kube/resource"

// An objectKind describes the pages for the configuration objects of one kind.
type objectKind struct {
	kind   string // as in the field kind of the objects
	key    string // of the section
	title  string // of the section
	one    string // the name of one object, with its article
	about  string // shown above the list
	help   string // shown above the form
	more   string // what only the YAML can set
	gone   string // what follows if an object is deleted
	item   string // the name of a list item, if the form has fields for all items
	team   string // if set, the forms are for the objects of this namespace, and below its page
	forms  string // if set, the path below which the forms are
	fields []objectField
	status []objectField // the values of the status that the list shows as problems
}

// nameField is the name of the field that only the form for a new object has.
const nameField = "object"

func objectName(hint string) objectField {
	return objectField{name: nameField, label: "Name", hint: hint, path: "metadata name"}
}

func upstreamKind() objectKind {
	return objectKind{
		kind: resource.UpstreamKind, key: "upstreams", title: "Upstreams", one: "an upstream", item: "Mirror",
		help: "This registry becomes a cache of another registry. Only the name is required. " +
			"To remove a mirror, empty its fields.",
		more: "versions and platforms of mirrors, and time windows",
		gone: "The registry stops fetching and mirroring images from this upstream.",
		fields: []objectField{
			objectName("The host of the other registry, for example quay.io. Its images are then quay.io/team/app here."),
			{
				name: "registry", label: "Address", path: "spec registry",
				hint: "If empty, the name. A name cannot have a port, so write registry.example:5000 here.",
			},
			{
				name: "repository", label: "Keep this repository up to date", path: "spec mirror [0] repository",
				hint: "For example team/app. If empty, an image is fetched when a client pulls it.",
			},
			{
				name: "tags", label: "Tags to keep up to date", path: "spec mirror [0] tags", is: listValue,
				hint: "Patterns, for example v1.* latest. If empty, all tags.",
			},
			{
				name: "every", label: "Interval", path: "spec mirror [0] every",
				hint: "How often to look for new tags, for example 6h or 30m. At least 15m. If empty, 1h.",
			},
			{
				name: "monthly", label: "Monthly budget", path: "spec link monthlyBytes",
				hint: "For example 50Gi. If empty, there is no limit.",
			},
			{
				name: "rate", label: "Bytes per second", path: "spec link bytesPerSecond",
				hint: "For example 2M. If empty, there is no limit.",
			},
			{name: "offline", label: "Offline: serve only cached images", path: "spec offline", is: flagValue},
		},
	}
}

func quotaKind() objectKind {
	return objectKind{
		kind: resource.QuotaKind, key: "quotas", title: "Quotas", one: "a quota",
		about:  "Limits for a namespace or a repository. Each namespace's page shows its usage.",
		help:   "The registry rejects pushes that exceed a limit. Set at least one limit.",
		more:   "labels and annotations",
		gone:   "Its limits no longer apply. No image is deleted.",
		status: []objectField{{label: "State", path: "status waiting"}},
		fields: []objectField{
			objectName("For example the name of the namespace"),
			{name: "team", label: "Namespace", path: "spec namespace", hint: "For example web", column: true},
			{
				name: "repository", label: "Repository", path: "spec repository", column: true,
				hint: "Instead of a namespace, for example web/shop",
			},
			{
				name: "size", label: "Size", path: "spec hard storage", column: true,
				hint: "For example 10Gi. Shared layers count once.",
			},
			{name: "tags", label: "Tags", path: "spec hard openshift.io/image-tags", hint: "For example 500", column: true},
			{
				name: "repositories", label: "Repositories", path: "spec hard openshift.io/imagestreams", column: true,
				hint: "For example 20. Only for a namespace.",
			},
			{
				name: "contact", label: "Contact", path: "spec contact",
				hint: "Shown when a push is rejected, for example ops@example.com",
			},
		},
	}
}

func retentionKind() objectKind {
	return objectKind{
		kind: resource.RetentionKind, key: "retention", title: "Retention", one: "a retention policy", item: "Rule",
		about: "The first rule that matches a tag decides whether the tag is deleted. A rule without a condition keeps all.",
		help: "The first rule that matches a tag deletes it, unless the tag meets a condition to keep it. " +
			"Without a condition, all tags are kept. To remove a rule, empty its fields.",
		more: "the order of the rules",
		gone: "Its rules no longer apply. The rules of other policies then decide about the tags that it has kept.",
		fields: []objectField{
			objectName("For example builds"),
			{
				name: "repositories", label: "Repositories", path: "spec rules [0] repositories", is: listValue,
				hint: "Patterns, for example web/*", column: true,
			},
			{
				name: "tags", label: "Tags", path: "spec rules [0] tags", is: listValue, column: true,
				hint: "Patterns, for example pr-*. If empty, all tags.",
			},
			{
				name: "regex", label: "Regular expression", path: "spec rules [0] tagRegex", joins: true,
				hint: `For tags, for example build-\d+`,
			},
			{name: "semver", label: "Versions", path: "spec rules [0] semver", joins: true, hint: "For example <2.0.0"},
			{
				name: "newest", label: "Keep the newest", path: "spec rules [0] keep mostRecentlyPushedCount",
				is: numberValue, hint: "A number of tags in each repository, for example 10", column: true,
			},
			{
				name: "pushed", label: "Keep if pushed within", path: "spec rules [0] keep pushedWithin",
				hint: "For example 30d", column: true,
			},
			{
				name: "pulled", label: "Keep if pulled within", path: "spec rules [0] keep pulledWithin",
				hint: "For example 30d", column: true,
			},
			{name: "suspend", label: "Suspended: delete nothing", path: "spec suspend", is: flagValue},
		},
	}
}

func webhookKind() objectKind {
	return objectKind{
		kind: resource.WebhookKind, key: "webhooks", title: "Webhooks", one: "a webhook",
		about: "Endpoints that receive a request when a tag changes or the registry has a problem.",
		help:  "The registry retries each event until the endpoint accepts it. The name and the URL are required.",
		more:  "a CA, and how long events are retried",
		gone:  "The endpoint receives no more events, including queued events.",
		status: []objectField{
			{label: "Events cannot be delivered", path: "status problem"},
			{label: "Waiting events", path: "status waiting"},
			{label: "Undeliverable events", path: "status deadLetters"},
		},
		fields: []objectField{
			objectName("For example ci"),
			{
				name: "url", label: "URL", path: "spec url", column: true,
				hint: "For example https://ci.example.com/hook. After saving, only its host is shown.",
			},
			{name: "addresses", label: "Endpoint location", path: "spec addresses", choices: []selectOption{
				{Name: "public internet"},
				{Value: resource.PrivateAddresses, Name: "private network"},
				{Value: resource.LoopbackAddresses, Name: "the registry's machine"},
			}},
			{
				name: "events", label: "Events", path: "spec events", is: listValue, column: true,
				hint: "Some of Push TagMoved Delete Import Degraded Problem Pull. If empty, all except Problem and Pull. " +
					"Push reports a new tag, and TagMoved each later push of that tag.",
			},
			{
				name: "repositories", label: "Repositories", path: "spec repositories", is: listValue, column: true,
				hint: "Patterns, for example web/*. If empty, all repositories.",
			},
			{name: "format", label: "Format", path: "spec format", choices: []selectOption{
				{Name: resource.CloudEvents},
				{Value: resource.Slack, Name: "Slack, Mattermost or Rocket.Chat"},
				{Value: resource.GitHub, Name: resource.GitHub},
				{Value: resource.ArgoCD, Name: "Argo CD Image Updater"},
				{Value: resource.Distribution, Name: resource.Distribution},
			}},
			{
				name: "secret", label: "Secret object", path: "spec secretName",
				hint: "Stores the signing secret, and is filled in automatically. Empty it to stop signing.",
			},
			{name: "suspend", label: "Suspended: events are queued", path: "spec suspend", is: flagValue},
		},
	}
}
