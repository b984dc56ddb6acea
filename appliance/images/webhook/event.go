package webhook

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/distribution/distribution/v3/notifications"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An event is a change of a tag, or of the state of the registry, as it is stored in a queue.
type event struct {
	ID        string         `json:"id"` // the same whenever the change is read
	Kind      string         `json:"kind"`
	Repo      meta.RepoName  `json:"repo"`
	Tag       meta.Tag       `json:"tag"`
	Digest    digest.Digest  `json:"digest"`           // for a deletion, the manifest that the tag had
	Before    digest.Digest  `json:"before,omitempty"` // the manifest that a moved tag had
	MediaType string         `json:"mediaType,omitempty"`
	Size      int64          `json:"size,omitempty"` // of the manifest
	Time      time.Time      `json:"time"`
	Actor     string         `json:"actor,omitempty"`
	Health    *health        `json:"health,omitempty"`  // only of the events without an image
	Request   *requestInfo   `json:"request,omitempty"` // only of [resource.PullEvent]
	Change    *problemChange `json:"change,omitempty"`  // only of [resource.ProblemEvent]

	Notice  string `json:"-"` // the text of a chat message that is about the webhook itself, and is never queued
	Webhook string `json:"-"` // the name of the webhook; only of [testEvent]
}

// A requestInfo is the pull of a client, as the Distribution registry describes it.
type requestInfo struct {
	Address   string `json:"address,omitempty"`
	UserAgent string `json:"userAgent,omitempty"`
	Instance  string `json:"instance"` // identifies the process that served the client
}

// eventOf returns the event for a change of a tag.
func eventOf(c change) event {
	e := event{
		ID: c.id, Kind: resource.PushEvent, Repo: c.Repo, Tag: c.Tag, Digest: c.Digest, Before: c.Before,
		Time: c.Time.UTC(), Actor: c.Actor,
	}
	switch {
	case c.Change == meta.ChangeDelete:
		e.Kind, e.Before = resource.DeleteEvent, ""
	case meta.ProvenanceOf(c.Actor).Imported():
		e.Kind = resource.ImportEvent
	case c.Before != "":
		e.Kind = resource.TagMovedEvent
	}
	return e
}

// withManifestInfo returns the event with the media type and the size of its manifest, unless the manifest is deleted
// already.
func (e event) withManifestInfo(m *meta.Store) event {
	if found, size, err := m.StatManifest(e.Repo, e.Digest); err == nil {
		e.MediaType, e.Size = found.MediaType, size
	}
	return e
}

// idOf returns the id of the event for a change.
func idOf(c meta.TagChange) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s:%s %d %d", c.Repo, c.Tag, c.Generation, c.Time.UnixMilli()))
	return hex.EncodeToString(sum[:16])
}

// existsIn reports whether a format has the event. Programs expect one beginning and one end for each problem.
func (e event) existsIn(format string) bool {
	if e.Change != nil && e.Change.Addition {
		return format == resource.Slack
	}
	return resource.FormatHas(format, e.Kind)
}

// image returns the name of the image in this registry, or "" if the event has none.
func (e event) image() string {
	if e.Health != nil || e.Kind == testEvent {
		return ""
	}
	if e.Tag == "" {
		return string(e.Repo) + "@" + string(e.Digest)
	}
	return string(e.Repo) + ":" + string(e.Tag)
}

// A cloudEvent is a CloudEvent 1.0 in structured JSON.
type cloudEvent struct {
	SpecVersion     string    `json:"specversion"`
	ID              string    `json:"id"`
	Source          string    `json:"source"`
	Type            string    `json:"type"`
	Subject         string    `json:"subject,omitempty"`
	Time            time.Time `json:"time"`
	DataContentType string    `json:"datacontenttype"`
	Data            any       `json:"data"` // eventData, health, a problem or a test
}

type eventData struct {
	Image          string        `json:"image"` // with the host of the registry
	Repository     meta.RepoName `json:"repository"`
	Tag            meta.Tag      `json:"tag,omitempty"` // only pulls can have none
	Digest         digest.Digest `json:"digest"`
	PreviousDigest digest.Digest `json:"previousDigest,omitempty"`
	MediaType      string        `json:"mediaType,omitempty"`
	Size           int64         `json:"size,omitempty"`
	Actor          string        `json:"actor,omitempty"`
}

