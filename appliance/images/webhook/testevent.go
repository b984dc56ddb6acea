package webhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// testEvent is the kind of the event that tests a webhook. It has no image, and is never queued.
const testEvent = "Test"

// TestWebhook implements [api.WebhookOperator]. The leader sends the test, because another node can have other routes,
// another proxy and another loopback address.
func (s *Sender) TestWebhook(ctx context.Context, name string) (test api.WebhookTest, err error) {
	if err := s.Cluster.Confirm(ctx); err != nil {
		return test, fmt.Errorf("%w: %w", meta.ErrUnavailable, err)
	}
	kind, _ := resource.KindOf(resource.WebhookKind) // this kind always exists
	stored, err := s.Objects.Get(kind, name)
	if err != nil {
		return test, err
	}

	leader, known := s.Cluster.Leader()
	if s.Cluster.Leading() || !known || s.Cluster.Client == nil {
		return s.test(ctx, stored.Doc)
	}
	answer, err := s.Cluster.Client.TestWebhook(ctx, cluster.PeerOf(leader), name)
	if errors.Is(err, peer.ErrUnknownCall) {
		err = errors.New("its release cannot test webhooks; upgrade that node")
	}
	if err != nil {
		return test, fmt.Errorf("%w: no result from the leader %s: %w", api.ErrConflict, leader.Name, err)
	}
	err = json.Unmarshal(answer, &test)
	return test, err
}

// AnswerNode tests a webhook for another node.
func (s *Sender) AnswerNode(ctx context.Context, name string) (any, error) {
	return s.TestWebhook(ctx, name)
}

// test sends a test event from this node, which must be the one that sends all events.
func (s *Sender) test(ctx context.Context, doc []byte) (test api.WebhookTest, err error) {
	if s.Settings.Isolated {
		return test, fmt.Errorf("%w: %w", api.ErrConflict, config.ErrIsolated)
	}
	if !s.Cluster.Leading() || s.Cluster.Yields() != nil {
		return test, fmt.Errorf("%w: no node sends events now; repeat the test later", api.ErrConflict)
	}
	hook, err := resource.ReadWebhook(doc)
	if err != nil {
		return test, err
	}
	state, err := loadState(s.Meta.DB, hook.UID)
	if err != nil {
		return test, err
	}

	var c client
	defer c.close()
	now := s.Cluster.Clock.Now()
	failure := c.send(ctx, s, hook, event{ID: rand.Text(), Kind: testEvent, Time: now.UTC(), Webhook: hook.Name})
	test = api.WebhookTest{Name: hook.Name, Node: s.Settings.Node, Accepted: failure == nil, Status: c.accepted}
	if refusal, is := errors.AsType[*statusError](failure); is {
		test.Status = refusal.code
	}

	switch {
	case hook.Format == resource.ArgoCD && hasStatus(failure, http.StatusBadRequest):
		test.Problem = failure.Error() + "; Argo CD Image Updater rejects all events without an image, so test with a push"
	case failure != nil:
		test.Problem = failure.Error()
	case hook.Suspend:
		test.Problem = "events wait, because the webhook is suspended"
	case state.Hold.remaining(hook.URL, now) > 0:
		test.Problem = "events wait, because the endpoint has paused them earlier; to resume, change spec.sendAgain"
	}
	return test, nil
}
