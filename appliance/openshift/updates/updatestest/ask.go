package updatestest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// An Offer has the updates that a cluster learns of.
type Offer struct {
	Updates     []string            // the recommended versions
	Conditional map[string][]string // the names of the risks, by version
	Payloads    map[string]string   // the image of each node, by version
}

type graphResponse struct {
	Nodes []struct {
		Version, Payload string
		Metadata         map[string]string
	}
	Edges            [][]int
	ConditionalEdges []struct {
		Edges []struct{ From, To string }
		Risks []struct {
			Name          string
			MatchingRules []json.RawMessage
		}
	}
}

// Ask returns the updates for a cluster. upstream is the URL of the graph. If client is nil, the default is used. Ask
// returns an error for each answer that a cluster would refuse, or of which it would drop a part.
func Ask(ctx context.Context, client *http.Client, upstream, channel, architecture, version string) (Offer, error) {
	query := url.Values{"channel": {channel}, "arch": {architecture}, "version": {version}, "id": {"test"}}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, upstream+"?"+query.Encode(), nil)
	if err != nil {
		return Offer{}, err
	}
	r.Header.Set("Accept", "application/json")
	if client == nil {
		client = http.DefaultClient
	}
	response, err := client.Do(r)
	if err != nil {
		return Offer{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Offer{}, err
	}
	if response.StatusCode != http.StatusOK {
		return Offer{}, fmt.Errorf("the service answered %s: %s", response.Status, text)
	}
	var a graphResponse
	if err := json.Unmarshal(text, &a); err != nil {
		return Offer{}, err
	}
	return a.offer(version)
}

func (g graphResponse) offer(version string) (Offer, error) {
	o := Offer{Conditional: map[string][]string{}, Payloads: map[string]string{}}
	for _, n := range g.Nodes {
		channels, named := n.Metadata["io.openshift.upgrades.graph.release.channels"]
		if _, twice := o.Payloads[n.Version]; twice || named && slices.Contains(strings.Split(channels, ","), "") {
			return o, fmt.Errorf("the node %s is there twice, or has an empty channel", n.Version)
		}
		o.Payloads[n.Version] = n.Payload
	}
	if _, is := o.Payloads[version]; !is {
		return o, fmt.Errorf("the version %s is not a node", version)
	}
	for _, e := range g.Edges {
		if len(e) != 2 || min(e[0], e[1]) < 0 || max(e[0], e[1]) >= len(g.Nodes) || g.Nodes[e[1]].Payload == "" {
			return o, fmt.Errorf("the edge %v does not lead from a node to a node with an image", e)
		}
		if g.Nodes[e[0]].Version == version {
			o.Updates = append(o.Updates, g.Nodes[e[1]].Version)
		}
	}
	return o, g.addConditional(o, version)
}

func (g graphResponse) addConditional(o Offer, version string) error {
	for _, c := range g.ConditionalEdges {
		var risks []string
		for _, r := range c.Risks {
			risks = append(risks, r.Name)
			if len(r.MatchingRules) == 0 {
				return fmt.Errorf("the risk %s has no rules", r.Name)
			}
		}
		for _, e := range c.Edges {
			if e.From != version {
				continue
			}
			if o.Payloads[e.To] == "" || o.Conditional[e.To] != nil || slices.Contains(o.Updates, e.To) || risks == nil {
				return fmt.Errorf("the conditional update to %s has no image or no risk, or is there twice", e.To)
			}
			o.Conditional[e.To] = risks
		}
	}
	return nil
}