const cloudEventType = "application/cloudevents+json; charset=utf-8"

// name returns the last part of the type attribute of the CloudEvent.
func (e event) name() string {
	if e.Change != nil && e.Change.Resolved {
		return "problem.resolved"
	}
	if e.Health != nil && e.Health.Reason == "" {
		return "recovered"
	}
	return map[string]string{
		resource.PushEvent: "push", resource.TagMovedEvent: "tag.moved", resource.DeleteEvent: "delete",
		resource.ImportEvent: "import", resource.DegradedEvent: "degraded", resource.PullEvent: "pull",
		resource.ProblemEvent: "problem", testEvent: "test",
	}[e.Kind]
}

// header returns the headers that describe the event in a format.
func (e event) header(format string) http.Header {
	h := http.Header{}
	switch format {
	case resource.Distribution:
		h.Set("Content-Type", notifications.EventsMediaType)
	case resource.Slack:
		h.Set("Content-Type", "application/json")
	case resource.GitHub: // receivers refuse other media types, and select events by the header
		name := e.name()
		switch e.Kind {
		case resource.TagMovedEvent, resource.ImportEvent:
			name = "push"
		case testEvent:
			name = "ping" // GitHub's own test
		}
		h.Set("Content-Type", "application/json")
		h.Set("X-Github-Event", name)
		h.Set("X-Github-Delivery", e.ID)
	default:
		h.Set("Content-Type", cloudEventType)
	}
	return h
}

// encode returns the body of the request for an event. The registry is at scheme://host.
func (e event) encode(format, scheme, host string) ([]byte, error) {
	if format == resource.Distribution {
		return json.Marshal(e.notification(scheme, host))
	}
	if format == resource.Slack {
		return json.Marshal(e.slackMessage(host))
	}
	prefix := "dev.skerry."
	if format == resource.ArgoCD && e.Kind != testEvent { // the updater refuses a type without the word image
		prefix += "image."
	}
	var data any = e.Health
	switch {
	case e.Kind == testEvent:
		data = map[string]string{"event": e.Kind, "webhook": e.Webhook}
	case e.Change != nil:
		data = e.Change.Problem
	case e.Health == nil:
		data = eventData{
			Image: host + "/" + e.image(), Repository: e.Repo, Tag: e.Tag, Digest: e.Digest, PreviousDigest: e.Before,
			MediaType: e.MediaType, Size: e.Size, Actor: e.Actor,
		}
	}
	return json.Marshal(cloudEvent{
		SpecVersion: "1.0", ID: e.ID, Source: scheme + "://" + host, Type: prefix + e.name(), Subject: e.image(),
		Time: e.Time, DataContentType: "application/json", Data: data,
	})
}

// notification returns the envelope that the Distribution registry sends for the same change. A moved tag and
// an import are pushes there. The deletion of a tag has no digest, because the manifest stays.
func (e event) notification(scheme, host string) notifications.Envelope {
	n := notifications.Event{ID: e.ID, Timestamp: e.Time, Action: notifications.EventActionPush}
	n.Target.Repository = string(e.Repo)
	n.Target.Tag = string(e.Tag)
	n.Actor.Name = e.Actor
	n.Request.Host = host
	n.Source.Addr = host
	switch e.Kind {
	case testEvent:
		n.Action = e.name()
	case resource.DeleteEvent:
		n.Action = notifications.EventActionDelete
	default:
		n.Target.MediaType = e.MediaType
		n.Target.Digest = e.Digest
		n.Target.Size = e.Size
		n.Target.Length = e.Size
		n.Target.URL = fmt.Sprintf("%s://%s/v2/%s/manifests/%s", scheme, host, e.Repo, e.Digest)
	}
	if p := e.Request; p != nil {
		n.Action = notifications.EventActionPull
		n.Source.InstanceID = p.Instance
		n.Request = notifications.RequestRecord{
			ID: e.ID, Addr: p.Address, Host: host, Method: http.MethodGet, UserAgent: p.UserAgent,
		}
	}
	var all notifications.Envelope
	all.Events = append(all.Events, n)
	return all
}
